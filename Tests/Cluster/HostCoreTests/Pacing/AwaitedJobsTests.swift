// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Faults
import HostCore
import Records
import Testing

@testable import Replication

@Suite("A shard whose commands wait for a background job")
struct AwaitedJobsTests {
    private final class Open: ShardReplica {
        let partition: Replica
        let replica: Replica
        var spec: ReplicaSpec

        init(partition: Replica, replica: Replica, spec: ReplicaSpec, replacesEarlierReplica: Bool)
        {
            self.partition = partition
            self.replica = replica
            self.spec = spec
        }
    }

    /// Runs turns and their syncs, and returns the jobs that the loop has started.
    private func runTurns(of loop: ShardLoop<Open>) -> [ShardJob] {
        var jobs: [ShardJob] = []
        for _ in 0..<20 {
            for case .sync(let round) in loop.endTurn() {
                loop.node.endSync(round, round.parts.map { $0.run() })
            }
            while let output = loop.nextOutput() {
                if case .run(let job, _) = output { jobs.append(job) }
            }
        }
        return jobs
    }

    @Test("says so from the release of a replica until the removal of its segments has ended")
    func release() throws {
        let cluster = try HostCluster(voters: [1])
        let (directory, spec) = cluster.stores[0]
        let replica = cluster.replica(1)
        replica.owner = Open(
            partition: replica, replica: replica, spec: spec, replacesEarlierReplica: false)
        defer { replica.owner = nil }
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: .none)
        let batch = builder.finish()
        _ = try cluster[1].node.append([batch], bytes: batch.count, to: replica)
        cluster.run(seconds: 1)
        try replica.log.rollIfOld(now: Timestamp(rawValue: 1 << 50))

        let loop = ShardLoop<Open>(cluster[1], in: directory)
        _ = try loop.node.deleteRecords(of: replica, before: Offset(1))
        let removal = try #require(runTurns(of: loop).first)
        #expect(!loop.awaitsJobs)
        loop.submit(.release([HostCluster.group], because: .stopping))
        #expect(loop.awaitsJobs)
        loop.end(removal.run(in: directory, now: .none, seed: 1))
        #expect(!loop.awaitsJobs)
    }
}
