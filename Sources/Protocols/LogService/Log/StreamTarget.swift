// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Traces

/// The target of a ProduceStream's requests: the partition that was named last, here or at another
/// server.
///
/// The stream keeps to the servers that led the partitions at their first requests. Another leader
/// ends it, since later batches could overtake the refused ones.
///
/// `@unchecked Sendable`: only the stream's reader uses the mutable state, for one request at a time.
final class StreamTarget: @unchecked Sendable {
    typealias Streams = PassedStreams<
        Cordwood_V1_ProduceStreamRequest, Cordwood_V1_ProduceStreamResponse
    >

    private let broker: GuardedBroker
    let scope: RequestScope
    /// The client never sees a full queue, since the stream waits for room.
    let appends = AppendPipeline { $0.code.isRetryable && $0.code != .overloaded }
    private let metadata: Metadata
    /// `nil` if all requests are answered here.
    private let streams: Streams?
    private var last: Cordwood_V1_TopicPartition?
    /// The stream for the last partition; `nil` if this server led it.
    private var lastStream: Streams.Stream?
    private var known: [Cordwood_V1_TopicPartition: Streams.Stream?] = [:]

    init(_ serviceContext: ServiceContext, _ context: ServerContext, _ metadata: Metadata) {
        broker = serviceContext.broker
        scope = serviceContext.scope(of: metadata, context)
        self.metadata = metadata
        streams =
            metadata.callRoute == nil && broker.servers.count > 1
            ? Streams(serviceContext.relay, context, metadata, in: scope) : nil
    }

    /// Whether requests may be passed on.
    var passes: Bool { streams != nil }

    /// The trace of the next request.
    var trace: TraceContext? { broker.requests.traces.limited(scope.trace) }

    /// Runs the client's stream, and those to other servers that it needs.
    func run(_ body: @escaping @Sendable () async throws -> Void) async throws {
        guard let streams else { return try await body() }
        try await streams.run(body)
    }

    /// The partition of a request that is answered here.
    func partition(for request: Cordwood_V1_ProduceStreamRequest) throws(Fault) -> Partition {
        if request.hasPartition { last = request.partition }
        guard let last else {
            throw Fault(.invalidArgument, "the stream's first message specifies no partition")
        }
        return try RequestChecks.partition(last, in: scope, for: .write)
    }

    /// Passes a request on; `nil` if it is answered here.
    func pass(_ request: Cordwood_V1_ProduceStreamRequest) throws(RPCError) -> PendingProduce? {
        guard let streams else { return nil }
        if request.hasPartition, request.partition != last {
            last = request.partition
            lastStream = try stream(for: request.partition, of: streams)
        }
        guard let lastStream, let last else { return nil }
        var request = request
        // The other stream may have had requests for another partition in between.
        request.partition = last
        let bytes = request.records.reduce(request.encodedBatch.count) { $0 + $1.sizeEstimate }
        return PendingProduce(
            .elsewhere(lastStream.send(request, bytes: bytes)), endsWithLeader: true)
    }

    private func stream(
        for name: Cordwood_V1_TopicPartition, of streams: Streams
    ) throws(RPCError) -> Streams.Stream? {
        if let stream = known[name] { return stream }
        let partition: Partition
        do throws(Fault) {
            partition = try RequestChecks.partition(name, in: scope, for: .write)
        } catch {
            // The request is answered here, with this error.
            return nil
        }
        let leader: ServerDescription?
        do throws(RPCError) {
            leader = try broker.leader(of: partition, for: metadata)
        } catch {
            // Without details that would mean that no batch of the stream was stored.
            throw Fault(.notLeader, "\(partition.name) currently has no leader").rpcError()
        }
        let stream = leader.map(streams.stream)
        known[name] = .some(stream)
        return stream
    }
}

/// A batch of ProduceStream, which this server appends or another one.
struct PendingProduce: PendingAnswer {
    enum Destination {
        case here(PendingBatch)
        case elsewhere(PassedRequest<Cordwood_V1_ProduceStreamResponse>)
    }

    private let destination: Destination
    /// Whether a change of the leader ends the stream, for clients that do not follow leaders.
    private let endsWithLeader: Bool

    init(_ destination: Destination, endsWithLeader: Bool) {
        self.destination = destination
        self.endsWithLeader = endsWithLeader
    }

    var bytes: Int {
        switch destination {
        case .here(let batch): batch.bytes
        case .elsewhere(let request): request.bytes
        }
    }

    func answerNow() throws -> Cordwood_V1_ProduceStreamResponse? {
        switch destination {
        case .here(let batch): try batch.answerNow().map(check)
        case .elsewhere(let request): try request.answerNow().map(check)
        }
    }

    func answer() async throws -> Cordwood_V1_ProduceStreamResponse {
        switch destination {
        case .here(let batch): try check(await batch.answer())
        case .elsewhere(let request): try check(try await request.answer())
        }
    }

    private func check(
        _ answer: Cordwood_V1_ProduceStreamResponse
    ) throws(RPCError) -> Cordwood_V1_ProduceStreamResponse {
        guard endsWithLeader, answer.hasError, answer.error.code == ErrorCode.notLeader.text else {
            return answer
        }
        // Without the leader's address, which would mean that no batch was stored.
        throw Fault(.notLeader, answer.error.message).rpcError()
    }
}
