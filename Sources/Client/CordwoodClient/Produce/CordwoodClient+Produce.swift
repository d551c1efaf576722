// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
public import Records
internal import Synchronization

extension CordwoodClient {
    /// Sends one record and waits until it is as durable as its topic's settings require.
    ///
    /// Each call costs a round trip and a write; use ``withProducer(_:_:_:)`` for many records. The
    /// call is never retried: after ``CordwoodError/Code/unreachable`` or
    /// ``CordwoodError/Code/deadlineExceeded`` the record may be in the log or not.
    ///
    /// - Parameters:
    ///   - topic: The topic, which must exist.
    ///   - record: The record. Its offset is ignored; a missing timestamp is set to the current
    ///     time.
    ///   - partition: The partition; chosen by the key's hash, or round-robin, when `nil`.
    ///   - traceParent: The trace that the call belongs to, as the value of W3C's header `traceparent`.
    ///   - traceState: The value of W3C's header `tracestate`; sent only with `traceParent`.
    /// - Returns: The record's partition and offset.
    /// - Throws: ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``,
    ///   ``CordwoodError/Code/batchTooLarge``, ``CordwoodError/Code/diskFull`` and others.
    @discardableResult
    public func produce(
        _ topic: String, _ record: Record, partition: Int? = nil, traceParent: String? = nil,
        traceState: String? = nil
    ) async throws(CordwoodError) -> RecordMetadata {
        let target = try await choosePartition(topic, key: record.key, explicit: partition)
        let number = try partitionNumber(target)
        var builder = BatchBuilder(capacity: record.sizeInBatch)
        builder.append(
            key: record.key, value: record.value, headers: record.headers,
            timestamp: record.timestamp == .none ? .now() : record.timestamp)
        let request = Cordwood_V1_ProduceRequest(
            builder.finish(nextCapacity: 0), topic: topic, partition: Int(number))
        let metadata: Metadata =
            switch (traceParent, traceState) {
            case (let parent?, let state?):
                ["traceparent": .string(parent), "tracestate": .string(state)]
            case (let parent?, nil): ["traceparent": .string(parent)]
            case (nil, _): [:]
            }
        do {
            let answer = try await servers.call(for: (topic, target)) { server, options in
                try await server.send(request, metadata: metadata, options: options)
            }
            return RecordMetadata(
                topic: topic, partition: target, offset: Offset(answer.baseOffset))
        } catch {
            if error.code == .topicNotFound || error.code == .partitionNotFound {
                partitionCounts.withLock { _ = $0.removeValue(forKey: topic) }
            }
            throw error
        }
    }

    /// Sends one record of bytes; see ``produce(_:_:partition:)``.
    @discardableResult
    public func produce(
        _ topic: String, key: [UInt8]? = nil, value: [UInt8]?, headers: [Record.Header] = [],
        timestamp: Timestamp = .none, partition: Int? = nil
    ) async throws(CordwoodError) -> RecordMetadata {
        let record = Record(key: key, value: value, headers: headers, timestamp: timestamp)
        return try await produce(topic, record, partition: partition)
    }

    /// Sends one record of UTF-8 text; see ``produce(_:_:partition:)``.
    @discardableResult
    public func produce(
        _ topic: String, key: String? = nil, value: String,
        headers: KeyValuePairs<String, String> = [:], timestamp: Timestamp = .none,
        partition: Int? = nil
    ) async throws(CordwoodError) -> RecordMetadata {
        let record = Record(value, key: key, headers: headers, timestamp: timestamp)
        return try await produce(topic, record, partition: partition)
    }

    private func choosePartition(
        _ topic: String, key: [UInt8]?, explicit: Int?
    ) async throws(CordwoodError) -> Int {
        if let explicit { return explicit }
        let count: Int
        if let known = partitionCounts.withLock({ $0[topic] }) {
            count = known
        } else {
            count = try await describeTopic(topic).topic.partitionCount
            partitionCounts.withLock { $0[topic] = count }
        }
        guard let key else { return roundRobin.withLock { $0.partition(of: count) } }
        return Partitioner.partition(forKey: key, count: count)
    }
}
