// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
public import Records

/// The result of an offset lookup, with the partition's bounds at that moment.
public struct FoundOffset: Sendable, Hashable {
    /// The partition's number.
    public let partition: Int
    /// The offset found; the end of the partition if no record matched.
    public let offset: Offset
    /// The record's timestamp, for a lookup by time that found a record.
    public let timestamp: Timestamp?
    /// The first offset that the partition still holds.
    public let logStartOffset: Offset
    /// The offset at which reads end: for committed records, the start of the earliest open transaction.
    public let highWatermark: Offset
    /// The offset after the last record, those of open transactions included.
    public let uncommittedEnd: Offset
}

extension CordwoodClient {
    /// Looks up offsets in a topic's partitions, for a reader of committed records.
    ///
    /// - Parameters:
    ///   - topic: The topic.
    ///   - partitions: The partitions' numbers; all of them when `nil`.
    ///   - position: The position to look up in each partition.
    /// - Returns: One result per partition, in the order of `partitions`.
    /// - Throws: ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``,
    ///   ``CordwoodError/Code/offsetOutOfRange``.
    public func listOffsets(
        _ topic: String, partitions: [Int]? = nil, at position: StartPosition
    ) async throws(CordwoodError) -> [FoundOffset] {
        try await listOffsets(topic, partitions: partitions, at: position, isolation: .committed)
    }

    /// Looks up offsets like ``listOffsets(_:partitions:at:)``, for a kind of reader.
    public func listOffsets(
        _ topic: String, partitions: [Int]? = nil, at position: StartPosition, isolation: Isolation
    ) async throws(CordwoodError) -> [FoundOffset] {
        guard let partitions else {
            let count = try await describeTopic(topic).topic.partitionCount
            return try await listOffsets(
                topic, partitions: Array(0..<count), at: position, isolation: isolation)
        }
        var found: [Int: FoundOffset] = [:]
        var outage = Outage()
        while true {
            let missing = partitions.filter { found[$0] == nil }
            await servers.probeLeaders(of: missing, in: topic)
            guard let group = servers.byLeader(missing, of: topic).first else { break }
            do throws(CordwoodError) {
                for offset in try await listOffsets(
                    topic, group, at: position, isolation: isolation)
                {
                    found[offset.partition] = offset
                }
                servers.noteAnswer(of: group.server)
            } catch {
                guard error.leaderAddress != nil || error.isLoss && !servers.isSingle,
                    outage.noteLoss(wasServed: false) < configuration.requestTimeout
                else { throw error }
                // Fails at once if no server answers.
                _ = try await describeTopic(topic)
                await recover(
                    group.partitions, of: topic, from: error, at: group.server, &outage)
            }
        }
        return partitions.compactMap { found[$0] }
    }

    /// Looks up offsets at one server.
    private func listOffsets(
        _ topic: String, _ group: ServerPool.Group, at position: StartPosition, isolation: Isolation
    ) async throws(CordwoodError) -> [FoundOffset] {
        var request = Cordwood_V1_ListOffsetsRequest()
        request.isolation = .init(isolation)
        for partition in group.partitions {
            request.positions.append(
                position.message(topic: topic, partition: try partitionNumber(partition)))
        }
        let answer = try await servers.read(at: group.server) { options in
            try await group.server.send(request, options: options)
        }
        guard answer.results.map({ Int($0.partition.partition) }) == group.partitions else {
            throw CordwoodError(
                .unexpectedAnswer,
                "the server returned offsets for \(answer.results.count) partitions; "
                    + "requested: \(group.partitions)")
        }
        return answer.results.map(FoundOffset.init)
    }
}

extension FoundOffset {
    init(_ message: Cordwood_V1_OffsetResult) {
        self.init(
            partition: Int(message.partition.partition), offset: Offset(message.offset),
            timestamp: message.hasTimestampMs
                ? Timestamp(milliseconds: message.timestampMs) : nil,
            logStartOffset: Offset(message.logStartOffset),
            highWatermark: Offset(message.highWatermark),
            uncommittedEnd: Offset(max(message.highWatermark, message.uncommittedEnd)))
    }
}
