// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Records
internal import SwiftProtobuf
internal import Traces

/// log.v1.Log, the API of "Distributed Services with Go", for the first partition of one topic.
struct BookLogService: Log_V1_Log.ServiceProtocol {
    /// The size of one read of ConsumeStream, in bytes: some thousand small records.
    private static let readBytes = 256 << 10

    private let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    private var usage: ClientUsage { serviceContext.broker.usage }

    func produce(
        request: ServerRequest<Log_V1_ProduceRequest>, context: ServerContext
    ) async throws -> ServerResponse<Log_V1_ProduceResponse> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            let record = try record(of: request.message)
            let partition = try partition(in: scope, for: .write)
            if let leader = try leader(of: partition, for: request.metadata) {
                return try await serviceContext.relay.pass(request, context, in: scope, to: leader)
            }
            await serviceContext.broker.awaitClocks()
            try await usage.pause(scope.caller, .producedBytes)
            usage.add(record.value?.count ?? 0, .producedBytes, of: scope.caller)
            let offset = try await partition.append(record, trace: scope.trace).offset
            return ServerResponse(message: .with { $0.offset = UInt64(clamping: offset.rawValue) })
        }
    }

    func consume(
        request: ServerRequest<Log_V1_ConsumeRequest>, context: ServerContext
    ) async throws -> ServerResponse<Log_V1_ConsumeResponse> {
        let wanted = request.message.offset
        return try await withStatus(for: wanted) {
            let scope = serviceContext.scope(of: request.metadata, context)
            let partition = try partition(in: scope, for: .read)
            if let leader = try await reader(of: wanted, in: partition, for: request.metadata) {
                return try await serviceContext.relay.pass(request, context, in: scope, to: leader)
            }
            let offset = try offset(wanted, in: partition)
            try await usage.pause(scope.caller, .consumedBytes)
            let read = try await ReservedRead(
                partition, from: offset, bytesMax: 1, for: serviceContext.flow(of: request.metadata)
            ) { try Self.responses(for: $0, from: offset, countMax: 1, within: $1) }
            guard let found = read.content.messages.first?.record, found.offset == wanted else {
                throw outOfRange(wanted, partition)
            }
            usage.add(found.value.count, .consumedBytes, of: scope.caller)
            partition.countRead(records: 1, bytes: found.value.count)
            return ServerResponse(message: .with { $0.record = found })
        }
    }

    func consumeStream(
        request: ServerRequest<Log_V1_ConsumeRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Log_V1_ConsumeResponse> {
        let wanted = request.message.offset
        let lifetime = CallLifetime(drain: serviceContext.drain, metadata: request.metadata)
        return try await withStatus(for: wanted) {
            let scope = serviceContext.scope(of: request.metadata, context)
            let partition = try partition(in: scope, for: .read)
            let flow = serviceContext.flow(of: request.metadata)
            // A follower that is in sync gets new records by itself.
            let waitsHere =
                partition.isFollowingClosely && wanted >= partition.logStartOffset.rawValue
            if !waitsHere,
                let leader = try await reader(of: wanted, in: partition, for: request.metadata)
            {
                return serviceContext.relay.passStream(
                    request, context, in: scope, to: leader, flow: flow)
            }
            let start = try offset(wanted, in: partition)
            guard start >= partition.logStartOffset else { throw outOfRange(wanted, partition) }
            return StreamingServerResponse { writer in
                try await withStatus {
                    try await lifetime.run {
                        try await follow(partition, from: start, in: scope, to: writer, flow: flow)
                    }
                }
                return [:]
            }
        }
    }

    func produceStream(
        request: StreamingServerRequest<Log_V1_ProduceRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Log_V1_ProduceResponse> {
        let lifetime = serviceContext.lifetime(ofProducer: request.metadata, context)
        let scope = serviceContext.scope(of: request.metadata, context)
        let partition = try await withStatus { try self.partition(in: scope, for: .write) }
        if let leader = try leader(of: partition, for: request.metadata) {
            return pass(request, context, in: scope, to: leader, lifetime)
        }
        await serviceContext.broker.awaitClocks()
        let pipeline = Pipeline<PendingBookRecord>(
            countMax: serviceContext.settings.windowCountMax,
            bytesMax: serviceContext.settings.windowBytesMax)
        return StreamingServerResponse { writer in
            try await withStatus {
                try await pipeline.run(request.messages, to: writer, in: lifetime) { request in
                    try await usage.pause(scope.caller, .producedBytes)
                    // The access rules may have changed since the last record.
                    try scope.require(.write, on: Resource(.topic, partition.topic))
                    let record = try record(of: request)
                    let bytes = record.value?.count ?? 0
                    usage.add(bytes, .producedBytes, of: scope.caller)
                    return PendingBookRecord(
                        record: try await append(record, to: partition, in: scope), bytes: bytes)
                }
            }
            return [:]
        }
    }

    func getServers(
        request: ServerRequest<Log_V1_GetServersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Log_V1_GetServersResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        try await withStatus { try scope.requirePrincipal() }
        let broker = serviceContext.broker
        // Servers that only gossip knows have other records, so clients must not be sent to them.
        guard broker.servers.count > 1 else {
            var server = Log_V1_Server()
            server.id = broker.nodeID
            server.rpcAddr = serviceContext.settings.advertisedAddress()
            server.isLeader = true
            return ServerResponse(message: .with { $0.servers = [server] })
        }
        let leader = await leader(in: scope)
        let servers = broker.servers.filter { !$0.grpcAddress.isEmpty }.map { server in
            Log_V1_Server.with {
                $0.id = server.name
                $0.rpcAddr = server.grpcAddress
                $0.isLeader = server.number == leader?.number
            }
        }
        return ServerResponse(message: .with { $0.servers = servers })
    }

    /// Passes a ProduceStream on.
    private func pass(
        _ request: StreamingServerRequest<Log_V1_ProduceRequest>, _ context: ServerContext,
        in scope: RequestScope, to leader: ServerDescription, _ lifetime: CallLifetime
    ) -> StreamingServerResponse<Log_V1_ProduceResponse> {
        let pipeline = Pipeline<PassedRequest<Log_V1_ProduceResponse>>(
            countMax: serviceContext.settings.windowCountMax,
            bytesMax: serviceContext.settings.windowBytesMax)
        let streams = PassedStreams<Log_V1_ProduceRequest, Log_V1_ProduceResponse>(
            serviceContext.relay, context, request.metadata, in: scope)
        let metadata: Metadata = [CallRoute.leaderKey: .string(leader.grpcAddress)]
        return StreamingServerResponse(metadata: metadata) { writer in
            try await withStatus {
                let stream = streams.stream(to: leader)
                try await streams.run {
                    try await pipeline.run(request.messages, to: writer, in: lifetime) { request in
                        stream.send(request, bytes: request.record.value.count)
                    }
                }
            }
            return [:]
        }
    }

    /// The server that takes the topic's records; `nil` if there is none at the moment.
    private func leader(in scope: RequestScope) async -> ServerDescription? {
        do throws(Fault) {
            let number = try await scope.leader(of: serviceContext.settings.bookTopic, 0)
            return serviceContext.broker.server(number)
        } catch {
            // A new cluster has not created the topic yet.
            return nil
        }
    }

    private func partition(
        in scope: RequestScope, for operation: Operation
    ) throws(Fault) -> Partition {
        try scope.partition(serviceContext.settings.bookTopic, 0, for: operation)
    }

    /// The other server that takes the topic's records; `nil` if this one does.
    private func leader(
        of partition: Partition, for metadata: Metadata
    ) throws(RPCError) -> ServerDescription? {
        try serviceContext.broker.leader(of: partition, for: metadata)
    }

    /// The other server that reads an offset for a client; `nil` if this one does.
    ///
    /// The book's clients read from followers, which learn of a commit after the producer does. So a
    /// replica serves the records that it has, and only a confirmed leader says that there is none.
    private func reader(
        of wanted: UInt64, in partition: Partition, for metadata: Metadata
    ) async throws -> ServerDescription? {
        do throws(Fault) {
            let bounds = try partition.bounds
            if let offset = Int64(exactly: wanted), bounds.contains(Offset(offset)),
                Offset(offset) < partition.lastStableOffset
            {
                return nil
            }
        } catch {
            // Reading says what else is wrong.
            guard error.code == .notLeader else { return nil }
        }
        await serviceContext.broker.awaitElection(of: partition)
        if let leader = try leader(of: partition, for: metadata) { return leader }
        if partition.isLeading { try await partition.beginConfirmation().wait() }
        return nil
    }

    private func record(of request: Log_V1_ProduceRequest) throws(Fault) -> Record {
        guard request.hasRecord else {
            throw Fault(.invalidArgument, "the request has no record")
        }
        return Record(request.record)
    }

    /// Appends a record of a stream, after waiting for room in the queue.
    private func append(
        _ record: Record, to partition: Partition, in scope: RequestScope
    ) async throws(Fault) -> PendingRecord {
        let trace = serviceContext.broker.requests.traces.limited(scope.trace)
        while true {
            do {
                return try partition.append(record, trace: trace)
            } catch  where error.code == .overloaded {
                try await partition.waitForRoom()
            }
        }
    }

    /// Sends the records from an offset on, then new ones, until the task is cancelled.
    private func follow(
        _ partition: Partition, from start: Offset, in scope: RequestScope,
        to writer: RPCWriter<Log_V1_ConsumeResponse>, flow: ResponseFlow
    ) async throws {
        var next = start
        while true {
            try await partition.waitForRecords(beyond: next)
            try await usage.pause(scope.caller, .consumedBytes)
            let wanted = next
            let read = try await ReservedRead(
                partition, from: wanted, bytesMax: Self.readBytes, for: flow
            ) { try Self.responses(for: $0, from: wanted, countMax: .max, within: $1) }
            // The access rules may have changed meanwhile.
            try scope.require(.read, on: Resource(.topic, partition.topic))
            next = read.nextOffset
            guard !read.fetched.isEmpty else { continue }
            usage.add(read.count(in: partition, from: wanted), .consumedBytes, of: scope.caller)
            try await read.write(to: writer)
        }
    }

    /// A response for each record from an offset on.
    private static func responses(
        for fetched: FetchedBatches, from start: Offset, countMax: Int,
        within limits: DecodingLimits
    ) throws(Fault) -> ReadMessages<Log_V1_ConsumeResponse> {
        try ReadMessages(decoding: fetched, from: start, within: limits) {
            view, records, header, responses in
            guard responses.count < countMax else { return nil }
            var response = Log_V1_ConsumeResponse()
            response.record = Log_V1_Record(view, in: records, header: header)
            responses.append(response)
            return 24 + response.record.value.count
        }
    }

    /// The offset of a request; throws for offsets that no log can reach.
    private func offset(_ wanted: UInt64, in partition: Partition) throws(Fault) -> Offset {
        guard let offset = Int64(exactly: wanted), offset < .max else {
            throw outOfRange(wanted, partition)
        }
        return Offset(offset)
    }

    private func outOfRange(_ wanted: UInt64, _ partition: Partition) -> Fault {
        let first = partition.logStartOffset.rawValue
        let next = max(first, partition.lastStableOffset.rawValue)
        return Fault(
            .offsetOutOfRange,
            "there is no record at offset \(wanted): the log holds \(first)..<\(next)",
            validOffsets: first..<next)
    }
}

/// A record of ProduceStream that is being appended.
struct PendingBookRecord: PendingAnswer {
    let record: PendingRecord
    let bytes: Int

    func answerNow() throws -> Log_V1_ProduceResponse? {
        guard let completed = record.completed else { return nil }
        let appended = try completed.get()
        return Self.answer(appended.baseOffset.advanced(by: record.offsetDelta))
    }

    func answer() async throws -> Log_V1_ProduceResponse {
        Self.answer(try await record.offset)
    }

    private static func answer(_ offset: Offset) -> Log_V1_ProduceResponse {
        var response = Log_V1_ProduceResponse()
        response.offset = UInt64(clamping: offset.rawValue)
        return response
    }
}
