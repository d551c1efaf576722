// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import CommitLog
import Disk
import Faults
import Foundation
import Logging
import Records
import SimulatedDisk
import TestSupport
import Testing
import Traces

@testable import BrokerRuntime

@Suite("The audit", .timeLimit(.minutes(10)))
struct AuditTests {
    private static let alice = Principal(name: "alice", proof: .certificate)

    private static let trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

    /// Runs a test with a broker whose rules allow alice to change topics, and a scope of hers.
    private static func run(
        _ body: (Broker, RequestScope, LogLines) async throws -> Void
    ) async throws {
        let log = LogLines()
        var settings = BrokerSettings()
        settings.diskReserveBytes = 0
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: SimulatedFileSystem(), settings: settings,
            logger: log.logger)
        let rule = AccessRule(.allow, "alice", .alterConfigs, on: .topic, .prefixed("or"))
        try await broker.addAccessRules([rule])
        try await broker.setAccessMode(.enforce, by: .local, from: "local")
        let caller = Caller(principal: alice, host: "10.0.0.7")
        let scope = GuardedBroker(broker).scope(
            of: caller, request: "Fetch", trace: TraceContext(Self.trace))
        try await body(broker, scope, log)
        await broker.close()
    }

    private static func lines(of broker: Broker, _ count: Int) async throws -> [[String: Any]] {
        var lines: [[String: Any]] = []
        try await eventually("the topic has \(count) lines") {
            guard broker.hasPartition(AuditTopic.name, 0) else { return false }
            let partition = try broker.partition(AuditTopic.name, 0)
            guard partition.highWatermark == Offset(Int64(count)) else { return false }
            lines = []
            while lines.count < count {
                let batches = try await partition.read(
                    from: Offset(Int64(lines.count)), bytesMax: 1 << 20)
                try batches.forEachBatch { bytes in
                    for record in try RecordBatch.decode(bytes)
                    where record.offset.rawValue >= lines.count {
                        let value = try JSONSerialization.jsonObject(
                            with: Data(record.value ?? []))
                        lines.append(try #require(value as? [String: Any]))
                    }
                }
            }
            return true
        }
        return lines
    }

    @Test("a refusal is in the log and the topic, with who, from where, what and which rule")
    func refusal() async throws {
        try await Self.run { broker, scope, log in
            #expect(!scope.allows(.read, on: Resource(.topic, "orders")))
            #expect(!scope.allows(.read, on: Resource(.topic, "silent"), isSilent: true))
            let lines = try await Self.lines(of: broker, 1)
            let line = try #require(lines.first)
            let expected = [
                "outcome": "refused", "principal": "alice", "proof": "certificate",
                "from": "10.0.0.7", "request": "Fetch", "operation": "READ",
                "resource_type": "TOPIC", "resource": "orders", "rule": "none", "trace": Self.trace,
                "server": broker.nodeID,
            ]
            #expect(line.compactMapValues { $0 as? String } == expected)
            #expect(line["time"] as? Int != nil)
            let logged = log.all.filter { $0.metadata["category"] == "audit" }
            #expect(logged.count == 1)
            #expect(logged.first?.metadata["rule"] == "none")
        }
    }

    @Test("the same refusal is one line in ten seconds, and the next one has the repeats")
    func repeats() async throws {
        try await Self.run { broker, scope, log in
            let attempt = Audit.Attempt(
                principal: Self.alice, operation: .read,
                resource: Resource(.group, String(repeating: "x", count: 300)))
            let start = ContinuousClock.now
            for second in [0, 1, 9, 10] {
                broker.audit.note(
                    attempt, .refused, by: scope, at: start + .seconds(second),
                    decision: { Decision(reason: .noRule) })
            }
            let lines = try await Self.lines(of: broker, 2)
            #expect(lines.map { $0["repeats"] as? String } == [nil, "2"])
            #expect((lines[0]["resource"] as? String)?.utf8.count == 256)
            #expect(log.containing("alice was refused").count == 2)
        }
    }

    @Test("each administrative act has a line with the rule that allows it")
    func acts() async throws {
        try await Self.run { broker, scope, _ in
            for _ in 0..<2 { _ = try scope.admin(ofTopic: "orders", for: .alterConfigs) }
            let lines = try await Self.lines(of: broker, 2)
            #expect(lines.allSatisfy { $0["outcome"] as? String == "allowed" })
            let rule = "ALLOW alice ALTER_CONFIGS on TOPIC or* from *"
            #expect(lines.allSatisfy { $0["rule"] as? String == rule })
        }
    }

    @Test("an allowed change has a line for each item, a refused one a single line")
    func changes() async throws {
        try await Self.run { broker, scope, _ in
            // Together they are larger than a batch.
            let name = String(repeating: "\u{1}", count: 5000)
            let rule = AccessRule(.deny, "bob", .read, on: .group, .literal(name))
            let change = AuditChange.addRules(Array(repeating: rule, count: 100))
            #expect(!scope.recording(change).allows(.alter, on: .cluster))
            let local = GuardedBroker(broker).scope(of: Caller(principal: .local, host: "local"))
            #expect(local.recording(change).allows(.alter, on: .cluster))
            let lines = try await Self.lines(of: broker, 101)
            #expect(lines.count { $0["outcome"] as? String == "refused" } == 1)
            #expect(lines.allSatisfy { ($0["change"] as? String)?.utf8.count == 4096 })
        }
    }

    @Test("nobody writes to the topic, and only rules with its name let somebody read it")
    func protected() async throws {
        try await Self.run { broker, scope, _ in
            #expect(!scope.allows(.read, on: Resource(.topic, "orders")))
            _ = try await Self.lines(of: broker, 1)
            let local = GuardedBroker(broker).scope(of: Caller(principal: .local, host: "local"))
            for operation in [Operation.write, .delete] {
                let fault = #expect(throws: Fault.self) {
                    try local.partition(AuditTopic.name, 0, for: operation)
                }
                #expect(fault?.code == .invalidTopicName)
            }
            await #expect(throws: Fault.self) { try await broker.deleteTopic(AuditTopic.name) }

            func mayRead(with pattern: AccessRule.Pattern) async throws -> Bool {
                try await broker.addAccessRules([
                    AccessRule(.allow, "alice", .read, on: .topic, pattern)
                ])
                return scope.allows(.read, on: Resource(.topic, AuditTopic.name))
            }
            let patterns = [
                .all, .prefixed("__cordwood_"), AccessRule.Pattern.literal(AuditTopic.name),
            ]
            var answers: [Bool] = []
            for pattern in patterns { answers.append(try await mayRead(with: pattern)) }
            #expect(answers == [false, false, true])
        }
    }
}
