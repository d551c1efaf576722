// SPDX-License-Identifier: Apache-2.0

import Faults
import GroupCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime
@testable import PartitionRuntime

@Suite("The leader of a partition", .timeLimit(.minutes(10)))
struct LeadershipTests {
    @Test("tells no end of the partition once it is cut off from the others")
    func end() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.append(batch: 0..<5, to: "logs")
            let partition = try await cluster.atLeader(of: "logs") {
                (partition: Partition) async throws in
                #expect(try await partition.find(.latest).offset == Offset(5))
                return partition
            }
            // Unless the machine is busy, it does not know yet that others may lead.
            cluster.cutOff(try cluster.server(of: partition))
            let fault = await #expect(throws: Fault.self) { try await partition.find(.latest) }
            #expect(fault?.code == .notLeader)
        }
    }

    @Test("refuses no sequence number once it is cut off, since another leader may have the gap")
    func sequence() async throws {
        func batch(sequence: Int32) -> BatchBuffer {
            var builder = BatchBuilder()
            builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: 1))
            let batch = builder.finish()
            BatchHeader.number(batch.mutableBytes, producerID: 7, epoch: 0, baseSequence: sequence)
            return batch
        }
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            let partition = try await cluster.atLeader(of: "logs") {
                (partition: Partition) async throws in
                _ = try await partition.append(batch(sequence: 0))
                return partition
            }
            cluster.cutOff(try cluster.server(of: partition))
            let fault = await #expect(throws: Fault.self) {
                try await partition.append(batch(sequence: 5))
            }
            #expect(fault?.code == .notLeader)
        }
    }

    @Test("deletes no records while it is cut off from the others")
    func deletion() async throws {
        try await withCluster(2) { cluster in
            _ = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: ["replicas": "2"])
            let leader = try await cluster.append(batch: 0..<5, to: "logs").leader
            let partition = try cluster.broker(leader).partition("logs", 0)
            cluster.cutOff(leader)
            let fault = await #expect(throws: Fault.self) {
                try await partition.deleteRecords(before: Offset(3))
            }
            #expect(fault?.code == .notLeader)
            #expect(partition.logStartOffset == .zero)
        }
    }

    @Test("is another server as soon as its disk is full")
    func fullDisk() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            let leader = try await cluster.append(batch: 0..<5, to: "logs").leader
            cluster.disks[Int(leader) - 1].faults.capacity = 0
            try await eventually("another server takes records") {
                let other = try await cluster.leader(of: "logs")
                guard other != leader else { return false }
                let partition = try cluster.broker(other).partition("logs", 0)
                return try await partition.append(BrokerFixture.batch(5..<10)).baseOffset >= 5
            }
        }
    }

    @Test("sends clients to another server when its disk fails")
    func failedDisk() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            let leader = try await cluster.append(batch: 0..<5, to: "logs").leader
            let partition = try cluster.broker(leader).partition("logs", 0)
            cluster.disks[Int(leader) - 1].faults.sync = .always
            // The others may have committed a record before the leader's own sync fails.
            try await eventually("the leader refuses records") {
                do throws(Fault) {
                    _ = try await partition.append(BrokerFixture.batch(5..<10))
                    return false
                } catch {
                    #expect(error.code == .notLeader)
                    return true
                }
            }
            #expect(try await cluster.append(batch: 5..<10, to: "logs").leader != leader)
        }
    }

    @Test("tells no offsets of its groups once it is cut off from the others")
    func offsets() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            let broker = try await cluster.coordinator(of: "readers")
            let request = OffsetFetch(groupID: "readers", topics: [])
            cluster.cutOff(broker.serverNumber)
            #expect(await broker.groups.offsetFetch(request).error == .notCoordinator)
        }
    }

    @Test("is confirmed for all callers by one exchange")
    func batches() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            let broker = try cluster.broker(try await cluster.leader(of: "logs"))
            let partition = try broker.partition("logs", 0)
            let outcomes = BlockingQueue<Result<Void, Fault>>()
            // The log thread is busy while the callers come.
            let gate = await broker.holdLogThread()
            for _ in 0..<10 { partition.confirmLeadership { outcomes.push($0) } }
            #expect(partition.published.withLock { $0.unconfirmed.count } == 10)
            gate.close()
            for _ in 0..<10 {
                #expect(throws: Never.self) { try outcomes.takeOne()?.get() }
            }
            let readCount = try await broker.inspect(partition.group) {
                $0.partitionReplica?.confirmations.begin(for: []).rawValue
            }
            #expect(readCount == 2)
        }
    }

    @Test("is not asked for if it has the only replica")
    func alone() async throws {
        try await withCluster(1) { cluster in
            let broker = try cluster.broker(1)
            _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
            let partition = try broker.partition("logs", 0)
            try await eventually("the partition is led") { partition.isLeading }
            let gate = await broker.holdLogThread()
            let outcomes = Mutex(0)
            partition.confirmLeadership { _ in outcomes.withLock { $0 += 1 } }
            #expect(outcomes.withLock { $0 } == 1)
            gate.close()
        }
    }

    @Test("knows the followers that keep up, and they know it of themselves")
    func followers() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.waitForVotes()
            let first = try await cluster.leader(of: "logs")
            let partition = try cluster.broker(first).partition("logs", 0)
            let others = [1, 2, 3].filter { $0 != first }
            try await eventually("both followers keep up") {
                partition.followersInSync.sorted() == others
            }
            #expect(!partition.isFollowingClosely)
            let lost = try cluster.broker(others[0]).partition("logs", 0)
            try await eventually("it follows") { lost.isFollowingClosely }
            cluster.cutOff(others[0])
            try await eventually("its loss is noticed") {
                partition.followersInSync == [others[1]] && !lost.isFollowingClosely
            }
        }
    }
}
