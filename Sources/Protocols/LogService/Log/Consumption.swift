// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import CommitLog
internal import DequeModule
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Records

/// One Consume call: sends one message per partition in turn, and waits for new records at the end.
///
/// Only one read runs at a time, so even a consumer of a thousand partitions buffers one message.
struct Consumption: Sendable {
    let writer: RPCWriter<Cordwood_V1_ConsumeResponse>
    let flow: ResponseFlow
    let isFollowing: Bool
    let isEncoded: Bool
    let bytesMax: Int
    let scope: RequestScope
    let usage: ClientUsage

    /// Sends the records of all partitions, which different servers lead.
    func run(
        _ parts: [StartPositions.Part], of request: Cordwood_V1_ConsumeRequest, _ call: PassedCall,
        _ relay: Relay
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for part in parts {
                group.addTask {
                    guard let leader = part.leader else { return try await run(part.positions) }
                    var request = request
                    request.positions = part.indexes.map { request.positions[$0] }
                    try await relay.copy(request, call, from: leader, to: writer, in: flow)
                }
            }
            // Unlike `waitForAll`, this ends all at the first error.
            for try await _ in group {}
        }
    }

    /// Sends the records of partitions that this server leads.
    func run(_ positions: StartPositions) async throws {
        let cursors = try await positions.cursors(follow: isFollowing)
        try await positions.whileLeading { try await run(cursors) }
    }

    /// Sends all records; when following, continues until the task is cancelled.
    private func run(_ cursors: [PartitionCursor]) async throws {
        if cursors.count == 1 {
            try await runOne(cursors[0])
        } else if isFollowing {
            try await followMany(cursors)
        } else {
            try await sendMany(cursors)
        }
    }

    private func runOne(_ cursor: PartitionCursor) async throws {
        var cursor = cursor
        while !cursor.isDone {
            if try await send(&cursor) { continue }
            guard isFollowing else { return }
            try await cursor.partition.waitForRecords(
                beyond: cursor.next, isolation: cursor.isolation)
        }
    }

    private func sendMany(_ cursors: [PartitionCursor]) async throws {
        var cursors = cursors
        var turns = Deque(cursors.indices)
        while let turn = turns.popFirst() {
            guard !cursors[turn].isDone else { continue }
            if try await send(&cursors[turn]) { turns.append(turn) }
        }
    }

    /// Sends partitions in turn while they have records.
    ///
    /// For each of the others a task waits for records, then puts the partition back into the
    /// queue.
    private func followMany(_ cursors: [PartitionCursor]) async throws {
        let arrivals = Mailbox<Result<Int, any Error>>()
        try await withThrowingDiscardingTaskGroup { group in
            var cursors = cursors
            var turns = Deque(cursors.indices)
            while true {
                let arrived = turns.isEmpty ? await arrivals.next() : arrivals.takeAll()
                for arrival in arrived ?? [] { turns.append(try arrival.get()) }
                try Task.checkCancellation()
                guard let turn = turns.popFirst() else { continue }
                if try await send(&cursors[turn]) {
                    turns.append(turn)
                    continue
                }
                let cursor = cursors[turn]
                group.addTask {
                    do {
                        try await cursor.partition.waitForRecords(
                            beyond: cursor.next, isolation: cursor.isolation)
                        arrivals.send(.success(turn))
                    } catch {
                        arrivals.send(.failure(error))
                    }
                }
            }
        }
    }

    /// Sends the next records of a partition.
    ///
    /// - Returns: Whether the partition had any.
    private func send(_ cursor: inout PartitionCursor) async throws -> Bool {
        if cursor.next > cursor.partition.highWatermark, cursor.partition.isMirror { return false }
        try await usage.pause(scope.caller, .consumedBytes)
        let read = try await ReservedRead(
            cursor.partition, from: cursor.next, bytesMax: bytesMax, isolation: cursor.isolation,
            for: flow
        ) { [cursor] in try messages(for: $0, of: cursor, within: $1) }
        // The access rules may have changed while the consumer waited.
        try scope.require(.read, on: Resource(.topic, cursor.partition.topic))
        if !read.fetched.isEmpty {
            let size = read.count(in: cursor.partition, from: cursor.next)
            usage.add(size, .consumedBytes, of: scope.caller)
        }
        try await read.write(to: writer)
        cursor.next = max(cursor.next, min(cursor.end ?? read.nextOffset, read.nextOffset))
        return !read.fetched.isEmpty
    }

    private func messages(
        for fetched: FetchedBatches, of cursor: PartitionCursor, within limits: DecodingLimits
    )
        throws(Fault) -> ReadMessages<Cordwood_V1_ConsumeResponse>
    {
        let end = min(cursor.end ?? fetched.nextOffset, fetched.nextOffset)
        var response = Cordwood_V1_ConsumeResponse()
        response.partition = cursor.message
        response.highWatermark = fetched.highWatermark.rawValue
        response.uncommittedEnd = fetched.uncommittedEnd.rawValue
        response.nextOffset = end.rawValue
        guard isEncoded || fetched.isEmpty else {
            return try decoded(fetched, from: cursor.next, as: response, within: limits)
        }
        var content = ReadMessages<Cordwood_V1_ConsumeResponse>()
        if fetched.isEmpty {
            // If the last offsets are markers, aborted or lost, the client would wait for them for ever.
            if cursor.next < end { content.messages = [response] }
            return content
        }
        response.setEncodedBatches(capacity: fetched.byteCount) { append in
            fetched.forEachBatch { batch in
                if BatchHeader(reading: batch).baseOffset < end { append(batch) }
            }
        }
        content.messages = [response]
        content.size = fetched.byteCount
        return content
    }

    /// Decodes the records up to the next offset of an empty message, into messages of about ``bytesMax``.
    ///
    /// Returns at least one message, which moves the consumer past batches without records.
    private func decoded(
        _ fetched: FetchedBatches, from start: Offset, as empty: Cordwood_V1_ConsumeResponse,
        within limits: DecodingLimits
    ) throws(Fault) -> ReadMessages<Cordwood_V1_ConsumeResponse> {
        var message = empty
        var size = 0
        var content = try ReadMessages<Cordwood_V1_ConsumeResponse>(
            decoding: fetched, from: start, within: limits
        ) { view, records, header, messages in
            let record = Cordwood_V1_Record(view, in: records, header: header)
            guard record.offset < empty.nextOffset else { return nil }
            let recordSize = record.sizeEstimate
            if size + recordSize > bytesMax, !message.records.isEmpty {
                message.nextOffset = record.offset
                messages.append(message)
                message = empty
                size = 0
            }
            message.records.append(record)
            size += recordSize
            return recordSize
        }
        if let rest = content.rest {
            message.nextOffset = min(empty.nextOffset, rest.offset.rawValue)
        }
        content.messages.append(message)
        return content
    }
}
