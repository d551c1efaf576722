// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import HostCore
import RaftCore
import Records
import Replication
import Testing

@Suite("The log cleaner of a host")
struct ReplicaCleanerTests {
    private let cluster: HostCluster
    private var cleanOffset: Offset { cluster.replica(1).log.cleanOffset }

    /// Three servers; the first one has a closed segment with two records of the same key.
    init() throws {
        var settings = TopicSettings()
        settings.cleanupPolicy = .compact
        cluster = try HostCluster(settings: settings)
        var cleaning = CleanerSettings()
        cleaning.interval = 1000
        cleaning.bytesPerSecond = nil
        cluster[1].cleaner.configure(cleaning, seed: 1)
        var builder = BatchBuilder()
        for value: UInt8 in [1, 2] { builder.append(key: [0], value: [value], timestamp: .none) }
        let batch = builder.finish()
        _ = try cluster[1].node.append([batch], bytes: batch.count, to: cluster.replica(1))
        cluster.run(seconds: 1)
        try cluster.replica(1).log.rollIfOld(now: Timestamp(rawValue: 1 << 50))
    }

    /// Runs the first server's compaction for some time; returns the planned compactions that wait
    /// for a confirmation.
    @discardableResult
    private func clean(seconds: Int) -> [PlannedCompaction] {
        let cleaner = cluster[1].cleaner
        for _ in 0..<seconds {
            while let step = cleaner.nextStep() { cleaner.end(step, step.run()) }
            cluster.run(seconds: 1)
        }
        return cluster.take(from: 1) {
            if case .compactionPlanned(let pass) = $0 { pass } else { nil }
        }
    }

    @Test("a planned compaction starts only after the topic's settings are confirmed as current")
    func confirmation() throws {
        let planned = clean(seconds: 3)
        #expect(cleanOffset == .zero)
        cluster[1].perform(.runCompaction(try #require(planned.last)))
        clean(seconds: 1)
        #expect(cleanOffset == Offset(2))
    }

    @Test(
        "compaction keeps tombstones while a removed replica could still rejoin the partition",
        arguments: [false, true])
    func removedMember(isGoalOutdated: Bool) throws {
        let alone = Configuration(voters: [HostCluster.id(1)], learners: [])
        if isGoalOutdated {
            // Remove the other voters, as if an earlier leader had carried out a reassignment that
            // this server has not seen.
            cluster.confirmsTargets = false
            cluster.perform(.setTarget(RaftGroupTarget(), of: HostCluster.group))
            cluster[1].node.perform(
                .changeMembers(voters: alone.voters, learners: []), of: HostCluster.group)
        } else {
            cluster.perform(
                .setTarget(RaftGroupTarget(members: alone, assignment: 2), of: HostCluster.group))
        }
        cluster[1].perform(.runCompaction(try #require(clean(seconds: 3).last)))
        clean(seconds: 5)
        try #require(cluster.replica(1).raft.configuration == alone && cleanOffset == Offset(2))
        #expect(cluster.replica(1).log.horizon == .zero)

        cluster.confirmsTargets = true
        cluster.perform(.setTarget(RaftGroupTarget(), of: HostCluster.group))
        clean(seconds: 3)
        #expect(cluster.replica(1).log.horizon == Offset(2))
    }

    @Test("a planned compaction is abandoned if the cleanup policy changes before it starts")
    func changedPolicy() throws {
        let planned = clean(seconds: 3)
        try cluster[1].configure(HostCluster.group, TopicSettings())
        for pass in planned { cluster[1].perform(.runCompaction(pass)) }
        clean(seconds: 3)
        #expect(cleanOffset == .zero)
    }

    @Test("a planned compaction does not run if the topic's settings are confirmed too late")
    func lateConfirmation() throws {
        let planned = clean(seconds: 9)
        try #require(planned.count == 2)
        cluster[1].perform(.runCompaction(planned[0]))
        clean(seconds: 1)
        #expect(cleanOffset == .zero)
    }
}
