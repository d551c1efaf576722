// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import CommitLog
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime
@testable import Coordinators

@Suite("A compacted metadata log", .timeLimit(.minutes(10)))
struct CompactionTests {
    private static let growthMin = 16 << 10
    private static let settings: @Sendable (inout BrokerSettings) -> Void = {
        $0.metadataSnapshotBytes = growthMin
    }
    /// Far more than a log needs whose state is as small as in these tests.
    private static let sizeMax = 400_000

    /// Makes a change of about 1 KiB.
    private func change(_ broker: Broker, _ number: Int) async throws {
        let value = "\(number) " + String(repeating: "x", count: 1000)
        try await broker.change(.topic(.setDefaults([TopicOverride(name: "test", value: value)])))
    }

    /// The number of the last change that a broker has carried out; 0 for none.
    private func lastChange(_ broker: Broker) async throws -> Int {
        let value = try await state(of: broker).topicDefaults.first?.value
        return value?.split(separator: " ").first.flatMap { Int($0) } ?? 0
    }

    private func state(of broker: Broker) async throws -> ClusterState {
        try await broker.inspectControl { $0.view.state }
    }

    private func size(of disk: SimulatedFileSystem) throws -> UInt64 {
        try disk.list("/data/meta").reduce(0) { size, name in
            try size + disk.open("/data/meta/" + name, .read).size()
        }
    }

    /// Waits until all servers have one state without deletions, in a small log that does not begin
    /// with the first event.
    private func waitForCompaction(_ cluster: BrokerCluster) async throws {
        try await eventually("all logs are small and lead to the same state") {
            let brokers = cluster.running
            let first = try await state(of: brokers[0])
            for broker in brokers {
                let disk = cluster.disks[Int(broker.serverNumber) - 1]
                guard try await state(of: broker) == first, first.deletions.isEmpty,
                    broker.metadata.logStartOffset > .zero,
                    try size(of: disk) < Self.sizeMax
                else { return false }
            }
            return true
        }
    }

    private func hasSnapshot(_ broker: Broker) throws -> Bool {
        var replay = ClusterReplay(growthMin: Self.growthMin)
        let (log, ignore) = (try broker.metadata.snapshot(), { (_: Offset) in })
        _ = try log.replay(from: .zero, of: "metadata", damagedIndex: ignore) {
            record throws(Fault) in
            _ = try replay.apply(
                key: record.key ?? [], value: record.value ?? [], at: record.offset.rawValue)
        }
        return replay.snapshot != nil
    }

    @Test("gives its state to a server that was away, which removes what was deleted meanwhile")
    func absence() async throws {
        try await withCluster(3, changing: Self.settings) { cluster in
            try await cluster.waitForVotes()
            let broker = try cluster.broker(1)
            _ = try await broker.createTopic("kept", partitionCount: 1, settings: [:])
            let gone = try await broker.createTopic("gone", partitionCount: 1, settings: [:])
            try await cluster.waitForReplicas(of: "gone", 3)
            func hasFiles(_ disk: SimulatedFileSystem, of topic: TopicDescription) throws -> Bool {
                try disk.list("/data/partitions").contains { $0.hasPrefix(topic.topicID.text) }
            }
            #expect(try cluster.disks.allSatisfy { try hasFiles($0, of: gone) })
            let last = try cluster.broker(3).metadata.highWatermark
            try await cluster.crash(3)
            try await broker.deleteTopic("gone")
            // The third server may know a creation that it does not know to be committed.
            let unseen = try await broker.createTopic("unseen", partitionCount: 1, settings: [:])
            try await broker.deleteTopic("unseen")
            try cluster.disks[2].createDirectory("/data/partitions/\(unseen.topicID.text)-0")
            // Another topic has the name now.
            let later = try await broker.createTopic("gone", partitionCount: 1, settings: [:])
            for number in 1...100 { try await change(broker, number) }
            try await eventually("the log no longer has what the third server lacks") {
                let start = broker.metadata.logStartOffset
                return start.rawValue > last.rawValue + 40
            }
            try await eventually("the deletion waits for the third server alone") {
                try await state(of: broker).deletions.map(\.unconfirmed) == [[3], [3]]
            }

            try await cluster.start(3)
            try await waitForCompaction(cluster)
            let third = try cluster.broker(3)
            #expect(Set(third.topics.map(\.name)) == ["__cordwood_groups", "kept", "gone"])
            #expect(try third.topic("gone").topicID == later.topicID)
            for topic in [gone, unseen] {
                #expect(try !cluster.disks.contains { try hasFiles($0, of: topic) })
            }
            for number in 1...UInt32(3) {
                try await cluster.crash(number)
                try await cluster.start(number)
                try await waitForCompaction(cluster)
            }
        }
    }

    @Test("is that of a server without a cluster, too, and of the cluster that it founds")
    func upgrade() async throws {
        let disk = try GroupFixture.disk(seed: 5)
        // This log was never compacted, like those of earlier releases.
        let old = try BrokerFixture.open(disk) { $0.metadataSnapshotBytes = 1 << 30 }
        _ = try await old.createTopic("kept", partitionCount: 2, settings: [:])
        _ = try await old.createTopic("gone", partitionCount: 1, settings: [:])
        try await old.deleteTopic("gone")
        for number in 1...600 { try await change(old, number) }
        #expect(try await state(of: old).deletions.count == 1, "earlier releases read this log")
        await old.close()
        #expect(try size(of: disk) > Self.sizeMax)

        let new = try BrokerFixture.open(disk, Self.settings)
        try await eventually("the log is small") { try size(of: disk) < Self.sizeMax }
        #expect(try await state(of: new).deletions.isEmpty)
        await new.close()
        let cluster = try await BrokerCluster(1, more: 1, on: disk, Self.settings)
        #expect(try await state(of: cluster.broker(1)).featureLevel == ClusterState.knownLevel)
        try await cluster.start(2)
        try await eventually("the second server has the state of the first") {
            let first = try await state(of: cluster.broker(1))
            return try await state(of: cluster.broker(2)) == first
                && first.topic("kept")?.partitionCount == 2
        }
        await cluster.close()
    }

    @Test("begins with its first event until every server knows snapshots")
    func rollingUpgrade() async throws {
        try await withCluster(
            3, featureLevel: ClusterState.movingLevel, changing: Self.settings
        ) { cluster in
            try await cluster.waitForVotes()
            for number in 1...50 { try await change(cluster.broker(1), number) }
            cluster.setFeatureLevel(ClusterState.knownLevel)
            for number in 1...UInt32(3) {
                try await cluster.waitForUpkeep()
                for broker in cluster.running { #expect(try !hasSnapshot(broker)) }
                try await cluster.crash(number)
                try await cluster.start(number)
            }
            try await waitForCompaction(cluster)
            #expect(try cluster.running.allSatisfy(hasSnapshot))
        }
    }

    @Test(
        "has every acknowledged change after a power cut at any point",
        arguments: 1...4 as ClosedRange<UInt64>)
    func powerCuts(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        let disk = try GroupFixture.disk(seed: seed)
        var (acknowledged, asked, compacted) = (0, 0, 0)
        // Snapshots are written once a second, so a second passes after each change.
        let lead = Atomic<Int64>(0)
        var clock = BrokerClock.system
        clock.monotonic = { BrokerClock.system.monotonic() + lead.load(ordering: .relaxed) }
        for _ in 0..<40 {
            let broker = try BrokerFixture.open(disk, clock: clock) {
                $0.metadataSnapshotBytes = 4096
            }
            let last = try await lastChange(broker)
            #expect((acknowledged...asked).contains(last))
            acknowledged = last
            if broker.metadata.logStartOffset > .zero { compacted += 1 }
            disk.crashAfter(calls: Int.random(in: 1...200, using: &random))
            do {
                while !disk.isStopped {
                    asked += 1
                    try await change(broker, asked)
                    acknowledged = asked
                    lead.add(1000, ordering: .relaxed)
                }
            } catch {
                #expect(disk.isStopped, "\(error)")
            }
            await GroupFixture.powerCut(broker, disk)
        }
        #expect(acknowledged > 100 && compacted > 10)
    }
}

@Suite("Committed offsets of unknown topics", .timeLimit(.minutes(10)))
struct OffsetsOfUnknownTopicsTests {
    @Test("are deleted by the next coordinator if nobody knows the topic")
    func deleted() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            let kept = try await cluster.broker(1).createTopic(
                "kept", partitionCount: 1, settings: [:])
            var gone = kept
            (gone.name, gone.topicID) = ("gone", TopicID(high: 1, low: 1))
            for topic in [kept, gone] {
                try await cluster.ask("an offset of \(topic.name) is stored", of: "readers") {
                    await GroupFixture.commit($0, "readers", topic, [0: 5]) == [nil]
                }
            }
            try await cluster.crash(try await cluster.coordinator(of: "readers").serverNumber)
            try await cluster.ask("the next coordinator deletes the offset", of: "readers") {
                await GroupFixture.committed($0, "readers", "gone", 1) == [-1]
            }
            try await cluster.ask("the other offset is there", of: "readers") {
                await GroupFixture.committed($0, "readers", "kept", 1) == [5]
            }
        }
    }

    /// A group whose coordinator is not on the controller's server.
    private func groupBesideController(
        in cluster: BrokerCluster
    ) async throws -> (group: String, coordinator: Broker) {
        var found: (String, Broker)?
        try await eventually("a server coordinates a group and is not the controller") {
            for broker in cluster.running where !broker.metadata.isLeading {
                let group = (0..<24).map { "group-\($0)" }
                    .first { broker.groups.coordinator(of: $0) != nil }
                if let group { found = (group, broker) }
            }
            return found != nil
        }
        return try #require(found)
    }

    @Test("are kept if this server has merely not heard of the topic")
    func new() async throws {
        // So that the controller does not coordinate all groups for long.
        let settings: @Sendable (inout BrokerSettings) -> Void = {
            $0.leaderPauseMilliseconds = 100
        }
        try await withCluster(3, changing: settings) { cluster in
            try await cluster.waitForVotes()
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            let (group, coordinator) = try await groupBesideController(in: cluster)
            let controller = try #require(
                cluster.running.first { $0.metadata.isLeading })
            let groups = try #require(coordinator.groups.coordinator(of: group))
            // The news of the topic waits meanwhile.
            let hold = await coordinator.holdControlThread()
            defer { hold.close() }
            // It waits until all servers have heard of the topic.
            let creation = Task {
                try await controller.createTopic("new", partitionCount: 1, settings: [:])
            }
            try await eventually("the controller has the topic") {
                controller.hasPartition("new", 0)
            }
            let topic = try controller.topic("new")
            #expect(await GroupFixture.commit(coordinator, group, topic, [0: 5]) == [nil])
            let id = topic.topicID.number
            #expect(!coordinator.hasPartition("new", 0))
            let deletion = groups.deleteOffsets(ofUnknown: [id])
            hold.close()
            await deletion.value
            _ = try await creation.value
            #expect(coordinator.hasPartition("new", 0))
            #expect(await GroupFixture.committed(coordinator, group, "new", 1) == [5])
        }
    }
}
