// SPDX-License-Identifier: Apache-2.0

import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

/// Clients ignore a leader whose epoch is below the last one that they saw under the topic's name.
@Suite("The leader epoch of a topic that is created again", .timeLimit(.minutes(10)))
struct LeaderEpochTests {
    @Test("is above that of the deleted one in a cluster")
    func cluster() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            let broker = try cluster.broker(2)
            let old = try await broker.createTopic("logs", partitionCount: 2, settings: [:])
            var last = Term.zero
            try await eventually("the second partition has had several leaders") {
                let leader = try cluster.broker(try await cluster.leader(of: "logs", 1))
                await leader.handOver(within: .seconds(5))
                last = broker.leadership(of: old.topicID, partition: 1)?.term ?? .zero
                return last >= Term(5)
            }
            try await broker.deleteTopic("logs")
            _ = try await cluster.broker(3).createTopic("logs", partitionCount: 2, settings: [:])
            for number in 0..<2 {
                let appended = try await cluster.atLeader(of: "logs", number) {
                    try await $0.append(BrokerFixture.batch(0..<1))
                }
                #expect(appended.term > last)
            }
        }
    }

    @Test("is not below that of the deleted one on a standalone server", arguments: [false, true])
    func standalone(restartsAfterDeletion: Bool) async throws {
        let disk = SimulatedFileSystem()
        var broker = try BrokerFixture.open(disk)
        func restart() async throws {
            await broker.close()
            broker = try BrokerFixture.open(disk)
        }
        func epoch() async throws -> Term {
            try await broker.partition("logs", 0).append(BrokerFixture.batch(0..<1)).term
        }
        _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        let first = try await epoch()
        var last = first
        for _ in 0..<3 {
            try await restart()
            last = try await epoch()
        }
        #expect(last > first)
        try await broker.deleteTopic("logs")
        if restartsAfterDeletion { try await restart() }
        _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        #expect(try await epoch() >= last)
        try await restart()
        #expect(try await epoch() >= last)
        await broker.close()
    }
}
