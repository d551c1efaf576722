// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import ClusterCore
import Testing

@testable import Commands

@Suite("Properties of apply and export")
struct ApplyPropertyTests {
    private static let seeds = UInt64(0)..<40

    /// One random file that is applied to the result of another.
    private struct Run {
        let text: String
        let prunes: Bool
        let before: ModelCluster
        let after: ModelCluster
        let between: [ModelCluster]

        init(seed: UInt64) throws {
            var files = RandomClusterFile(random: SplitMix64(seed: seed))
            var cluster = try ModelCluster(files.text())
            text = files.text()
            prunes = !seed.isMultiple(of: 3)
            before = cluster
            between = try cluster.apply(text, prunes: prunes)
            after = cluster
        }
    }

    @Test("a second run changes nothing", arguments: seeds)
    func secondRun(seed: UInt64) throws {
        let run = try Run(seed: seed)
        #expect(!run.between.isEmpty)
        #expect(try run.after.lines(run.text, prunes: run.prunes) == [])
    }

    @Test(
        "an export changes nothing in its cluster, and gives an empty one the same export",
        arguments: seeds)
    func exports(seed: UInt64) throws {
        let cluster = try Run(seed: seed).after
        let text = try cluster.export()
        #expect(try cluster.lines(text, prunes: true) == [])
        #expect(try ModelCluster(text).export() == text)
    }

    @Test("a run that was interrupted is completed by the next one", arguments: seeds)
    func interruption(seed: UInt64) throws {
        let run = try Run(seed: seed)
        var cluster = run.between[Int(seed) % run.between.count]
        try cluster.apply(run.text, prunes: run.prunes)
        #expect(try cluster.lines(run.text, prunes: run.prunes) == [])
        for name in run.after.state.topics.keys {
            #expect(cluster.settings(of: name) == run.after.settings(of: name))
        }
    }

    @Test("a topic has only its old or its new settings at any time", arguments: seeds)
    func topicSettings(seed: UInt64) throws {
        let run = try Run(seed: seed)
        for name in run.before.state.topics.keys where run.after.state.topics[name] != nil {
            let ends = [run.before, run.after].map { $0.settings(of: name) }
            #expect(run.between.allSatisfy { ends.contains($0.settings(of: name)) })
        }
    }

    @Test(
        "a request that the old and the new rules judge alike is judged so at any time",
        arguments: seeds)
    func access(seed: UInt64) throws {
        let run = try Run(seed: seed)
        let (old, new) = (Self.verdicts(of: run.before), Self.verdicts(of: run.after))
        for cluster in run.between
        where cluster.state.rules != run.before.state.rules
            || cluster.state.accessMode != run.before.state.accessMode
        {
            let verdicts = Self.verdicts(of: cluster)
            #expect(
                verdicts.indices.allSatisfy { verdicts[$0] == old[$0] || verdicts[$0] == new[$0] })
        }
    }

    /// The answers of a cluster to a fixed list of requests.
    private static func verdicts(of cluster: ModelCluster) -> [Bool] {
        let rules = AccessRules(
            cluster.state.rules.map(\.asStored), mode: cluster.state.accessMode, version: 0)
        var member = Principal(name: "ann", proof: .token)
        member.groups = ["corp/ops"]
        let callers = [
            (member, "10.0.0.1"), (Principal(name: "bob", proof: .password), "192.0.2.1"),
        ]
        let resources = [
            Resource.cluster, Resource(.topic, "a"), Resource(.topic, "ab"), Resource(.group, "g*"),
        ]
        return callers.flatMap { principal, host in
            resources.flatMap { resource in
                AccessCore.Operation.allCases.dropFirst().map {
                    rules.allows($0, on: resource, principal, from: host)
                }
            }
        }
    }
}
