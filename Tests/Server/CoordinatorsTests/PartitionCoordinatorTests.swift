// SPDX-License-Identifier: Apache-2.0

import Disk
import Faults
import GroupCore
import HostCore
import PartitionRuntime
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing
import TransactionCore

@testable import Coordinators

@Suite("The coordinator of a log of groups", .timeLimit(.minutes(10)))
struct PartitionCoordinatorTests {
    @Test("creates its folder with the first fact, and tries again if that fails")
    func creation() async throws {
        let disk = try TestServer.disk()
        let server = try await TestServer(disk)
        #expect(try disk.status(of: "/data/groups") == nil)
        var faults = FaultPlan()
        faults.open = .always
        faults.pathPart = "groups"
        disk.faults = faults
        #expect(await server.commit(1) == .coordinatorNotAvailable)
        disk.faults = FaultPlan()
        #expect(await server.commit(2) == nil)
        await server.powerCut(disk)
        let again = try await TestServer(disk)
        #expect(await again.committed() == 2)
        await again.close()
    }

    @Test(
        "deletes old facts after snapshots, and loses none",
        arguments: [GroupCoordinator.Layout.folder, .topic])
    func snapshots(layout: GroupCoordinator.Layout) async throws {
        let disk = try TestServer.disk()
        let server = try await TestServer(disk, layout: layout, snapshotSizeMin: 1000)
        for offset in 0..<Int64(50) { #expect(await server.commit(offset) == nil) }
        let log = try #require(
            server.replicas.partition(of: .consumerGroups)
                ?? server.partitions.first { $0.highWatermark > .zero })
        try await eventually("the log start has moved") { log.logStartOffset > Offset(30) }
        await server.powerCut(disk)
        let again = try await TestServer(disk, layout: layout)
        #expect(await again.committed() == 49)
        await again.close()
    }

    @Test("keeps what it acknowledged wherever the machine stops, snapshots included")
    func crashPoints() async throws {
        var stops = 0
        for call in stride(from: 1, through: 120, by: 3) {
            let disk = try TestServer.disk(seed: UInt64(call))
            let server = try await TestServer(disk, snapshotSizeMin: 600)
            disk.crashAfter(calls: call)
            var acknowledged: Int64 = -1
            while acknowledged < 60, await server.commit(acknowledged + 1) == nil {
                acknowledged += 1
            }
            stops += disk.isStopped ? 1 : 0
            await server.powerCut(disk)
            let again = try await TestServer(disk)
            let found = await again.committed() ?? -1
            // The commit in flight may have become durable.
            #expect(found == acknowledged || found == acknowledged + 1, "call \(call)")
            await again.close()
        }
        #expect(stops > 20)
    }

    @Test("does not start once it was retired, and answers those that ask it")
    func retiredFirst() async throws {
        let server = try await TestServer(try TestServer.disk())
        let coordinator = PartitionCoordinator(
            GroupStorage(replicas: server.replicas, location: .folder), topics: .fake(),
            settings: .init(
                groups: GroupSettings(), transactions: TransactionSettings(),
                snapshotSizeMin: 1 << 20),
            counters: TransactionCounters(), logger: TestServer.logger)
        let answer = Task { _ = try await coordinator.inspect() }
        // As when a server stops in the moment in which it becomes a leader.
        coordinator.retire()
        coordinator.start()
        #expect(coordinator.hasEnded)
        await #expect(throws: Fault.self) { try await answer.value }
        await server.close()
    }

    @Test("stores no facts in a later term, and serves no more")
    func earlierTerm() async throws {
        let server = try await TestServer(try TestServer.disk(), layout: .topic)
        #expect(await server.commit(1) == nil)
        let partition = server.partitions[GroupsTopic.partition(of: "readers")]
        server.groups.lead(partition, inTerm: Term(partition.term.rawValue - 1))
        try await server.waitForCoordinators()
        #expect(await server.commit(2) == .coordinatorNotAvailable)
        await #expect(throws: Fault.self) { try await server.groups.describeGroup("readers") }
        server.groups.lead(partition, inTerm: nil)
        #expect(await server.commit(3) == .notCoordinator)
        server.groups.lead(partition, inTerm: partition.term)
        try await server.waitForCoordinators()
        #expect(await server.committed() == 1)
        await server.close()
    }

    @Test(
        "deletes the offsets of a topic only if it is still unknown after catching up",
        arguments: [false, true])
    func unknownTopic(isNew: Bool) async throws {
        let disk = try TestServer.disk()
        let first = try await TestServer(disk)
        #expect(await first.commit(5) == nil)
        await first.close()
        let catchUps = Collector<Bool>()
        let topics = TopicSource.fake(
            hasTopic: { isNew && !catchUps.all.isEmpty }, catchUp: { catchUps.add(true) })
        let server = try await TestServer(disk, topics: topics)
        try await eventually("the server has caught up") { !catchUps.all.isEmpty }
        if isNew {
            let coordinator = try #require(server.groups.coordinator(of: "readers"))
            await coordinator.deleteOffsets(ofUnknown: try await coordinator.inspect().topicIDs)
                .value
            #expect(await server.committed() == 5)
        } else {
            try await eventually("the offset is gone") { await server.committed() == nil }
        }
        await server.close()
    }

    @Test("hides the offset of an unknown topic only after catching up", arguments: [false, true])
    func laggingMetadata(isNew: Bool) async throws {
        let attempts = Collector<Bool>()
        let topics = TopicSource.fake(
            hasTopic: { isNew && attempts.all.count > 1 },
            catchUp: { () throws(Fault) in
                attempts.add(true)
                if attempts.all.count == 1 { throw Fault(.unreachable, "there is no controller") }
            })
        let server = try await TestServer(try TestServer.disk(), topics: topics)
        #expect(await server.commit(5) == nil)
        let request = OffsetFetch(groupID: "readers", topics: nil)
        #expect(await server.groups.currentOffsets(request).error == .coordinatorLoadInProgress)
        for _ in 0..<2 {
            let rows = await server.groups.currentOffsets(request).topics.flatMap(\.rows)
            #expect(rows.map(\.committed?.offset.rawValue) == [isNew ? 5 : nil])
        }
        // The offsets of known topics do not depend on the controller.
        if isNew { #expect(attempts.all.count == 2) }
        await server.close()
    }

    @Test("keeps the offsets of an unknown topic while the server cannot catch up")
    func noController() async throws {
        let disk = try TestServer.disk()
        let first = try await TestServer(disk)
        #expect(await first.commit(5) == nil)
        await first.close()
        let attempts = Collector<Bool>()
        let topics = TopicSource.fake(
            hasTopic: { false },
            catchUp: { () throws(Fault) in
                attempts.add(true)
                throw Fault(.notLeader, "the cluster has no controller")
            })
        let server = try await TestServer(disk, topics: topics)
        try await eventually("the server tries again") { attempts.all.count > 1 }
        #expect(await server.committed() == 5)
        await server.close()
    }
}
