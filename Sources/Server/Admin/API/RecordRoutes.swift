// SPDX-License-Identifier: Apache-2.0

internal import AsyncAlgorithms
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import HTTPTypes
internal import Hummingbird
internal import LogAPI
internal import NIOCore
internal import Schemas
internal import SwiftProtobuf
internal import Synchronization

/// The paths that read records: a page of them, and the live tail.
struct RecordRoutes: Sendable {
    private static let limitMax = 1000
    private static let limitDefault = 100
    /// The time after which a quiet tail shows that it is alive.
    private static let pause = Duration.seconds(15)

    let services: ServiceCalls
    let broker: GuardedBroker

    private var memory: ServerMemory { broker.memory }

    /// A message, which counts in ``ServerMemory/httpBudgets`` until its text is written.
    private struct Event {
        var message: Cordwood_V1_ConsumeResponse
        var reservations: [Reservation]

        init(_ message: Cordwood_V1_ConsumeResponse, in memory: ServerMemory) {
            self.message = message
            // The text has the records in base64, or escaped to at most twice their size.
            let size = message.records.reduce(0) { $0 + $1.sizeEstimate }
            reservations = memory.httpBudgets.map { Reservation(counting: 3 * size, in: $0) }
        }
    }

    /// Reads at most `limit` records of a partition from a position on, and fewer if they are large.
    func page(_ request: Request, _ context: AdminContext) async throws -> Response {
        let query = try Query(
            request,
            allowed: [
                "partition", "offset", "timestamp_ms", "last", "limit", "isolation", "decode",
                "times", "encoding",
            ])
        let isolation = try query.isolation()
        let decoder = try decoder(query, context)
        let limit = Int(try query.number("limit") ?? Int64(Self.limitDefault))
        guard (1...Self.limitMax).contains(limit) else {
            throw Fault(
                .invalidArgument, "limit must be between 1 and \(Self.limitMax), not \(limit)")
        }
        var position = Cordwood_V1_StartPosition()
        position.partition.topic = context.parameter("topic")
        position.partition.partition = Int32(clamping: try query.number("partition") ?? 0)
        if let offset = try query.number("offset") {
            position.offset = offset
        } else if let time = try query.number("timestamp_ms") {
            position.timestampMs = time
        } else if let count = try query.number("last") {
            position.last = count
        } else {
            position.earliest = .init()
        }
        let found = Mutex(Cordwood_V1_ConsumeResponse())
        let held = Mutex<[Reservation]>([])
        defer { held.withLock { $0 = [] } }
        // One page needs no timer that ends its stream with the token or the certificate.
        let reader = Caller(
            principal: context.caller.principal, host: context.caller.host,
            credential: context.caller.credential)
        try await services.read(
            Route.consume,
            Cordwood_V1_ConsumeRequest.with {
                $0.positions = [position]
                $0.isolation = isolation
            },
            for: reader
        ) { (message: Cordwood_V1_ConsumeResponse) in
            held.withLock { $0 += Event(message, in: memory).reservations }
            return found.withLock { found in
                let records = found.records + message.records
                found = message
                found.records = Array(records.prefix(limit))
                if records.count > limit, let last = found.records.last {
                    found.nextOffset = last.offset + 1
                }
                // A page that waited for memory would block others with what it holds.
                return records.count < limit && memory.httpBudgets.allSatisfy { $0.room > 0 }
                    && records.reduce(0) { $0 + $1.sizeEstimate } < memory.responses.limit / 8
            }
        }
        var page = found.withLock { $0 }
        if !page.hasPartition {
            // No records from there on; the bounds tell where there are some.
            page = try await end(of: position, isolation, for: context.caller)
        }
        return .json(try await decoder.text(of: page))
    }

    private func decoder(_ query: Query, _ context: AdminContext) throws(Fault) -> DecodedRecords {
        guard let decodes = Bool(query.text("decode") ?? "false") else {
            throw Fault(.invalidArgument, "decode must be true or false")
        }
        let times = query.text("times") ?? "stored"
        guard ["stored", "text"].contains(times) else {
            throw Fault(.invalidArgument, "times must be stored or text")
        }
        return DecodedRecords(
            schemas: decodes ? broker.scope(of: context.caller, request: "decode").schemas : nil,
            times: times == "text" ? .text : .stored,
            encoding: try ContentEncoding(parameter: query.text("encoding") ?? "base64"))
    }

    /// A page without records, with the bounds of the partition.
    private func end(
        of position: Cordwood_V1_StartPosition, _ isolation: Cordwood_V1_Isolation,
        for caller: Caller
    ) async throws -> Cordwood_V1_ConsumeResponse {
        let found = try await find([position], isolation, for: caller)
        return .with {
            $0.partition = position.partition
            $0.nextOffset = found.results.first?.offset ?? 0
            $0.highWatermark = found.results.first?.highWatermark ?? 0
            $0.uncommittedEnd = found.results.first?.uncommittedEnd ?? 0
        }
    }

    private func find(
        _ positions: [Cordwood_V1_StartPosition], _ isolation: Cordwood_V1_Isolation,
        for caller: Caller
    ) async throws -> Cordwood_V1_ListOffsetsResponse {
        try await services.call(
            Cordwood_V1_ListOffsetsRequest.with {
                $0.positions = positions
                $0.isolation = isolation
            },
            for: caller)
    }

    /// Finds the offset of a time, or the end of a partition.
    func offsets(_ request: Request, _ context: AdminContext) async throws -> Response {
        let query = try Query(request, allowed: ["partition", "timestamp_ms", "isolation"])
        var position = Cordwood_V1_StartPosition()
        position.partition.topic = context.parameter("topic")
        position.partition.partition = Int32(clamping: try query.number("partition") ?? 0)
        if let time = try query.number("timestamp_ms") {
            position.timestampMs = time
        } else {
            position.latest = .init()
        }
        let found = try await find([position], query.isolation(), for: context.caller)
        return .json(try MessageJSON.text(of: found))
    }

    // MARK: The live tail

    /// Sends new records as server-sent events, until the client leaves.
    ///
    /// The id of an event has the next offset of every partition, so that a browser goes on where its
    /// connection broke. A slow client slows the reading down: nothing is left out.
    func tail(_ request: Request, _ context: AdminContext) async throws -> Response {
        let query = try Query(
            request, allowed: ["partition", "from", "isolation", "decode", "times", "encoding"])
        let decoder = try decoder(query, context)
        let isolation = try query.isolation()
        let start = request.headers[.lastEventID] ?? query.text("from")
        let offsets = try await offsets(
            of: context.parameter("topic"), only: try query.number("partition"), from: start,
            isolation,
            for: context.caller)
        let topic = context.parameter("topic")
        let services = services
        let caller = context.caller
        let channel = context.channel
        return Response(
            status: .ok,
            headers: [.contentType: "text/event-stream; charset=utf-8", .cacheControl: "no-store"],
            body: ResponseBody { writer in
                // The browser's `open` event comes with the first bytes.
                try await writer.write(ByteBuffer(string: ": \(offsets.count) partitions\n\n"))
                let events = AsyncThrowingChannel<Event?, any Error>()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask {
                        do {
                            try await services.read(
                                Route.consume, Self.request(topic, offsets, isolation), for: caller
                            ) { message in
                                await events.send(Event(message, in: memory))
                                return true
                            }
                            events.finish()
                        } catch {
                            events.fail(error)
                        }
                    }
                    group.addTask {
                        while !Task.isCancelled {
                            // A quiet partition still sends a sign of life in this interval.
                            try await Task.sleep(for: Self.pause)
                            await events.send(nil)
                        }
                    }
                    group.addTask {
                        await AdminChannel.waitUntilClientLeaves(channel)
                        events.finish()
                    }
                    defer { group.cancelAll() }
                    var offsets = offsets
                    do {
                        for try await event in events {
                            try await writer.write(Self.text(of: event?.message, &offsets, decoder))
                            withExtendedLifetime(event) {}
                        }
                    } catch let error as RPCError {
                        let text = ErrorResponse.text(of: error)
                        try await writer.write(
                            ByteBuffer(string: "event: error\ndata: \(text)\n\n"))
                    }
                }
                try await writer.finish(nil)
            })
    }

    private static func request(
        _ topic: String, _ offsets: [Int32: Int64], _ isolation: Cordwood_V1_Isolation
    ) -> Cordwood_V1_ConsumeRequest {
        .with { request in
            request.follow = true
            request.isolation = isolation
            request.positions = offsets.sorted { $0.key < $1.key }.map { partition, offset in
                .with {
                    $0.partition.topic = topic
                    $0.partition.partition = partition
                    $0.offset = offset
                }
            }
        }
    }

    private static func text(
        of event: Cordwood_V1_ConsumeResponse?, _ offsets: inout [Int32: Int64],
        _ decoder: DecodedRecords
    ) async throws -> ByteBuffer {
        guard let event else { return ByteBuffer(string: ":\n\n") }
        offsets[event.partition.partition] = event.nextOffset
        let id = offsets.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var text = ByteBuffer(string: "id: \(id.joined(separator: ","))\ndata: ")
        text.writeBytes(try await decoder.text(of: event))
        text.writeString("\n\n")
        return text
    }

    /// The offsets to begin at: those that the client names, and the ends of the other partitions.
    private func offsets(
        of topic: String, only partition: Int64?, from start: String?,
        _ isolation: Cordwood_V1_Isolation, for caller: Caller
    ) async throws -> [Int32: Int64] {
        var offsets: [Int32: Int64] = [:]
        for part in (start ?? "").split(separator: ",") {
            let fields = part.split(separator: "=")
            guard fields.count == 2, let number = Int32(fields[0]), let offset = Int64(fields[1])
            else {
                throw Fault(
                    .invalidArgument,
                    "invalid position '\(part)': expected partition=offset, such as 0=42")
            }
            offsets[number] = offset
        }
        let described = try await services.call(
            Cordwood_V1_DescribeTopicRequest.with { $0.name = topic }, for: caller)
        // The description has high watermarks, which lie after the records of open transactions.
        let ends = described.partitions.map(\.number)
            .filter { offsets[$0] == nil && (partition ?? Int64($0)) == Int64($0) }
            .map { number in
                Cordwood_V1_StartPosition.with {
                    $0.partition.topic = topic
                    $0.partition.partition = number
                    $0.latest = .init()
                }
            }
        if !ends.isEmpty {
            for found in try await find(ends, isolation, for: caller).results {
                offsets[found.partition.partition] = found.offset
            }
        }
        return partition.map { wanted in offsets.filter { $0.key == wanted } } ?? offsets
    }
}

/// The query of a request, whose names are checked.
struct Query {
    private let fields: [(name: String, value: String)]

    init(_ request: Request, allowed: [String]) throws(Fault) {
        fields = RequestFields.parse(query: request.uri.query ?? "")
        if let unknown = fields.first(where: { !allowed.contains($0.name) }) {
            throw Fault(
                .invalidArgument, "unknown parameter '\(unknown.name)'",
                hint: "Valid parameters: \(allowed.joined(separator: ", ")).")
        }
    }

    func text(_ name: String) -> String? { fields.first { $0.name == name }?.value }

    func isolation() throws(Fault) -> Cordwood_V1_Isolation {
        switch text("isolation") ?? "committed" {
        case "committed": return .committed
        case "uncommitted": return .uncommitted
        case let other:
            throw Fault(
                .invalidArgument, "isolation must be committed or uncommitted, not '\(other)'")
        }
    }

    func number(_ name: String) throws(Fault) -> Int64? {
        guard let text = text(name) else { return nil }
        guard let number = Int64(text) else {
            throw Fault(.invalidArgument, "\(name) must be an integer, not '\(text)'")
        }
        return number
    }
}
