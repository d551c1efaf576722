// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import Testing

@testable import CordwoodClient

@Suite("Clients of a cluster with a frozen server", .timeLimit(.minutes(10)))
struct FreezeWatchTests {
    private let log = FakeLog(topic: "t")
    private let gate = CallGate()

    @Test("the first write goes to the second address if the first server is frozen")
    func firstIsFrozen() async throws {
        gate.set(.frozen)
        try await withFakeCluster(log, leaders: [2], interceptors: [gate]) { cluster, _ in
            defer { gate.set(.open) }
            try await CordwoodClient.withClient(.init(servers: cluster.addresses)) { client in
                try await client.produce("t", value: "a", partition: 0)
            }
        }
        #expect(try log.texts(0) == ["a"])
    }

    @Test("a read is repeated at another server if its server freezes")
    func readIsRepeated() async throws {
        try await withConnectedClient { client in
            gate.set(.frozen)
            let topics = try await client.listTopics()
            #expect(topics.map(\.name) == ["t"])
        }
    }

    @Test("a write fails as after a crash if its server freezes, and is not repeated")
    func writeIsNotRepeated() async throws {
        try await withConnectedClient { client in
            gate.set(.frozen)
            let error = await #expect(throws: CordwoodError.self) {
                try await client.produce("t", value: "b", partition: 0)
            }
            #expect(error?.code == .unreachable)
            // The frozen server may still carry the write out once it continues.
            let texts = try log.texts(0)
            #expect(texts == ["a"])
        }
    }

    @Test("a write keeps waiting for a slow server that responds to other requests")
    func slowServerIsAwaited() async throws {
        try await withConnectedClient { client in
            gate.set(.slow(pingsLeft: 2))
            try await client.produce("t", value: "b", partition: 0)
        }
        #expect(try log.texts(0) == ["a", "b"])
    }

    /// Runs a client that knows all servers, and has written "a" at the first one.
    private func withConnectedClient(_ body: (CordwoodClient) async throws -> Void) async throws {
        try await withFakeCluster(log, interceptors: [gate]) { cluster, _ in
            defer { gate.set(.open) }
            var configuration = CordwoodClient.Configuration(server: cluster.addresses[0])
            configuration.connectTimeout = .seconds(2)
            try await CordwoodClient.withClient(configuration) { client in
                try await client.produce("t", value: "a", partition: 0)
                while client.servers.isSingle { await Task.yield() }
                try await body(client)
            }
        }
    }
}

/// Holds back the calls of a server.
private struct CallGate: ServerInterceptor {
    enum Mode: Equatable {
        case open
        case frozen
        /// Only pings pass; the gate opens after this many.
        case slow(pingsLeft: Int)
    }

    private let mode = Monitor(Mode.open)

    func set(_ new: Mode) { mode.update { $0 = new } }

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @concurrent @Sendable (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        if context.descriptor.method == "GetServers", case .slow(let left) = mode.read({ $0 }) {
            set(left > 1 ? .slow(pingsLeft: left - 1) : .open)
        } else {
            await mode.wait { $0 == .open }
            try Task.checkCancellation()
        }
        return try await next(request, context)
    }
}
