// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import BrokerSupport
import ClusterCore
import KafkaProtocol
import NIOCore
import NIOEmbedded
import Testing

@testable import KafkaService

@Suite("The connections of a server that is cut off from its cluster", .timeLimit(.minutes(10)))
struct CutOffTests {
    /// A connection to server 1 of two, which reaches the other as a test wants.
    private struct Client {
        let channel: NIOAsyncTestingChannel
        let loop: NIOAsyncTestingEventLoop

        func ask(
            _ key: ApiKey, _ version: Int16, _ request: some KafkaMessage & Sendable
        ) async throws {
            try await channel.writeInbound(
                ByteBuffer(bytes: KafkaTestClient.Session.frame(key, version, request, 1)))
            _ = try await channel.waitForOutboundWrite(as: ByteBuffer.self)
        }

        func askForLeaders(of names: String...) async throws {
            var request = MetadataRequest()
            request.topics = names.map { name in
                var topic = MetadataRequest.MetadataRequestTopic()
                topic.name = name
                return topic
            }
            try await ask(.metadata, 9, request)
        }
    }

    /// Runs a test with a topic `there`, whose only replica is on the other server.
    private static func run(
        reachesCluster: Bool, _ body: (Client) async throws -> Void
    ) async throws {
        let broker = try await ClusterFixture.open()
        try await HalfCluster.create(
            "there", TopicID(high: 3, low: 4), [ReplicaSet(voters: [2])], on: broker)
        broker.disconnected(from: 2)
        let handlers = RequestHandlers(broker: broker, settings: settings(), logger: noLogger)
        let loop = NIOAsyncTestingEventLoop()
        let channel = NIOAsyncTestingChannel(loop: loop)
        let registry = try await loop.executeInContext {
            let registry = ConnectionRegistry { reachesCluster }
            registry.begin(on: loop, logger: noLogger)
            try channel.pipeline.syncOperations.addHandler(
                KafkaConnection(
                    handlers: handlers, budget: MemoryBudget(limit: 1 << 20),
                    registry: registry))
            return NIOLoopBound(registry, eventLoop: loop)
        }
        try await channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1))
        try await body(Client(channel: channel, loop: loop))
        try await loop.executeInContext { registry.value.end() }
        _ = try await channel.finish(acceptAlreadyClosed: true)
        await broker.close()
        await loop.shutdownGracefully()
    }

    @Test("end after five seconds, once a client has asked for a leader in vain")
    func leader() async throws {
        try await Self.run(reachesCluster: false) { client in
            await client.loop.advanceTime(by: .seconds(4))
            for _ in 0..<3 { try await client.askForLeaders(of: "there") }
            await client.loop.advanceTime(by: .seconds(1))
            // Partition 0 of this topic is led here, and a client may ask for the servers only.
            for _ in 0..<3 {
                try await client.askForLeaders(of: "there", "logs")
                try await client.askForLeaders()
            }
            try await client.askForLeaders(of: "there")
            try await client.channel.closeFuture.get()
        }
    }

    @Test("end after five seconds, once a client has asked for a producer id in vain")
    func producerID() async throws {
        try await Self.run(reachesCluster: false) { client in
            await client.loop.advanceTime(by: .seconds(5))
            var request = InitProducerIdRequest()
            // Refused, as any producer is while there is no controller.
            request.transactionalId = "payments"
            try await client.ask(.initProducerId, 4, request)
            try await client.channel.closeFuture.get()
        }
    }

    @Test("count a coordinator as missing if no group has one") func coordinator() {
        #expect(Self.response([.coordinatorNotAvailable]).lacksCoordinators)
        #expect(!Self.response([.coordinatorNotAvailable, .none]).lacksCoordinators)
        var old = FindCoordinatorResponse()
        #expect(!old.lacksCoordinators)
        old.errorCode = .coordinatorNotAvailable
        #expect(old.lacksCoordinators)
    }

    private static func response(_ codes: [KafkaErrorCode]) -> FindCoordinatorResponse {
        var response = FindCoordinatorResponse()
        response.coordinators = codes.map { code in
            var row = FindCoordinatorResponse.Coordinator()
            row.errorCode = code
            return row
        }
        return response
    }

    @Test("stay open while the server reaches the others") func connected() async throws {
        try await Self.run(reachesCluster: true) { client in
            await client.loop.advanceTime(by: .seconds(9))
            for _ in 0..<5 { try await client.askForLeaders(of: "there") }
        }
    }
}
