// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Records
import Testing

@testable import HostCore
@testable import RaftCore
@testable import Replication

@Suite("A replica whose committed entries conflict with its leader's")
struct LostPinnedEntriesTests {
    @Test(
        "a replica whose log conflicts with its leader's is rebuilt only if it lost synced entries",
        arguments: [0, 3] as [UInt32])
    func conflict(pinnedCount: UInt32) throws {
        let cluster = try HostCluster(voters: [1])
        var (directory, spec) = cluster.stores[0]
        var record = try #require(cluster[1].node.journalRecord(of: HostCluster.group))
        record.commit = LogIndex(1)
        record.pinnedCount = pinnedCount
        spec.hasCopies = true
        spec.quietTicks = 20
        let replica = try spec.open(in: directory, record: record, now: .none, seed: 1)
        let node = ReplicaNode(
            ReplicaNode.Settings(node: 1, cluster: 7, incarnation: 2),
            journal: cluster[1].node.journal, now: cluster[1].node.now)
        let host = ReplicaHost(node, leadershipTransferDelay: 0)
        host.add(replica, spec)

        let append = Append(
            previousIndex: LogIndex(1), previousTerm: Term(9), entries: [], commit: .zero)
        let message = Message(
            from: HostCluster.id(2), to: replica.id, term: Term(9), body: .append(append))
        node.perform(.message(message), of: replica.group)
        _ = host.endTurn()
        let reason = try #require(host.repairs.failures.first).reason
        #expect(reason.contains("the leader lacks an entry that is committed here"))
        #expect(replica.log.hasConflictMark == (pinnedCount == 0))
        #expect(reason.contains(ServerReport.Failure.isKept) == (pinnedCount == 0))
    }
}
