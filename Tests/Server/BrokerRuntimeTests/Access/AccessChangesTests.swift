// SPDX-License-Identifier: Apache-2.0

import AccessCore
import ClusterCore
import Faults
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("Changes of access", .timeLimit(.minutes(10)))
struct AccessChangesTests {
    private static let bob = Principal(name: "bob", proof: .password)
    private static let topic = Resource(.topic, "t")
    private static let reading = AccessRule(.allow, "bob", .read, on: .topic, .all)
    private static let credential = ScramCredential(
        mechanism: .sha256, iterations: 4096, salt: Array(repeating: 1, count: 16),
        storedKey: Array(repeating: 2, count: 32), serverKey: Array(repeating: 3, count: 32))

    private func mayRead(_ broker: Broker) -> Bool {
        broker.accessRules.allows(.read, on: Self.topic, Self.bob, from: "::1")
    }

    @Test("are in force when the call returns, and after a restart")
    func restart() async throws {
        let disk = SimulatedFileSystem(seed: 1)
        let first = try BrokerFixture.open(disk)
        #expect(mayRead(first), "without rules everything is allowed")
        try await first.setAccessMode(.enforce, by: .local, from: "")
        #expect(!mayRead(first))
        try await first.addAccessRules([Self.reading])
        #expect(mayRead(first))
        try await first.setCredentials([Self.credential], ofUser: "bob")
        try await first.refuseKey(Array(repeating: 9, count: 32), note: "eve")
        let version = first.accessRules.version
        let secret = first.decoySecret
        await first.close()

        let second = try BrokerFixture.open(disk)
        #expect(second.accessRules.version == version)
        #expect(mayRead(second))
        #expect(second.credential(of: "bob", .sha256) == Self.credential)
        #expect(second.credential(of: "bob", .sha512) == nil)
        #expect(second.credential(of: "eve", .sha256) == nil)
        #expect(second.decoySecret == secret)
        #expect(second.refusedKeys.map(\.fingerprint) == [Array(repeating: 9, count: 32)])
        let all = try await second.removeAccessRules([RuleFilter(), RuleFilter(kind: .group)])
        #expect(all == [[Self.reading], []])
        #expect(!mayRead(second))
        await second.close()
    }

    @Test("in files are named in the server's report by their hash")
    func files() async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem(seed: 3))
        #expect(try await broker.reporter.report().ruleFiles == [])
        try broker.setRules([], from: "policy.csv", hash: [1])
        #expect(try await broker.reporter.report().ruleFiles == [1])
        await broker.close()
    }

    @Test("cannot lock out their caller by enforcing the rules")
    func lockout() async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem(seed: 2))
        do throws(Fault) {
            try await broker.setAccessMode(.enforce, by: Self.bob, from: "::1")
            Issue.record("bob could not turn the rules off again")
        } catch {
            #expect(error.code == .invalidArgument)
        }
        try await broker.setAccessMode(.watch, by: Self.bob, from: "::1")
        let cluster = AccessRule.Pattern.literal(Resource.cluster.name)
        try await broker.addAccessRules([AccessRule(.allow, "bob", .alter, on: .cluster, cluster)])
        try await broker.setAccessMode(.enforce, by: Self.bob, from: "::1")
        #expect(broker.accessRules.mode == .enforce)
        await broker.close()
    }

    @Test("reach every server of a cluster, whichever is asked")
    func cluster() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            try await eventually("all servers know access rules") {
                cluster.running.allSatisfy { $0.clusterState.canKeepAccess }
            }
            for number in 1...3 as ClosedRange<UInt32> {
                let rule = AccessRule(.allow, "bob", .read, on: .topic, .literal("t\(number)"))
                let broker = try cluster.broker(number)
                try await broker.addAccessRules([rule])
                #expect(broker.accessRules.rules.contains(rule))
            }
            try await eventually("all servers have all rules") {
                cluster.running.allSatisfy {
                    $0.accessRules.rules.count == 3 && $0.accessRules.version == 3
                }
            }
        }
    }
}
