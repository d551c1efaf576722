// SPDX-License-Identifier: Apache-2.0

import Disk
import RaftCore
import Replication
import Testing

@testable import HostCore

@Suite("The repairs of a host")
struct ReplicaRepairsTests {
    @Test("a damaged leader is not reported as stalled while it can still commit with one follower")
    func leaderThatCommits() throws {
        let cluster = try HostCluster()
        cluster[3].node.fail(
            cluster.replica(3), FileError(.read, "/data", code: 0, reason: .inputOutput))
        cluster.run(seconds: 5)
        let leader = cluster.replica(1)
        try #require(leader.isReady)
        cluster[1].repairs.handle(.unrepairable(leader.raft.commit), of: leader)
        #expect(
            cluster[1].repairs.takeReplicasToRebuild() == [
                DamagedReplica(group: HostCluster.group, isStopped: false, stalledVoters: [])
            ])
    }
}
