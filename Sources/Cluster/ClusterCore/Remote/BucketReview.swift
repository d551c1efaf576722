// SPDX-License-Identifier: Apache-2.0

/// Finds the problems with a cluster's bucket.
///
/// An outage of the bucket is only a warning, since producers and local reads do not wait for it. No
/// problem here forbids a restart.
struct BucketReview {
    /// The intervals after which a restore point is overdue.
    private static let intervalsMax: Int64 = 3

    private let survey: ClusterSurvey
    /// Ascending by server.
    private let reports: [(server: UInt32, time: Int64, bucket: BucketReport)]

    private var remote: RemoteState { survey.cluster.remote }

    init(of survey: ClusterSurvey) {
        self.survey = survey
        reports = survey.numbers.compactMap { server in
            guard let report = survey.report(of: server) else { return nil }
            return report.bucket.map { (server, report.time, $0) }
        }
    }

    var problems: [ClusterProblem] {
        [restoration, dispute, unusable ?? unchecked].compactMap(\.self)
            + LossReview(cluster: survey.cluster).problems
            + lostObjects + failures
            + (overduePoint.map { [$0] } ?? [])
    }

    private var restoration: ClusterProblem? {
        guard let restoration = remote.restoration else { return nil }
        let source = restoration.source.text
        if let obstacle = restoration.obstacle {
            let again = restoration.importsState ? "cordwood cluster restore \(source)" : nil
            return ClusterProblem(
                "restore-halted", like: .noLeader,
                "the restore from point \(restoration.point.number) of cluster \(source) has "
                    + "halted: \(obstacle)",
                remedy: "Put the object back and repeat the command"
                    + (again.map { ", leave its records out with `\($0) --skip-missing --yes`" }
                        ?? "")
                    + ", or end the restore with `cordwood cluster restore --abort`.")
        }
        return ClusterProblem(
            "restoring", like: .noLeader,
            "a restore from point \(restoration.point.number) of cluster \(source) is under way: "
                + "\(restoration.builtCount) of "
                + "\(ClusterSurvey.partitions(restoration.seeds.count)) built",
            remedy: restoration.importsState
                ? "Wait. If a server is lost meanwhile, repeat: cordwood cluster restore \(source) --yes"
                : "Wait; `cordwood remote status` shows the progress.")
    }

    private var dispute: ClusterProblem? {
        guard remote.isDisputed else { return nil }
        let stopped = "uploads, eviction and deletion have stopped"
        if let taker = remote.ownership.takenBy {
            return ClusterProblem(
                "bucket-taken", like: .foreignCluster,
                "cluster \(taker.text) has adopted or released this one, and may have deleted its "
                    + "objects; \(stopped)",
                remedy: "If that cluster has replaced this one, stop this one. Otherwise take the "
                    + "objects back: cordwood remote adopt")
        }
        return ClusterProblem(
            "bucket-disputed", like: .foreignCluster,
            "the bucket has a restore point that this cluster has not written, so the cluster was "
                + "rolled back or a copy of it uses the bucket; \(stopped)",
            remedy: "After a start from an older backup or a recovery, the bucket may have records "
                + "that this cluster lacks: start a new cluster, and run `cordwood cluster restore "
                + "\(survey.cluster.clusterID?.text ?? "CLUSTER")` there. To go on with this cluster "
                + "instead, stop any copy; `cordwood remote adopt` then names what would be lost.")
    }

    private var unusable: ClusterProblem? {
        let servers = reports.filter(\.bucket.lacksIdentity).map(\.server)
        guard !servers.isEmpty, remote.token != nil else { return nil }
        return ClusterProblem(
            "bucket-unusable", like: .settingsDiffer,
            "the bucket of \(ClusterSurvey.list(servers)) is not this cluster's; nothing is uploaded "
                + "or evicted there, and evicted records cannot be read",
            remedy:
                "Correct remote.bucket, remote.prefix or remote.endpoint. If the bucket is lost, "
                + "give all servers an empty one and run `cordwood remote replace`, or go on "
                + "without one: cordwood remote abandon", servers: servers)
    }

    private var unchecked: ClusterProblem? {
        let servers = reports.filter { $0.bucket.failures.contains(BucketReport.checkPending) }
        guard !servers.isEmpty else { return nil }
        return ClusterProblem(
            "bucket-unchecked", like: .settingsDiffer,
            "\(BucketReport.checkPending); the check of the partitions has not ended",
            remedy: "The check needs the bucket, and a leader for each partition. "
                + "`cordwood remote verify` runs the same check and prints its result.",
            servers: servers.map(\.server))
    }

    /// The objects that reads have found lost, as long as no check has recorded them.
    private var lostObjects: [ClusterProblem] {
        let found = reports.flatMap { report in
            report.bucket.lostObjects.compactMap { object -> (UInt32, String)? in
                let log = LogID(topic: object.topic, partition: UInt32(clamping: object.partition))
                guard remote.loss(of: log) == nil else { return nil }
                return survey.cluster.name(of: log).map {
                    (report.server, "\($0): \(object.reason)")
                }
            }
        }
        return ClusterProblem.grouped(found).map { text, servers in
            LossReview.problem(
                text,
                remedy: "Run `cordwood remote verify`, which tells whether a disk has the records.",
                servers: servers)
        }
    }

    private var failures: [ClusterProblem] {
        let found = reports.flatMap { report in report.bucket.failures.map { (report.server, $0) } }
            .filter { $1 != BucketReport.checkPending }
        return ClusterProblem.grouped(found).map { text, servers in
            ClusterProblem(
                "bucket-failure", like: .settingsDiffer, isWarning: true,
                "problem with the bucket on \(ClusterSurvey.list(servers)): \(text)",
                remedy: "If calls fail, run `cordwood remote check` with the server's settings. "
                    + "Records stay on the disks until they are uploaded.", servers: servers)
        }
    }

    private var overduePoint: ClusterProblem? {
        // No round runs in these states, which have their own problems.
        guard remote.restoration == nil, !remote.isDisputed,
            let interval = reports.map(\.bucket.pointInterval).max(), interval > 0,
            let now = (reports.first { $0.server == survey.asker } ?? reports.first)?.time
        else { return nil }
        let point = remote.completePoint
        let window = point?.lossWindow(at: now) ?? reports.map(\.bucket.uptime).max() ?? 0
        guard window / Self.intervalsMax > interval else { return nil }
        let span = window < 120_000 ? "\(window / 1000) s" : "\(window / 60_000) min"
        return ClusterProblem(
            "restore-point-overdue", like: .behind, isWarning: true,
            point == nil
                ? "the cluster has no restore point with all uploaded partitions"
                : "a restore would lose the records of the last \(span), which is more than "
                    + "\(Self.intervalsMax) times remote.point.interval",
            remedy: "See `cordwood remote status` for failures and the upload backlog. Each "
                + "uploaded partition needs a leader.")
    }
}
