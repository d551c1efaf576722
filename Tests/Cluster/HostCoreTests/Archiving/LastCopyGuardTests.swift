// SPDX-License-Identifier: Apache-2.0

import Buckets
import ClusterCore
import CommitLog
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

@Suite("The guard of a replica that may have the last copy of archived records")
struct LastCopyGuardTests {
    private let cluster: HostCluster
    private let bucket = SimulatedBucket()

    private var isFollowerReset: Bool { cluster.replica(3).log.localStart > .zero }

    /// Server 1 has uploaded and evicted three records; server 3 is cut off, and has the first record.
    init() throws {
        var settings = TopicSettings()
        settings.remote.isEnabled = true
        cluster = try HostCluster(settings: settings)
        var permit = ArchivePermit()
        permit.cluster = StoreID(rawValue: 7)
        cluster[1].archiver.configure(bucket, seed: 1)
        cluster[1].perform(.permitArchiving(permit))
        try appendAndUpload()
        cutOffFollower()
        for _ in 0..<2 { try appendAndUpload() }
        cluster[1].node.evict(before: Offset(3), from: cluster.replica(1))
        cluster.run(seconds: 1)
        try #require(cluster.replica(1).log.localStart == Offset(3))
    }

    private func appendAndUpload() throws {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: .none)
        let batch = builder.finish()
        _ = try cluster[1].node.append([batch], bytes: batch.count, to: cluster.replica(1))
        cluster.run(seconds: 1)
        try cluster.replica(1).log.rollIfOld(now: Timestamp(rawValue: 1 << 50))
        let archiver = cluster[1].archiver
        for _ in 0..<30 {
            for step in archiver.nextSteps() { archiver.end(step, step.run()) }
            cluster.run(milliseconds: 100)
        }
    }

    private func cutOffFollower() { cluster[3].perform(.refuseServers([1, 2])) }

    private func reconnectFollower() { cluster[3].perform(.refuseServers([])) }

    /// Runs the checks of the bucket that the leader wants, and returns their number.
    @discardableResult
    private func runChecks(failingWith error: BucketError? = nil) -> Int {
        let checks = cluster[1].archiver.nextChecks()
        for check in checks { cluster[1].archiver.end(check, error ?? check.run()) }
        cluster.run(milliseconds: 50)
        return checks.count
    }

    @Test("a follower is reset as soon as the check has succeeded")
    func reset() {
        reconnectFollower()
        cluster.run(seconds: 4)
        #expect(!isFollowerReset)
        #expect(runChecks() == 1)
        #expect(isFollowerReset)
    }

    @Test("a replica is removed as soon as the check has succeeded")
    func removal() {
        let wanted = Configuration(voters: [1, 3].map(HostCluster.id), learners: [])
        reconnectFollower()
        cluster.run(seconds: 4)
        runChecks()
        cluster.run(milliseconds: 3950)
        cluster.perform(
            .setTarget(RaftGroupTarget(members: wanted, assignment: 2), of: HostCluster.group))
        cluster.run(seconds: 2)
        #expect(cluster.replica(1).raft.configuration.members.count == 3)
        #expect(runChecks() == 1)
        #expect(cluster.replica(1).raft.configuration == wanted)
    }

    @Test("an earlier check does not permit a reset after the bucket has lost its objects")
    func lossAfterCheck() {
        reconnectFollower()
        cluster.run(seconds: 4)
        cutOffFollower()
        #expect(runChecks() == 1)
        for key in bucket.keys { bucket.lose(key) }
        reconnectFollower()
        for _ in 0..<30 {
            cluster.run(seconds: 1)
            runChecks()
        }
        #expect(!isFollowerReset)
    }

    @Test("each wait for a bucket that does not respond takes the whole timeout")
    func unresponsiveBucket() {
        let outage = BucketError(.unavailable, "no response")
        reconnectFollower()
        cluster.run(seconds: 4)
        cutOffFollower()
        cluster.run(seconds: 5)
        runChecks(failingWith: outage)
        cluster.run(seconds: 60)
        reconnectFollower()
        cluster.run(seconds: 10)
        #expect(!isFollowerReset)
        cluster.run(seconds: 15)
        #expect(isFollowerReset)
    }
}
