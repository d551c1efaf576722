// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Faults
internal import HTTPTypes
internal import LogAPI
internal import Records
internal import Schemas
internal import SwiftProtobuf
internal import Synchronization

/// One search request: reads partition after partition as the caller, and keeps the matching records.
///
/// The records come from the method Consume, which applies access rules, quotas and the memory budgets.
///
/// Any thread may call.
final class TopicSearch: Sendable {
    /// The time after which a request reads no further message.
    private static let timeMax = Duration.seconds(2)
    /// The time after which a request stops waiting for a leader, a quota or memory.
    private static let waitMax = Duration.seconds(10)
    /// Small messages leave room for their decoded forms, and let other tasks run in between.
    private static let messageSize: Int32 = 64 << 10

    private let request: SearchRequest
    private let caller: Caller
    private let services: ServiceCalls
    private let schemas: SchemaAccess
    private let memory: ServerMemory
    private let began = ContinuousClock.now
    private let progress: Mutex<SearchProgress>
    /// The matches count in the memory budgets as long as the search lives.
    private let reservations = Mutex<[Reservation]>([])

    init(_ request: SearchRequest, for caller: Caller, _ parts: AdminParts) {
        self.request = request
        // One request needs no timer that ends its stream with the token or the certificate.
        self.caller = Caller(
            principal: caller.principal, host: caller.host, credential: caller.credential)
        services = parts.services
        schemas = parts.broker.scope(of: caller, request: "search").schemas
        memory = parts.broker.memory
        progress = Mutex(
            SearchProgress(
                from: request.cursor, limit: request.limit,
                matchedSizeMax: parts.broker.memory.responses.limit / 8))
    }

    /// Searches until the end of the topic or a bound, and returns the response as JSON.
    func run() async throws -> [UInt8] {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.scanPartitions() }
            group.addTask {
                // A read that waits has no next message at which it could stop.
                try await Task.sleep(for: Self.waitMax)
                guard self.progress.withLock({ $0.cursor }) == self.request.cursor else { return }
                throw HTTPFault(
                    .gatewayTimeout,
                    Fault(
                        .deadlineExceeded, "the search could not read a record in \(Self.waitMax)"))
            }
            defer { group.cancelAll() }
            try await group.next()
        }
        return try await text(of: progress.withLock { $0 })
    }

    /// A search that waited for memory would block others with its matches, so it ends instead.
    private var mayContinue: Bool {
        let (isFull, hasMatches) = progress.withLock { ($0.isFull, $0.matchedSize > 0) }
        return !isFull && ContinuousClock.now - began < Self.timeMax
            && (!hasMatches || memory.httpBudgets.allSatisfy { $0.room > 0 })
    }

    private func scanPartitions() async throws {
        let last = try await lastPartition()
        while let cursor = progress.withLock({ $0.cursor }) {
            guard try await scan(from: cursor) else { return }
            progress.withLock { $0.endPartition(last: last) }
            guard mayContinue else { return }
        }
    }

    private func lastPartition() async throws -> Int32 {
        if let partition = request.partition { return partition }
        let describe = Cordwood_V1_DescribeTopicRequest.with { $0.name = request.topic }
        return try await services.call(describe, for: caller).topic.partitionCount - 1
    }

    /// Reads a partition; returns whether it has reached the end.
    private func scan(from cursor: SearchRequest.Cursor) async throws -> Bool {
        var consume = Cordwood_V1_ConsumeRequest()
        consume.positions = [try await position(of: cursor)]
        consume.messageBytesMax = Self.messageSize
        let isAtEnd = Mutex(true)
        try await services.read(Route.consume, consume, for: caller) {
            (message: Cordwood_V1_ConsumeResponse) in
            await self.take(message)
            guard !self.mayContinue else { return true }
            let next = self.progress.withLock { $0.cursor?.offset }
            isAtEnd.withLock { $0 = next == message.highWatermark }
            return false
        }
        // The stream of a cancelled task may end early without an error.
        try Task.checkCancellation()
        return isAtEnd.withLock { $0 }
    }

    /// Moves an offset into the partition, since retention may have removed its record.
    private func position(
        of cursor: SearchRequest.Cursor
    ) async throws -> Cordwood_V1_StartPosition {
        var position = Cordwood_V1_StartPosition()
        position.partition.topic = request.topic
        position.partition.partition = cursor.partition
        position.start = cursor.offset.map { .offset($0) } ?? request.start
        guard case .offset(let offset) = position.start else { return position }
        position.earliest = .init()
        let list = Cordwood_V1_ListOffsetsRequest.with { $0.positions = [position] }
        if let bounds = try await services.call(list, for: caller).results.first {
            position.offset = max(bounds.logStartOffset, min(offset, bounds.highWatermark))
        }
        return position
    }

    private func take(_ message: Cordwood_V1_ConsumeResponse) async {
        let copies = reserve(message.records.reduce(0) { $0 + $1.sizeEstimate })
        defer { withExtendedLifetime(copies) {} }
        let candidates = await test(message.records.map { Record($0) }, of: message)
        let added = progress.withLock { progress in
            let before = progress.matchedSize
            progress.take(message, candidates)
            return progress.matchedSize - before
        }
        guard added > 0 else { return }
        let held = reserve(added)
        reservations.withLock { $0 += held }
    }

    private func test(
        _ records: [Record], of message: Cordwood_V1_ConsumeResponse
    ) async -> [SearchProgress.Candidate] {
        let decoded = await schemas.decode(
            records.flatMap { record in SchemaTag.Side.allCases.map { FramedData($0, of: record) }
            }, times: .text)
        return records.enumerated().map { index, record in
            let key = decoded.isEmpty ? nil : decoded[2 * index]
            let value = decoded.isEmpty ? nil : decoded[2 * index + 1]
            let decodedSize = (key?.json?.count ?? 0) + (value?.json?.count ?? 0)
            return SearchProgress.Candidate(
                size: message.records[index].sizeEstimate + decodedSize,
                isMatch: request.filter.matches(
                    record, decodedKey: key?.json, decodedValue: value?.json),
                isUndecoded: key?.error != nil || value?.error != nil)
        }
    }

    /// Counts records three times: as a message, as a copy, and as text.
    private func reserve(_ size: Int) -> [Reservation] {
        memory.httpBudgets.map { Reservation(counting: 3 * size, in: $0) }
    }

    private func text(of result: SearchProgress) async throws -> [UInt8] {
        let summary = JSON.members([
            "scanned": .number(result.scannedCount), "undecoded": .number(result.undecodedCount),
            "next": result.cursor.map { .string($0.description) },
        ])
        var text = Array(summary.text.utf8.dropLast()) + #","partitions":["#.utf8
        for (index, page) in result.pages.enumerated() {
            if index > 0 { text.append(UInt8(ascii: ",")) }
            text += try await DecodedRecords(schemas: schemas, times: .text).text(of: page)
        }
        return text + "]}".utf8
    }
}
