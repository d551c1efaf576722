// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Disk
import Faults
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing

@testable import PartitionRuntime

@Suite("The manager of a server's replicas", .timeLimit(.minutes(10)))
struct ReplicaManagerTests {
    private let moved = Fault(.notLeader, "the replica has moved")
    private let group = TestServer.group(0)

    private func folders(on disk: any FileSystem) throws -> [String] {
        try disk.list("/data/partitions").sorted()
    }

    private func appendFault(_ partition: Partition) async -> Fault? {
        await #expect(throws: Fault.self) { try await partition.append(Samples.batch(0..<1)) }
    }

    @Test("keeps later orders behind a release until the sync round has ended, but not metrics")
    func releaseWaits() async throws {
        let disk = GatedDisk()
        // While the clock stands still, only the test causes syncs.
        let server = try TestServer(disk, clock: TestClock().clock)
        try await server.open("logs", partitionCount: 1)
        try await eventually("all is synced") {
            try await server.manager.inspect { $0.node.isSynced }
        }
        let partition = try server.partition(0)
        let folder = try #require(TestServer.spec(0).folder)
        let flushes = Collector<Bool>()
        try await disk.syncs.holding {
            let before = disk.syncs.count
            _ = try partition.append(Samples.record(0))
            try await eventually("a sync has begun") { disk.syncs.count > before }
            server.manager.perform(.release([group], because: moved))
            server.manager.perform(.remove([folder]))
            server.manager.request(.flush) { _ in flushes.add(partition.withdrawal != nil) }
            #expect(try await server.manager.request(.listLeaderships).leaderships.count == 1)
            #expect(flushes.all.isEmpty)
            #expect(try folders(on: disk) == [folder.name])
            #expect(server.manager.partition(of: group) == nil)
        }
        try await eventually("the flush is answered") { flushes.all == [true] }
        #expect(await appendFault(partition) == moved)
        await server.close()
        #expect(try folders(on: disk) == [])
    }

    @Test(
        "opens a later replica of a group, which calls to the earlier one do not reach",
        arguments: [false, true])
    func laterReplica(isHeld: Bool) async throws {
        let disk = SimulatedFileSystem()
        let first = try TestServer(disk)
        try await first.open("logs", partitionCount: 1)
        _ = try await first.partition(0).append(Samples.batch(0..<5))
        await first.close()

        let server = try TestServer(disk, isHeld: isHeld)
        let (old, new) = (TestServer.spec(0), TestServer.spec(0, assignment: 2))
        server.manager.perform(.open([old], areNew: false))
        let earlier = try server.partition(0)
        server.manager.perform(.release([group], because: moved))
        server.manager.perform(.remove([try #require(old.folder)]))
        server.manager.perform(.open([new], areNew: true))
        let later = try server.partition(0)
        server.manager.release()
        try await eventually("the later replica leads") { later.isLeading }
        _ = try await later.append(Samples.batch(7..<9))
        await #expect(throws: moved) { try await earlier.deleteRecords(before: nil) }
        await server.close()
        #expect(try folders(on: disk) == [new.folder?.name])

        disk.crash()
        let again = try TestServer(disk)
        again.manager.perform(.open([new], areNew: false))
        try await again.partition(0).waitForLeadership()
        #expect(try await Samples.numbers(again.partition(0)) == [7, 8])
        await again.close()
    }

    @Test("does not replace the lost folder of a replica that has voted")
    func lostFolder() async throws {
        let disk = SimulatedFileSystem()
        let first = try TestServer(disk)
        try await first.open("logs", partitionCount: 1)
        await first.close()
        try first.manager.disk.directory.remove(#require(TestServer.spec(0).folder))
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        #expect(try server.partition(0).glance.state == .failed)
        #expect(try folders(on: disk) == [])
        await server.close()
    }

    @Test("applies settings to a log that is opened later")
    func configuresLater() async throws {
        let disk = SimulatedFileSystem()
        let server = try TestServer(disk)
        disk.faults.pathPart = "-0/"
        disk.faults.open = .always
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        #expect(partition.glance.state == .failed)
        var settings = TopicSettings()
        settings.timestampType = .logAppendTime
        settings.messageBytesMax = 4096
        server.manager.perform(.configure([group], settings))
        #expect(partition.batchSizeMax == 4096)
        disk.faults = FaultPlan()
        try await eventually("the log is open") { partition.isLeading }
        #expect(try await partition.append(Samples.batch(0..<1)).recordTime != nil)
        await server.close()
    }

    @Test("reports a leader after its term is set, and before callers see it lead")
    func reportOrder() async throws {
        let partitions = Collector<Partition>()
        let seen = Collector<Bool>()
        let terms = Collector<Term?>()
        var hooks = ReplicaHooks()
        hooks.report = { reports in
            for case .leader(let group, .some, let term) in reports {
                guard let partition = partitions.all.first, partition.group == group else {
                    continue
                }
                seen.add(partition.term == term && !partition.isLeading)
            }
        }
        hooks.leadership = { _, term in terms.add(term) }
        let server = try TestServer(SimulatedFileSystem(), isHeld: true, hooks: hooks)
        let spec = TestServer.spec(0, id: GroupsTopic.id)
        server.manager.perform(.open([spec, TestServer.spec(0)], areNew: true))
        let partition = try #require(server.manager.partition(of: spec.group))
        partitions.add(partition)
        server.manager.release()
        try await partition.waitForLeadership()
        try await server.partition(0).waitForLeadership()
        await server.close()
        #expect(seen.all == [true])
        // Only the partition of consumer groups is announced.
        #expect(terms.all == [partition.term, nil])
    }

    @Test("reports the disk's room at the start and after changes, and the loss of the directory")
    func diskReports() async throws {
        let disk = SimulatedFileSystem()
        let seen = Collector<String>()
        let losses = Collector<Void>()
        var hooks = ReplicaHooks()
        hooks.isInPlace = { losses.all.isEmpty }
        hooks.report = { reports in
            for report in reports {
                switch report {
                case .diskIsFull(let isFull): seen.add(isFull ? "full" : "room")
                case .capacity: seen.add("capacity")
                case .failed(let fault): seen.add("\(fault.code == .storageFailed ? "lost" : "?")")
                default: break
                }
            }
        }
        let server = try TestServer(disk, hooks: hooks)
        try await eventually("the start is reported") { seen.all == ["room", "capacity"] }
        try await server.open("logs", partitionCount: 1)
        disk.faults.capacity = disk.usedSpace + 100_000
        try await eventually("the disk is full") { seen.all.contains("full") }
        losses.add(())
        try await eventually("the directory is lost") { seen.all.contains("lost") }
        #expect(try await appendFault(server.partition(0))?.code == .storageFailed)
        await server.close()
        #expect(seen.all.filter { $0 != "capacity" } == ["room", "full", "lost"])
    }

    @Test("opens an internal log whose records can be replayed before the replicas run")
    func internalLog() async throws {
        let disk = SimulatedFileSystem()
        let spec = ReplicaSpec.metadata(
            of: NodeIdentity(store: StoreID(rawValue: 7)), segmentSize: 1 << 20, hasPeers: false)
        let first = try TestServer(disk)
        _ = try await first.manager.openInternal(spec, batchSizeMax: 1 << 20)
            .append(Samples.batch(0..<4))
        await first.close()

        let server = try TestServer(disk, isHeld: true)
        let partition = try server.manager.openInternal(spec, batchSizeMax: 1 << 20)
        var offsets: [Offset] = []
        #expect(try partition.replay(from: Offset(2)) { offsets.append($0.offset) } == Offset(4))
        #expect(offsets == [2, 3])
        // A start that fails now leaves the files as they are.
        let calls = disk.mutatingCalls
        server.manager.abandon()
        #expect(disk.mutatingCalls == calls)
        #expect(await appendFault(partition)?.code == .shuttingDown)
    }

    @Test("makes queued records durable when it closes, and refuses all calls afterwards")
    func closes() async throws {
        let disk = SimulatedFileSystem()
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1, settings: ["durability": "os"])
        let pending = try (0..<100).map { try server.partition(0).append(Samples.record($0)) }
        await server.close()
        await server.close()
        #expect(try await pending.last?.offset == Offset(99))
        await #expect(throws: Fault.self) { try await server.manager.request(.flush) }
        server.manager.perform(.open([TestServer.spec(1)], areNew: true))
        #expect(try await appendFault(server.partition(1))?.code == .shuttingDown)
        #expect(try folders(on: disk).count == 1)
        disk.crash()
        let again = try TestServer(disk)
        try await again.open("logs", partitionCount: 1)
        #expect(try await Samples.numbers(again.partition(0)) == Array(0..<100))
        await again.close()
    }

    @Test("acknowledges nothing once it is retired")
    func retires() async throws {
        let disk = GatedDisk()
        let server = try TestServer(disk)
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        let pending = try await disk.syncs.holding {
            let pending = try partition.append(Samples.record(0))
            try await eventually("the record is written") { partition.queuedBytes == 0 }
            server.manager.retire(because: moved)
            return pending
        }
        await #expect(throws: Fault.self) { try await pending.offset }
        #expect(await appendFault(partition) == moved)
        await server.close()
    }

    @Test("saves the times at which records arrived every ten minutes, and when it closes")
    func arrivals() async throws {
        let disk = SimulatedFileSystem()
        let time = TestClock()
        let server = try TestServer(disk, clock: time.clock)
        try await server.open("logs", partitionCount: 1)
        _ = try await server.partition(0).append(Samples.batch(0..<1))
        #expect(disk.contents("/data/arrivals") == nil)
        time.advance(milliseconds: 600_000)
        try await eventually("the times are saved") { disk.contents("/data/arrivals") != nil }
        _ = try await server.partition(0).append(Samples.batch(1..<2))
        await server.close()
        time.advance(milliseconds: 5000)
        let again = try TestServer(disk, clock: time.clock)
        try await again.open("logs", partitionCount: 1)
        #expect(try await again.partition(0).age(of: Offset(0)) == 605_000)
        #expect(try await again.partition(0).age(of: Offset(1)) == 5000)
        await again.close()
    }
}
