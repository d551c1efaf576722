// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import GroupCore
import HostCore
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import Coordinators

@Suite("Consumer groups in a cluster", .timeLimit(.minutes(10)))
struct GroupClusterTests {
    private let groups = (0..<24).map { "group-\($0)" }

    private func withCluster(
        _ count: Int, on disk: SimulatedFileSystem? = nil,
        _ body: (BrokerCluster) async throws -> Void
    ) async throws {
        let cluster = try await BrokerCluster(
            count, on: disk ?? SimulatedFileSystem(seed: 1))
        do {
            try await body(cluster)
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }

    private func committed(_ cluster: BrokerCluster, _ group: String) async throws -> [Int64] {
        await GroupFixture.committed(try await cluster.coordinator(of: group), group, "logs", 1)
    }

    @Test("keep offsets and members when their coordinator dies")
    func coordinatorDies() async throws {
        try await withCluster(3) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: [:])
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            var members: [String: JoinGroup.Answer] = [:]
            for (number, group) in groups.enumerated() {
                // Leaders change while the replicas are new, so a request may have to be repeated.
                if number % 2 == 0 {
                    try await cluster.ask("\(group) takes a member", of: group) {
                        members[group] = await GroupFixture.tryToJoin($0, group)
                        return members[group] != nil
                    }
                }
                try await cluster.ask("\(group) takes an offset", of: group) {
                    await GroupFixture.commit(
                        $0, group, topic, [0: Int64(number)], as: members[group]) == [nil]
                }
            }
            let victim = try await cluster.coordinator(of: groups[0]).serverNumber
            try await cluster.waitForVotes()
            try await cluster.crash(victim)
            for (number, group) in groups.enumerated() {
                #expect(try await committed(cluster, group) == [Int64(number)])
                guard let member = members[group] else { continue }
                // The member goes on in its generation, without a rebalance.
                let heartbeat = Heartbeat(
                    groupID: group, generation: member.generation, memberID: member.memberID)
                try await cluster.ask("\(group) knows its member", of: group) {
                    await $0.groups.heartbeat(heartbeat) == nil
                }
            }
        }
    }

    @Test("keep their offsets while the clock of their coordinator is months ahead")
    func wrongClock() async throws {
        let month: Int64 = 30 * 86_400_000
        let cluster = try await BrokerCluster(3) {
            $0.groups.offsetRetention = month
            $0.groups.offsetRetentionCheckInterval = 1
        }
        let topic = try await cluster.broker(1).createTopic(
            "logs", partitionCount: 1, settings: [:])
        try await cluster.ask("the group takes an offset", of: groups[0]) {
            await GroupFixture.commit($0, groups[0], topic, [0: 7]) == [nil]
        }
        let broker = try await cluster.coordinator(of: groups[0])
        let clock = broker.replicas.disk.clock
        try await eventually("the coordinator knows the clocks of the others") {
            clock.time.verdict.isCompared
        }
        cluster.setClockLead(of: broker.serverNumber, 3 * month)
        let jump = clock.monotonic()
        try await eventually("the ages of offsets are checked once more") {
            let core = try await broker.groups.coordinator(of: groups[0])?.inspect()
            return core?.nextDeadline.map { $0 > jump + 1 } ?? true
        }
        #expect(try await committed(cluster, groups[0]) == [7])
        await cluster.close()
    }

    @Test("of a server without a cluster move to the cluster that it founds")
    func moves() async throws {
        let disk = try GroupFixture.disk(seed: 7)
        let alone = try await GroupFixture.open(disk)
        let topic = try await alone.createTopic("logs", partitionCount: 1, settings: [:])
        let member = try await GroupFixture.join(alone, groups[0])
        for (number, group) in groups.enumerated() {
            let errors = await GroupFixture.commit(
                alone, group, topic, [0: Int64(number)], as: number == 0 ? member : nil)
            #expect(errors == [nil])
        }
        await alone.close()
        // Each crash interrupts the move at another write, until a start is fast enough.
        for calls in stride(from: 1, to: 4000, by: 61) {
            disk.crashAfter(calls: calls)
            do {
                let cluster = try await BrokerCluster(1, on: disk)
                await cluster.close()
            } catch {
                #expect(disk.isStopped, "\(error)")
            }
            let wasStopped = disk.isStopped
            disk.crash()
            if !wasStopped { break }
        }
        for _ in 0..<2 {
            try await withCluster(1, on: disk) { cluster in
                let broker = try cluster.broker(1)
                for (number, group) in groups.enumerated() {
                    #expect(try await committed(cluster, group) == [Int64(number)])
                }
                let error = await broker.groups.heartbeat(
                    Heartbeat(
                        groupID: groups[0], generation: member.generation,
                        memberID: member.memberID))
                #expect(error == nil)
                #expect(try await broker.groups.listGroups().count == groups.count)
            }
            #expect(try disk.list("/data").allSatisfy { !$0.hasPrefix("groups") })
        }
    }
}
