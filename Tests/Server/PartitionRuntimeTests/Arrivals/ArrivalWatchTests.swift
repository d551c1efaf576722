// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import HostCore
import RaftCore
import Records
import SimulatedDisk
import Synchronization
import Testing

@testable import PartitionRuntime
@testable import Replication

@Suite("The arrival of records at a follower")
struct ArrivalWatchTests {
    @Test(
        "is unknown only for committed records, also after a no-op that arrived committed",
        arguments: [false, true])
    func afterLateNoOp(areCommitted: Bool) throws {
        let disk = SimulatedFileSystem()
        try TestServer.withShard(on: disk) { shard in
            var spec = TestServer.spec(0)
            let (follower, leader) = (spec.membership.id, ReplicaID(node: 2))
            spec.membership.voters = [leader, follower, ReplicaID(node: 3)]
            let partition = Partition(
                topic: "logs", group: spec.group, shard: shard, batchSizeMax: 1 << 20)
            let log = try LogThread.Handover.open(partition, by: spec, record: nil).get().log
            let node = ReplicaNode(
                ReplicaNode.Settings(node: 1, cluster: 0, incarnation: 1),
                journal: try HardStateJournal(directory: "/data", on: disk),
                now: shard.disk.clock.time)
            node.add(log.replica, for: log)

            func receive(_ entry: LogEntry, commit: LogIndex) throws {
                let last = log.log.lastIndex
                let append = Append(
                    previousIndex: last, previousTerm: last == .zero ? .zero : entry.term,
                    entries: [try entry.info()], commit: commit)
                let message = PeerMessage(
                    group: spec.group,
                    message: Message(
                        from: leader, to: follower, term: entry.term, body: .append(append)),
                    entries: [entry])
                node.receive(
                    NodeMessage(from: 2, incarnation: 1, to: 1, cluster: 0, messages: [message]))
                log.publish()
            }

            try receive(LogEntry(.noOp, term: Term(1), baseOffset: .zero), commit: LogIndex(1))
            let batch = Samples.batch(0..<3)
            BatchHeader.stamp(batch.mutableBytes, baseOffset: .zero, leaderEpoch: 1)
            try receive(LogEntry(appended: batch), commit: LogIndex(areCommitted ? 2 : 1))
            let span = try #require(partition.arrivals.withLock { $0.span(of: .zero) })
            #expect((span.first == ArrivalTimes.unknown) == areCommitted)
        }
    }
}
