// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Records

/// cordwood.v1.LogService: produces and consumes records.
struct LogServiceProvider: Cordwood_V1_LogService.ServiceProtocol {
    private let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    private var settings: LogServiceSettings { serviceContext.settings }
    private var broker: GuardedBroker { serviceContext.broker }

    func produce(
        request: ServerRequest<Cordwood_V1_ProduceRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ProduceResponse> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            let partition = try RequestChecks.partition(
                request.message.partition, in: scope, for: .write)
            await broker.awaitElection(of: partition)
            if let leader = try broker.leader(of: partition, for: request.metadata) {
                return try await serviceContext.relay.pass(request, context, in: scope, to: leader)
            }
            await broker.awaitClocks()
            let batch = try BatchRequest.batch(
                of: request.message, sizeMax: partition.batchSizeMax,
                now: broker.clusterTime
            )
            try await broker.usage.pause(scope.caller, .producedBytes)
            broker.usage.add(batch.count, .producedBytes, of: scope.caller)
            let appended = try await partition.append(batch, trace: scope.trace)
            var response = Cordwood_V1_ProduceResponse()
            response.baseOffset = appended.baseOffset.rawValue
            response.recordCount = Int32(clamping: appended.recordCount)
            response.appendTimeMs = appended.appendTime.rawValue
            return ServerResponse(message: response)
        }
    }

    func produceStream(
        request: StreamingServerRequest<Cordwood_V1_ProduceStreamRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_ProduceStreamResponse> {
        let lifetime = serviceContext.lifetime(ofProducer: request.metadata, context)
        let pipeline = Pipeline<PendingProduce>(
            countMax: settings.windowCountMax, bytesMax: settings.windowBytesMax)
        await broker.awaitClocks()
        let target = StreamTarget(serviceContext, context, request.metadata)
        return StreamingServerResponse { writer in
            try await withStatus {
                try await target.run {
                    try await pipeline.run(request.messages, to: writer, in: lifetime) { request in
                        if let passed = try target.pass(request) { return passed }
                        return PendingProduce(
                            .here(try await begin(request, target)), endsWithLeader: target.passes)
                    }
                }
            }
            return [:]
        }
    }

    func consume(
        request: ServerRequest<Cordwood_V1_ConsumeRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_ConsumeResponse> {
        let message = request.message
        let lifetime = CallLifetime(drain: serviceContext.drain, metadata: request.metadata)
        return try await withStatus {
            let bytesMax = try messageBytesMax(message)
            let scope = serviceContext.scope(of: request.metadata, context)
            let positions = try StartPositions(
                message.positions, isolation: message.isolation, serviceContext, in: scope,
                for: .read)
            let parts = try positions.byLeader(for: request.metadata)
            let flow = serviceContext.flow(of: request.metadata)
            if parts.count == 1, let leader = parts[0].leader {
                return serviceContext.relay.passStream(
                    request, context, in: scope, to: leader, flow: flow)
            }
            let topics = Set(message.positions.map(\.partition.topic))
            let memory = broker.memory.holdForClient(
                message.positions.count * StandingMemory.positionSize)
            return StreamingServerResponse { writer in
                defer { withExtendedLifetime(memory) {} }
                let consumption = Consumption(
                    writer: writer, flow: flow, isFollowing: message.follow,
                    isEncoded: message.encoded,
                    bytesMax: bytesMax, scope: scope, usage: broker.usage)
                try await withStatus {
                    try await lifetime.run {
                        try await withPeriodicCheck {
                            for topic in topics {
                                try scope.requireStill(.read, on: Resource(.topic, topic))
                            }
                        } during: {
                            if parts.count <= 1 { return try await consumption.run(positions) }
                            let call = PassedCall(context, request.metadata, in: scope)
                            try await consumption.run(
                                parts, of: message, call, serviceContext.relay)
                        }
                    }
                }
                return [:]
            }
        }
    }

    func listOffsets(
        request: ServerRequest<Cordwood_V1_ListOffsetsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListOffsetsResponse> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            let positions = try StartPositions(
                request.message.positions, isolation: request.message.isolation, serviceContext,
                in: scope, for: .describe,
                mayRepeat: true)
            let parts = try positions.byLeader(for: request.metadata)
            guard parts.count == 1 else {
                return ServerResponse(message: try await list(parts, request, context, in: scope))
            }
            if let leader = parts[0].leader {
                return try await serviceContext.relay.pass(request, context, in: scope, to: leader)
            }
            return ServerResponse(message: try await positions.list())
        }
    }

    /// Resolves positions at the leaders of their partitions.
    private func list(
        _ parts: [StartPositions.Part], _ request: ServerRequest<Cordwood_V1_ListOffsetsRequest>,
        _ context: ServerContext, in scope: RequestScope
    ) async throws -> Cordwood_V1_ListOffsetsResponse {
        let relay = serviceContext.relay
        return try await withThrowingTaskGroup(
            of: ([Int], Cordwood_V1_ListOffsetsResponse).self
        ) { group in
            for part in parts {
                group.addTask {
                    guard let leader = part.leader else {
                        return (part.indexes, try await part.positions.list())
                    }
                    var request = request
                    request.message.positions = part.indexes.map { request.message.positions[$0] }
                    let answer: ServerResponse<Cordwood_V1_ListOffsetsResponse> =
                        try await relay.pass(request, context, in: scope, to: leader)
                    return (part.indexes, try answer.message)
                }
            }
            var response = Cordwood_V1_ListOffsetsResponse()
            response.results = Array(repeating: .init(), count: request.message.positions.count)
            for try await (indexes, answer) in group {
                for (index, result) in zip(indexes, answer.results) {
                    response.results[index] = result
                }
            }
            return response
        }
    }

    /// Begins appending a batch of a stream.
    ///
    /// A failed batch gets an error as its answer, and the stream continues. Throws only when the
    /// call ends.
    private func begin(
        _ request: Cordwood_V1_ProduceStreamRequest, _ target: StreamTarget
    ) async throws -> PendingBatch {
        let caller = target.scope.caller
        try await broker.usage.pause(caller, .producedBytes)
        while true {
            let partition: Partition
            let batch: BatchBuffer
            do {
                partition = try target.partition(for: request)
                batch = try BatchRequest.batch(
                    of: request, sizeMax: partition.batchSizeMax, now: broker.clusterTime)
            } catch {
                target.appends.note(error)
                let pending = PendingBatch(bytes: 0)
                pending.complete(.failure(error))
                return pending
            }
            let pending = PendingBatch(bytes: batch.count)
            // The stream's next batch waits meanwhile, which keeps their order.
            let checked = try await partition.admit(batch)
            partition.append(checked, trace: target.trace, in: target.appends) { [broker] result in
                guard case .failure(let fault) = result, fault.code == .notLeader else {
                    return pending.complete(result)
                }
                pending.complete(result, leaderAddress: broker.leaderAddress(of: partition))
            }
            // A full queue fails the batch at once. Waiting slows the client down and keeps the
            // order of its batches, which a retry by the client would not.
            guard pending.failure?.code == .overloaded else {
                broker.usage.add(pending.bytes, .producedBytes, of: caller)
                return pending
            }
            try await partition.waitForRoom(for: pending.bytes)
            try Task.checkCancellation()
        }
    }

    private func messageBytesMax(_ request: Cordwood_V1_ConsumeRequest) throws(Fault) -> Int {
        let asked = Int(request.messageBytesMax)
        guard asked >= 0 else {
            throw Fault(.invalidArgument, "message_bytes_max is negative: \(asked)")
        }
        return asked == 0 ? settings.messageBytesDefault : min(asked, settings.messageBytesMax)
    }
}
