// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import ClusterCore

@Suite("The problems with a bucket")
struct BucketReviewTests {
    private var cluster = ClusterState()
    private var bucket = BucketReport(pointInterval: 1000, uptime: 0)

    init() { cluster.apply(.server(.found(store: StoreID(rawValue: 1), name: "a"))) }

    private func survey(at time: Int64 = 10_000) -> ClusterSurvey {
        var report = ServerReport(time: time)
        report.bucket = bucket
        return ClusterSurvey(
            asker: 1, cluster: cluster, connected: [1], answers: [1: .init(report)])
    }

    private func names(at time: Int64 = 10_000) -> [String] {
        BucketReview(of: survey(at: time)).problems.map(\.name)
    }

    @Test("an outage changes neither the health nor the permission to restart")
    mutating func outage() {
        let before = survey().health
        (bucket.failures, bucket.uptime) = (["wrong region", "wrong region"], 60_000)
        let after = survey().health
        #expect(names() == ["bucket-failure", "restore-point-overdue"])
        #expect(
            after.problems.contains {
                $0.message == "problem with the bucket on server 1: wrong region"
            }
        )
        #expect(after.problems.filter { !$0.isWarning } == before.problems.filter { !$0.isWarning })
        #expect(after.allowsRestart == before.allowsRestart)
    }

    @Test("a bucket that had lost the identity is a problem until the logs are checked")
    mutating func unchecked() {
        bucket.failures = [BucketReport.checkPending]
        #expect(names() == ["bucket-unchecked"])
        #expect(BucketReview(of: survey()).problems.allSatisfy { !$0.isWarning })
    }

    @Test("a point is overdue three intervals after its oldest time")
    mutating func overdue() {
        #expect(names().isEmpty)
        cluster.remote.points = [
            .init(name: PointName(number: 1, random: 1), time: 9000, oldestTime: 7000)
        ]
        #expect(names(at: 10_000).isEmpty)
        #expect(names(at: 10_100) == ["restore-point-overdue"])
        #expect(names(at: 0).isEmpty)
    }

    @Test("a dispute and a restore explain the lack of points")
    mutating func explained() {
        bucket.uptime = 60_000
        cluster.remote.isDisputed = true
        #expect(names() == ["bucket-disputed"])
        cluster.remote.isDisputed = false
        cluster.remote.restoration = Restoration(
            source: StoreID(rawValue: 2), point: PointName(number: 1, random: 1),
            importsState: true, seeds: [])
        #expect(names() == ["restoring"])
    }

    @Test("the advice for a lost object leads on if a silent server never returns")
    mutating func lostObjectBesideSilentServer() throws {
        let topic = TopicID(high: 1, low: 2)
        cluster.apply(
            .topic(
                .create(
                    id: topic, name: "orders", partitions: [ReplicaSet(voters: [1])], settings: []))
        )
        cluster.apply(.server(.admit(store: StoreID(rawValue: 2), name: "b", silent: nil)))
        var loss = ArchiveLoss(log: LogID(topic: topic, partition: 0), reason: "r")
        loss.unreadable = 0..<7
        loss.silentServers = [2]
        cluster.remote.losses = [loss]
        let first = try #require(LossReview(cluster: cluster).problems.first).remedy
        #expect(first.hasSuffix("If that disk is lost for good, remove the server."))
        cluster.apply(.server(.setMode(2, .draining)))
        let remedy = try #require(LossReview(cluster: cluster).problems.first).remedy
        #expect(remedy.contains("start server 2, whose disk may have the records. If that disk"))
        #expect(remedy.hasSuffix("cordwood topic trim orders -p 0 --before 7"))
    }

    @Test("a lost object names its partition, and is no failed replica")
    mutating func lostObject() {
        let topic = TopicID(high: 1, low: 2)
        cluster.apply(
            .topic(
                .create(
                    id: topic, name: "orders", partitions: [ReplicaSet(voters: [1])], settings: []))
        )
        let before = survey().health
        bucket.lostObjects = [.init(topic: topic, partition: 0, reason: "offsets 1 to 2")]
        let after = survey().health
        let added = after.problems.filter { !before.problems.contains($0) }
        #expect(added.map(\.name) == ["bucket-object-lost"])
        #expect(added.first?.message.hasSuffix("orders-0: offsets 1 to 2") == true)
        #expect(after.underReplicatedCount == before.underReplicatedCount)
        #expect(after.allowsRestart == before.allowsRestart)
    }
}
