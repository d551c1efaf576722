// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Records

/// The validated start positions of a request.
struct StartPositions: Sendable {
    private struct Position: Sendable {
        var message: Cordwood_V1_TopicPartition
        var partition: Partition
        var query: OffsetQuery
    }

    /// The interval in which a consumer's server checks that it still leads.
    ///
    /// That costs less than a waiter in each partition of each consumer.
    private static let leadershipCheck = Duration.milliseconds(500)

    private let broker: GuardedBroker
    private var positions: [Position] = []
    private let isolation: Isolation

    /// Validates the positions, and finds their partitions.
    ///
    /// - Parameters:
    ///   - operation: The operation that the request needs a right for.
    ///   - mayRepeat: Whether a partition may appear more than once.
    init(
        _ messages: [Cordwood_V1_StartPosition], isolation: Cordwood_V1_Isolation,
        _ serviceContext: ServiceContext,
        in scope: RequestScope, for operation: Operation, mayRepeat: Bool = false
    ) throws(Fault) {
        broker = serviceContext.broker
        self.isolation = try Isolation(isolation)
        let limit = serviceContext.settings.positionsMax
        guard !messages.isEmpty else {
            throw Fault(.invalidArgument, "the request specifies no partition")
        }
        guard messages.count <= limit else {
            throw Fault(
                .invalidArgument,
                "the request specifies \(messages.count) partitions, the limit is \(limit)")
        }
        var seen: Set<Cordwood_V1_TopicPartition> = []
        for message in messages {
            let name = message.partition
            let partition = try RequestChecks.partition(name, in: scope, for: operation)
            guard mayRepeat || seen.insert(name).inserted else {
                throw Fault(
                    .invalidArgument,
                    "the request specifies partition \(name.partition) of \(name.topic) twice")
            }
            positions.append(
                Position(
                    message: name, partition: partition, query: try Self.query(message.start)))
        }
    }

    /// The positions that one server answers for.
    struct Part: Sendable {
        /// `nil` for this server.
        var leader: ServerDescription?
        var positions: StartPositions
        /// The indexes of the positions in the request.
        var indexes: [Int]
    }

    /// Divides the positions by the leaders of their partitions.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` if one has no leader, or the request must not be
    ///   passed on.
    func byLeader(for metadata: Metadata) throws(RPCError) -> [Part] {
        var parts: [Part] = []
        for (index, position) in positions.enumerated() {
            let leader = try broker.leader(of: position.partition, for: metadata)
            if let known = parts.firstIndex(where: { $0.leader?.number == leader?.number }) {
                parts[known].indexes.append(index)
            } else {
                parts.append(Part(leader: leader, positions: self, indexes: [index]))
            }
        }
        guard parts.count > 1 else { return parts }
        for part in parts.indices {
            parts[part].positions.positions = parts[part].indexes.map { positions[$0] }
        }
        return parts
    }

    /// Refuses the request if another server leads one of the partitions.
    private func requireLeadership() throws(RPCError) {
        for position in positions { try broker.requireLeadership(of: position.partition) }
    }

    /// Reads until the end, or until another server leads one of the partitions.
    ///
    /// A server that is cut off from the others has no new records, and must not keep its readers.
    /// Not inlined: the optimizer of Swift 6.3.1 crashes on the caller otherwise.
    @inline(never)
    func whileLeading(_ read: @escaping @Sendable () async throws -> Void) async throws {
        // A server without a cluster always leads.
        guard !broker.servers.isEmpty else { return try await read() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await read() }
            group.addTask {
                while true {
                    // A server that is cut off hears of no other leader.
                    try await Task.sleep(for: Self.leadershipCheck)
                    try requireLeadership()
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Resolves the positions to the range to read in each partition.
    func cursors(follow: Bool) async throws(Fault) -> [PartitionCursor] {
        var cursors: [PartitionCursor] = []
        for position in positions {
            if let offset = Self.awaitedOffset(position.query, in: position.partition) {
                cursors.append(
                    PartitionCursor(
                        message: position.message, partition: position.partition,
                        isolation: isolation, next: offset, end: follow ? nil : offset))
                continue
            }
            let found = try await position.partition.find(position.query, isolation: isolation)
            cursors.append(
                PartitionCursor(
                    message: position.message, partition: position.partition, isolation: isolation,
                    next: found.offset,
                    end: follow ? nil : found.highWatermark))
        }
        return cursors
    }

    /// Resolves the positions to offsets, for a response.
    func list() async throws(Fault) -> Cordwood_V1_ListOffsetsResponse {
        var response = Cordwood_V1_ListOffsetsResponse()
        for position in positions {
            let awaited = Self.awaitedOffset(position.query, in: position.partition)
            let found = try await position.partition.find(
                awaited == nil ? position.query : .latest, isolation: isolation)
            var result = Cordwood_V1_OffsetResult()
            result.partition = position.message
            result.offset = (awaited ?? found.offset).rawValue
            if let timestamp = found.timestamp { result.timestampMs = timestamp.rawValue }
            result.logStartOffset = found.logStartOffset.rawValue
            result.highWatermark = found.highWatermark.rawValue
            result.uncommittedEnd = found.uncommittedEnd.rawValue
            response.results.append(result)
        }
        return response
    }

    /// The offset of a query beyond a mirror's end: a consumer that has moved from the source may be ahead.
    private static func awaitedOffset(_ query: OffsetQuery, in partition: Partition) -> Offset? {
        guard case .offset(let offset) = query, partition.isMirror, offset > partition.highWatermark
        else { return nil }
        return offset
    }

    private static func query(
        _ start: Cordwood_V1_StartPosition.OneOf_Start?
    ) throws(Fault) -> OffsetQuery {
        switch start {
        case .offset(let offset):
            guard offset >= 0 else {
                throw Fault(.invalidArgument, "offset \(offset) is negative")
            }
            return .offset(Offset(offset))
        case .timestampMs(let milliseconds):
            return .timestamp(Timestamp(milliseconds: milliseconds))
        case .earliest: return .earliest
        case .latest: return .latest
        case .last(let count):
            guard count >= 0 else {
                throw Fault(.invalidArgument, "invalid position: \(count) records before the end")
            }
            return .last(count)
        case nil:
            throw Fault(.invalidArgument, "the start position is missing")
        }
    }
}

/// A consumer's position in a partition.
struct PartitionCursor: Sendable {
    let message: Cordwood_V1_TopicPartition
    let partition: Partition
    let isolation: Isolation
    /// The next offset to read.
    var next: Offset
    /// The end offset; `nil` when following.
    let end: Offset?

    /// Whether the end was reached.
    var isDone: Bool { end.map { next >= $0 } ?? false }
}
