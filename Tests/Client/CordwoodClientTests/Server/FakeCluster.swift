// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import LogAPI
import Synchronization

@testable import CordwoodClient

/// Fake servers that share a log, as if it were replicated, with a leader for each partition.
final class FakeCluster: Sendable {
    private struct State {
        var ports: [Int] = []
        /// The place of each partition's leader in the list of servers.
        var leaders: [Int?]
    }

    let log: FakeLog
    private let state: Mutex<State>

    init(_ log: FakeLog, leaders: [Int?]) {
        self.log = log
        state = Mutex(State(leaders: leaders))
    }

    func add(port: Int) { state.withLock { $0.ports.append(port) } }

    func setLeader(_ server: Int?, of partition: Int = 0) {
        state.withLock { $0.leaders[partition] = server }
    }

    var addresses: [String] { state.withLock { $0.ports }.map { "127.0.0.1:\($0)" } }

    /// The address of a partition's leader; empty if there is none.
    func leader(of partition: Int) -> String {
        guard let leader = state.withLock({ $0.leaders[partition] }) else { return "" }
        return addresses[leader]
    }
}

/// A server's place in a cluster; its address is known once it listens.
final class FakeNode: Sendable {
    let cluster: FakeCluster
    let address = Mutex("")

    init(_ cluster: FakeCluster) { self.cluster = cluster }

    /// The leader of a partition, if it is another server or none.
    func otherLeader(of partition: Int32) -> String? {
        let leader = cluster.leader(of: Int(partition))
        return leader == address.withLock { $0 } ? nil : leader
    }

    /// Refuses a call for a partition that another server leads.
    func check(_ partitions: [Int32]) throws {
        for partition in partitions {
            guard let leader = otherLeader(of: partition) else { continue }
            throw FakeLog.failure(
                .notLeader, .unavailable, "another server leads",
                metadata: ["leader_address": leader])
        }
    }
}

/// The cordwood.v1.ProducerService of a cluster.
struct FakeProducerService: Cordwood_V1_ProducerService.SimpleServiceProtocol {
    func allocateProducerId(
        request: Cordwood_V1_AllocateProducerIdRequest, context: ServerContext
    ) async throws -> Cordwood_V1_AllocateProducerIdResponse {
        var response = Cordwood_V1_AllocateProducerIdResponse()
        response.producerID = 7
        return response
    }
}

/// The log.v1.Log of a cluster, which only names the servers.
struct FakeBookService: Log_V1_Log.SimpleServiceProtocol {
    let node: FakeNode

    func getServers(
        request: Log_V1_GetServersRequest, context: ServerContext
    ) async throws -> Log_V1_GetServersResponse {
        var response = Log_V1_GetServersResponse()
        response.servers = node.cluster.addresses.map { address in
            var server = Log_V1_Server()
            server.rpcAddr = address
            return server
        }
        return response
    }

    private static let unused = RPCError(code: .unimplemented, message: "not used")

    func produce(
        request: Log_V1_ProduceRequest, context: ServerContext
    ) async throws -> Log_V1_ProduceResponse { throw Self.unused }

    func consume(
        request: Log_V1_ConsumeRequest, context: ServerContext
    ) async throws -> Log_V1_ConsumeResponse { throw Self.unused }

    func consumeStream(
        request: Log_V1_ConsumeRequest, response: RPCWriter<Log_V1_ConsumeResponse>,
        context: ServerContext
    ) async throws { throw Self.unused }

    func produceStream(
        request: RPCAsyncSequence<Log_V1_ProduceRequest, any Error>,
        response: RPCWriter<Log_V1_ProduceResponse>, context: ServerContext
    ) async throws { throw Self.unused }
}

/// Runs three servers of a cluster; only the first server has the interceptors.
func withFakeCluster(
    _ log: FakeLog, leaders: [Int?] = [0], interceptors: [any ServerInterceptor] = [],
    _ body: (FakeCluster, [FakeServer]) async throws -> Void
) async throws {
    let cluster = FakeCluster(log, leaders: leaders)
    var servers: [FakeServer] = []
    let result: Result<Void, any Error>
    do {
        for index in 0..<3 {
            let server = try await FakeServer(
                log, node: FakeNode(cluster), interceptors: index == 0 ? interceptors : [])
            cluster.add(port: server.port)
            servers.append(server)
        }
        result = .success(try await body(cluster, servers))
    } catch {
        result = .failure(error)
    }
    for server in servers { await server.kill() }
    try result.get()
}
