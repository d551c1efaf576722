// SPDX-License-Identifier: Apache-2.0

import BrokerSupport
import ClusterCore
import CommitLog
import Completions
import Faults
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime
@testable import ControlCore
@testable import PartitionRuntime

@Suite("Brokers of a cluster", .timeLimit(.minutes(10)))
struct BrokerClusterTests {
    /// Waits until a partition on a server shows all records up to an offset.
    private func wait(_ broker: Broker, _ topic: String, until offset: Int64) async throws {
        try await eventually("server \(broker.serverNumber) shows offset \(offset) of \(topic)") {
            try broker.partition(topic, 0).highWatermark == Offset(offset)
        }
    }

    @Test("know each other as soon as the last one has joined")
    func joined() async throws {
        try await withCluster(3) { cluster in
            for number in 1...UInt32(3) {
                let servers = try cluster.broker(number).servers
                #expect(servers.map(\.number) == [1, 2, 3])
            }
        }
    }

    @Test("do not say that a topic is missing before they have heard from their cluster")
    func news() async throws {
        func code(at broker: Broker) -> ErrorCode? {
            #expect(throws: Fault.self) { try broker.partition("missing", 0) }?.code
        }
        let new = try HalfCluster.openSecond(on: SimulatedFileSystem(), BrokerSettings())
        #expect(!new.knowsCluster && code(at: new) == .unreachable)
        await new.close()
        try await withCluster(2) { cluster in
            let joined = try cluster.broker(2)
            #expect(joined.knowsCluster && code(at: joined) == .topicNotFound)
        }
    }

    @Test("notice when they no longer reach a majority")
    func cutOff() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            let broker = try cluster.broker(1)
            try await eventually("server 1 knows who votes") {
                broker.view.read { $0.controllers.count } == 3
            }
            #expect(broker.reachesCluster)
            try await cluster.crash(3)
            #expect(broker.reachesCluster)
            try await cluster.crash(2)
            #expect(!broker.reachesCluster)
            try await cluster.start(2)
            #expect(broker.reachesCluster)
        }
    }

    @Test("give a topic three replicas and one leader, which all of them know")
    func replicates() async throws {
        try await withCluster(3) { cluster in
            // A server that is not the controller can be asked as well.
            let topic = try await cluster.broker(2).createTopic(
                "logs", partitionCount: 3, settings: [:])
            for partition in 0..<3 {
                let leader = try await cluster.leader(of: "logs", partition)
                for number in 1...UInt32(3) {
                    let broker = try cluster.broker(number)
                    try await eventually("server \(number) knows the leader and its followers") {
                        let leadership = broker.leadership(of: topic.topicID, partition: partition)
                        return leadership?.leader == leader
                            && leadership?.inSync.sorted() == [1, 2, 3]
                            && leadership?.replicas.sorted() == [1, 2, 3]
                    }
                }
            }
            #expect(try await cluster.append(batch: 0..<20, to: "logs").offset == .zero)
            for number in 1...UInt32(3) {
                let broker = try cluster.broker(number)
                try await wait(broker, "logs", until: 20)
                #expect(
                    try await BrokerFixture.numbers(broker.partition("logs", 0)) == Array(0..<20))
            }
            let fault = try await cluster.faultOfFollower(of: "logs") {
                _ = try await $0.append(BrokerFixture.batch(0..<1))
            }
            #expect(fault.code == .notLeader)
        }
    }

    @Test("go on when the leader of everything crashes, and take it back")
    func leaderCrashes() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            let first = try await cluster.append(batch: 0..<5, to: "logs").leader
            try await cluster.waitForVotes()
            try await cluster.crash(first)
            let (second, offset) = try await cluster.append(batch: 5..<8, to: "logs")
            #expect(offset == Offset(5))
            // Topics are created without the lost server, too.
            _ = try await cluster.broker(second).createTopic(
                "more", partitionCount: 1, settings: [:])
            try await cluster.start(first)
            try await wait(cluster.broker(first), "logs", until: 8)
            #expect(
                try await BrokerFixture.numbers(cluster.broker(first).partition("logs", 0))
                    == Array(0..<8))
        }
    }

    @Test("take no more entries of a leader once they finish, so that they come to an end")
    func finishing() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.append(0..<1, to: "logs")
            let first = try await cluster.leader(of: "logs")
            let follower = try #require(cluster.running.first { $0.serverNumber != first })
            let partition = try follower.partition("logs", 0)
            try await eventually("the follower has the record") { partition.highWatermark >= 1 }
            // The stop, the leader's entry and the inspection are carried out in one turn.
            let hold = await follower.holdLogThread()
            defer { hold.close() }
            partition.shard.submit(.order(.stop))
            // The third server makes the majority.
            var end = Offset.zero
            try await eventually("the others take a record") {
                // On a busy machine the follower may have been elected before it was held.
                for broker in cluster.running where broker !== follower {
                    let log = try broker.partition("logs", 0)
                    guard log.isLeading else { continue }
                    end = try await log.append(BrokerFixture.batch(1..<2)).baseOffset
                    return true
                }
                return false
            }
            let next: Offset? = await withCheckedContinuation { continuation in
                partition.shard.submit(
                    .inspect { host in
                        let replica = host.node.replica(of: partition.group)
                        continuation.resume(returning: replica?.log.nextOffset)
                    })
                hold.close()
            }
            #expect(try #require(next) <= end)
        }
    }

    @Test("follow the cluster's changes again once a lack of disk space is over")
    func shortage() async throws {
        try await withCluster(3) { cluster in
            let follower = try #require(
                cluster.running.first { !$0.metadata.isLeading })
            let disk = cluster.disks[Int(follower.serverNumber) - 1]
            let other = try #require(cluster.running.first { $0 !== follower })
            var faults = FaultPlan()
            (faults.sync, faults.syncLacksRoom, faults.pathPart) = (.always, true, "/meta")
            disk.faults = faults
            _ = try await other.createTopic("first", partitionCount: 1, settings: [:])
            try await eventually("the follower's log of changes has failed") {
                follower.metadata.withdrawal != nil
            }
            disk.faults = FaultPlan()
            try await eventually("the follower's log of changes is open again") {
                follower.metadata.withdrawal == nil
            }
            _ = try await other.createTopic("second", partitionCount: 1, settings: [:])
            try await eventually("the follower knows both topics") {
                Set(follower.topics.map(\.name)).isSuperset(of: ["first", "second"])
            }
        }
    }

    @Test("take records for old topics from the start that founds the cluster")
    func oldTopics() async throws {
        let disk = try GroupFixture.disk(seed: 5)
        let alone = try await GroupFixture.open(disk)
        _ = try await alone.createTopic("logs", partitionCount: 1, settings: [:])
        _ = try await alone.partition("logs", 0).append(BrokerFixture.batch(0..<3))
        await alone.close()
        let cluster = try await BrokerCluster(1, on: disk)
        let partition = try cluster.broker(try await cluster.leader(of: "logs"))
            .partition("logs", 0)
        _ = try await partition.append(BrokerFixture.batch(3..<5))
        #expect(try await BrokerFixture.numbers(partition) == Array(0..<5))
        await cluster.close()
    }

    @Test("know a new topic as soon as it is created, whichever of them is asked")
    func knowTopics() async throws {
        try await withCluster(3) { cluster in
            for number in 0..<30 {
                let name = "topic-\(number)"
                _ = try await cluster.broker(UInt32(number % 3) + 1).createTopic(
                    name, partitionCount: 1, settings: [:])
                for broker in cluster.running {
                    #expect(throws: Never.self) { try broker.topic(name) }
                }
            }
        }
    }

    @Test("do not hold up other work while a new topic waits for a controller")
    func changesWait() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            try await cluster.crash(2)
            try await cluster.crash(3)
            let broker = try cluster.broker(1)
            try await eventually("the controller is lost") {
                try await broker.inspectControl { !$0.proposals.hasController }
            }
            let (begun, begin) = AsyncStream<Void>.makeStream()
            let creation = Task { () -> AppliedTopic in
                try await broker.control.request { node, completion throws(Fault) in
                    defer { begin.finish() }
                    try node.topics.create(
                        "late", partitionCount: 1, settings: [], then: completion)
                }
            }
            for await _ in begun {}
            try await broker.inspectControl { _ in }
            creation.cancel()
            let fault = await #expect(throws: Fault.self) { try await creation.value }
            #expect(fault?.code == .cancelled)
        }
    }

    /// Runs a test with a change under way that its controller does not answer.
    private func withHangingController(
        _ body: (BrokerCluster, _ asker: Broker, _ controller: UInt32, Task<Int64, any Error>)
            async throws -> Void
    ) async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            let controller = try #require(
                cluster.running.first { $0.metadata.isLeading }
            ).serverNumber
            let broker = try #require(cluster.running.first { $0.serverNumber != controller })
            cluster.hang(controller)
            let change = Task { try await broker.allocateProducerID() }
            try await eventually("the controller is asked") {
                cluster.lostChangeCount(of: controller) > 0
            }
            try await body(cluster, broker, controller, change)
        }
    }

    @Test("do other work while a controller does not answer")
    func changeUnderWay() async throws {
        try await withHangingController { _, broker, _, change in
            try await broker.inspectControl { _ in }
            // Only a change that is still under way can be cancelled.
            change.cancel()
            let fault = await #expect(throws: Fault.self) { try await change.value }
            #expect(fault?.code == .cancelled)
        }
    }

    @Test("ask the next controller for a change that the last one does not answer")
    func nextController() async throws {
        try await withHangingController { cluster, _, controller, change in
            let hasAnswer = Atomic(false)
            Task {
                _ = try await change.value
                hasAnswer.store(true, ordering: .releasing)
            }
            cluster.cutOff(controller)
            try await eventually("the next one answers") { hasAnswer.load(ordering: .acquiring) }
        }
    }

    @Test("do not show deleted records again, whoever leads")
    func deletedRecords() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.append(0..<8, to: "logs")
            let start = try await cluster.atLeader(of: "logs") {
                try await $0.deleteRecords(before: Offset(5))
            }
            #expect(start == Offset(5))
            let fault = try await cluster.faultOfFollower(of: "logs") {
                _ = try await $0.deleteRecords(before: Offset(5))
            }
            #expect(fault.code == .notLeader)
            try await cluster.waitForVotes()
            let first = try await cluster.leader(of: "logs")
            try await cluster.crash(first)
            let second = try await cluster.leader(of: "logs")
            let next = try cluster.broker(second).partition("logs", 0)
            #expect(await next.describe().logStartOffset == Offset(5))
            #expect(try await BrokerFixture.numbers(next, from: 5) == [5, 6, 7])
            let end = try await cluster.atLeader(of: "logs") {
                try await $0.deleteRecords(before: nil)
            }
            #expect(end == Offset(8))
            // The former leader learns what was deleted while it was away.
            try await cluster.start(first)
            try await wait(cluster.broker(first), "logs", until: 8)
            try await eventually("the former leader shows no deleted records") {
                try await cluster.broker(first).partition("logs", 0).describe().logStartOffset
                    == Offset(8)
            }
        }
    }

    @Test("never give out a producer id twice")
    func producerIDs() async throws {
        try await withCluster(3) { cluster in
            var given: Set<Int64> = []
            for number in 0..<2400 {
                let broker = try cluster.broker(UInt32(number % 3) + 1)
                #expect(given.insert(try await broker.allocateProducerID()).inserted)
            }
        }
    }
}
