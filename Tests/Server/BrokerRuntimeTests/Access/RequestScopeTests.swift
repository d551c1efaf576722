// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import ClusterCore
import Faults
import Records
import SimulatedDisk
import Testing

@Suite("Scopes of requests", .timeLimit(.minutes(10)))
struct RequestScopeTests {
    private static let alice = Principal(name: "alice", proof: .certificate)

    /// Runs a test with a broker that has the topic `orders`, and a scope of alice.
    private static func run(
        _ body: (Broker, RequestScope) async throws -> Void
    ) async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem())
        _ = try await broker.createTopic("orders", partitionCount: 1, settings: [:])
        let caller = Caller(principal: alice, host: "10.0.0.7")
        try await body(broker, GuardedBroker(broker).scope(of: caller))
        await broker.close()
    }

    private static func enforce(
        _ rules: [AccessRule], version: UInt64, at broker: Broker
    ) {
        broker.publish(AccessRules(rules, mode: .enforce, version: version))
    }

    private func code(_ body: () throws -> Void) -> ErrorCode? {
        do {
            try body()
            return nil
        } catch {
            return (error as? Fault)?.code
        }
    }

    @Test("the rules count from the next question on")
    func follows() async throws {
        try await Self.run { broker, scope in
            var scope = scope
            #expect(code { _ = try scope.partition("orders", 0, for: .write) } == nil)
            var noticed = [scope.noticesNewRules()]
            Self.enforce([], version: 1, at: broker)
            noticed += [scope.noticesNewRules(), scope.noticesNewRules()]
            #expect(noticed == [false, true, false])
            #expect(code { _ = try scope.partition("orders", 0, for: .write) } == .accessDenied)
            let rule = AccessRule(.allow, "alice", .write, on: .topic, .literal("orders"))
            Self.enforce([rule], version: 2, at: broker)
            #expect(code { _ = try scope.partition("orders", 0, for: .write) } == nil)
            #expect(code { _ = try scope.partition("orders", 0, for: .read) } == .accessDenied)
            broker.publish(AccessRules([], mode: .watch, version: 3))
            #expect(code { _ = try scope.partition("orders", 0, for: .read) } == nil)
        }
    }

    @Test("a name without a right does not tell whether it exists")
    func hides() async throws {
        try await Self.run { broker, scope in
            Self.enforce([], version: 1, at: broker)
            for name in ["orders", "missing"] {
                #expect(code { _ = try scope.topic(name, for: .describe) } == .accessDenied)
                #expect(code { _ = try scope.partition(name, 7, for: .read) } == .accessDenied)
                #expect(!scope.hasPartition(name, 0, for: .read))
            }
            #expect(scope.topics.isEmpty)
            // Ids cannot be guessed, and a client with an unknown one looks for the topic again.
            let id = try broker.topic("orders").topicID
            #expect(code { _ = try scope.topic(id: id, for: .describe) } == .accessDenied)
            #expect(
                code { _ = try scope.partition(id: id, number: 7, for: .read) } == .accessDenied)
            let unknown = TopicID(high: 1, low: 2)
            #expect(code { _ = try scope.topic(id: unknown, for: .describe) } == .topicNotFound)
        }
    }

    @Test("the right to create in the cluster counts for every topic")
    func creates() async throws {
        try await Self.run { broker, scope in
            let cluster = AccessRule.Pattern.literal(Resource.cluster.name)
            Self.enforce(
                [AccessRule(.allow, "alice", .create, on: .cluster, cluster)], version: 1,
                at: broker)
            #expect(code { _ = try scope.admin(ofTopic: "new", for: .create) } == nil)
            #expect(code { _ = try scope.admin(ofTopic: "new", for: .delete) } == .accessDenied)
        }
    }

    @Test("names with the same look are different groups")
    func tellsNamesApart() async throws {
        try await Self.run { broker, scope in
            let rule = AccessRule(.allow, "alice", .read, on: .group, .literal("caf\u{e9}"))
            Self.enforce([rule], version: 1, at: broker)
            #expect(code { _ = try scope.groups(for: .read, on: "caf\u{e9}") } == nil)
            #expect(code { _ = try scope.groups(for: .read, on: "cafe\u{301}") } == .accessDenied)
        }
    }

    @Test("an idempotent producer may write to at least one topic")
    func allocates() async throws {
        try await Self.run { broker, scope in
            Self.enforce([], version: 1, at: broker)
            await #expect(throws: Fault.self) { try await scope.allocateProducerID() }
            let rule = AccessRule(.allow, "alice", .write, on: .topic, .prefixed("ord"))
            Self.enforce([rule], version: 2, at: broker)
            _ = try await scope.allocateProducerID()
        }
    }

    @Test("a caller ends with its certificate")
    func ends() async throws {
        let clock = TestClock()
        let broker = try BrokerFixture.open(SimulatedFileSystem(), clock: clock.clock)
        let guarded = GuardedBroker(broker)
        let end = clock.clock.wall().advanced(by: 1000)
        let caller = Caller(principal: Self.alice, host: "::1", validUntil: end)
        #expect(!guarded.hasEnded(caller))
        clock.advance(milliseconds: 1000)
        #expect(guarded.hasEnded(caller))
        #expect(!guarded.hasEnded(Caller(principal: Self.alice, host: "::1")))
        await broker.close()
    }
}
