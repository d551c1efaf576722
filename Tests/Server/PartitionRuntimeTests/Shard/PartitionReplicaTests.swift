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
import Testing

@testable import PartitionRuntime

/// The calls that the log thread makes for a partition, one by one.
@Suite("A partition's log")
struct PartitionReplicaTests {
    private let disk = SimulatedFileSystem()

    private func withLog(
        _ durability: TopicSettings.Durability = .fsync,
        _ body: (PartitionLoop, Partition) throws -> Void
    ) throws {
        try TestServer.withShard(on: disk) { shard in
            var settings = TopicSettings()
            settings.durability = durability
            let spec = TestServer.spec(0, settings: settings)
            let partition = Partition(
                topic: "logs", group: spec.group, shard: shard, batchSizeMax: 1 << 20)
            let journal = try HardStateJournal(directory: "/data", on: disk)
            let log = PartitionLoop(
                node: ReplicaNode(
                    ReplicaNode.Settings(node: 1, cluster: 0, incarnation: 1), journal: journal,
                    now: shard.disk.clock.time),
                owner: try LogThread.Handover.open(partition, by: spec, record: nil).get().log)
            try body(log, partition)
        }
    }

    /// A batch of an idempotent producer.
    private func batch(sequence: Int32, epoch: Int16 = 0) -> BatchBuffer {
        let buffer = Samples.batch(0..<2)
        BatchHeader.number(
            buffer.mutableBytes, producerID: 7, epoch: epoch, baseSequence: sequence)
        return buffer
    }

    /// The outcomes that producers get, in the order of their completion.
    private final class Answers: Sendable {
        private let list = Mutex<[(String, Result<Appended, Fault>)]>([])

        func completion(_ name: String) -> @Sendable (Result<Appended, Fault>) -> Void {
            { result in self.list.withLock { $0.append((name, result)) } }
        }

        var names: [String] { list.withLock { $0.map(\.0) } }

        func fault(_ name: String) -> Fault? {
            if case .failure(let fault) = self[name] { fault } else { nil }
        }

        subscript(name: String) -> Result<Appended, Fault>? {
            list.withLock { $0.first { $0.0 == name }?.1 }
        }
    }

    @Test("answers a duplicate once the first one is durable, not before, with its offset")
    func duplicateWaits() throws {
        try withLog { (log, partition) throws in
            let answers = Answers()
            partition.append(Samples.batch(0..<3), completion: answers.completion("plain"))
            partition.append(batch(sequence: 0), completion: answers.completion("first"))
            log.append()
            // These batches arrive while the sync of the first ones runs.
            partition.append(batch(sequence: 0), completion: answers.completion("again"))
            partition.append(batch(sequence: 2), completion: answers.completion("next"))
            log.append()
            #expect(answers.names.isEmpty)
            log.sync()
            #expect(answers.names == ["plain", "first", "again"])
            #expect(try answers["first"]?.get().baseOffset == 3)
            #expect(try answers["first"]?.get().isDuplicate == false)
            #expect(try answers["again"]?.get().baseOffset == 3)
            #expect(try answers["again"]?.get().isDuplicate == true)
            log.sync()
            #expect(try answers["next"]?.get().baseOffset == 5)
            // A duplicate of a durable batch is answered at once.
            partition.append(batch(sequence: 0), completion: answers.completion("late"))
            log.append()
            #expect(try answers["late"]?.get().baseOffset == 3)
            #expect(log.owner.log.nextOffset == 7)
        }
    }

    @Test("does not acknowledge a duplicate if the sync of the first one fails")
    func duplicateFails() throws {
        try withLog { (log, partition) throws in
            let answers = Answers()
            partition.append(batch(sequence: 0), completion: answers.completion("first"))
            partition.append(batch(sequence: 0), completion: answers.completion("again"))
            log.append()
            disk.faults.sync = .onCall(1)
            log.sync()
            #expect(answers.names == ["first", "again"])
            #expect(answers.fault("first") != nil)
            #expect(answers.fault("again") != nil)
        }
    }

    @Test("tells each batch of one write what became of it")
    func refusals() throws {
        try withLog(.os) { (log, partition) throws in
            let answers = Answers()
            partition.append(batch(sequence: 0, epoch: 1), completion: answers.completion("first"))
            partition.append(batch(sequence: 4, epoch: 1), completion: answers.completion("gap"))
            partition.append(batch(sequence: 2), completion: answers.completion("stale"))
            partition.append(batch(sequence: 2, epoch: 1), completion: answers.completion("next"))
            log.append()
            #expect(try answers["first"]?.get().baseOffset == 0)
            #expect(try answers["next"]?.get().baseOffset == 2)
            for (name, code) in [
                ("gap", ErrorCode.outOfOrderSequence), ("stale", .invalidProducerEpoch),
            ] {
                let fault = try #require(answers.fault(name))
                #expect(fault.code == code)
                #expect(fault.message.hasPrefix("logs-0: "))
            }
        }
    }
}

/// The work of the log thread for one partition, without the thread.
private final class PartitionLoop {
    let owner: PartitionReplica
    private let node: ReplicaNode
    private var round: SyncRound?

    /// Makes the replica the leader of its group, with its no-op committed.
    init(node: ReplicaNode, owner: PartitionReplica) {
        self.node = node
        self.owner = owner
        node.add(owner.replica, for: owner)
        endTurn()
        while round != nil { sync() }
        #expect(owner.replica.isReady)
    }

    /// Appends what is queued, and begins its sync unless another one is under way.
    func append() {
        _ = owner.appendWaiting(to: node)
        endTurn()
    }

    /// Completes the sync that is under way.
    func sync() {
        guard let round else { return }
        self.round = nil
        node.endSync(round, round.parts.map { $0.run() })
        endTurn()
    }

    private func endTurn() {
        for output in node.endTurn() {
            switch output {
            case .sync(let round): self.round = round
            case .changed: owner.publish()
            case .answered(_, let count, let areCommitted):
                owner.answer(count, areCommitted: areCommitted)
            default: break
            }
        }
    }
}
