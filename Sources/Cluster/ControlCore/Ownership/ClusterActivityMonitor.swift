// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults
internal import Records
internal import Replication

/// Detects whether other clusters are still running, by watching their folders in the bucket for
/// new restore points.
///
/// The wait is timed by this server's clock, because another cluster's clock may be wrong. The wait
/// can outlast one operator request. If the operator repeats the request at this server, the wait
/// continues.
final class ClusterActivityMonitor {
    /// The newest restore point of a watched cluster, and the time when this server first saw it.
    private struct NewestPoint {
        var newest: PointName?
        /// When this server first saw the restore point, in milliseconds of the monotonic clock.
        var since: Int64
    }

    /// The result of listing the restore points of the watched clusters.
    struct Observation {
        var activities: [ClusterActivity]
        /// The milliseconds after which all watched clusters count as stopped, unless a new restore
        /// point appears.
        var remainingTime: Int64
    }

    /// The longest time for which one request waits for other clusters to stop, in milliseconds.
    ///
    /// This limit is shorter than the timeout of the operator's command.
    private static let timeout: Int64 = 10_000
    /// The longest time between two listings of the bucket, in milliseconds.
    private static let pollInterval: Int64 = 1000
    /// The maximum number of clusters whose newest restore points are remembered.
    private static let clustersMax = 10_000

    private let context: ControlContext
    /// The newest restore point that this server has seen of each watched cluster.
    private var newestPoints: [StoreID: NewestPoint] = [:]

    init(_ context: ControlContext) { self.context = context }

    /// Waits until the clusters have written no restore point for long enough to count as stopped.
    ///
    /// Fails if a cluster writes a restore point meanwhile, or if the wait outlasts this request. A
    /// preview does not wait: it lists the restore points once.
    func awaitInactivity(
        _ clusters: [StoreID], for consent: OperatorConsent,
        then completion: @escaping Completion<Observation>
    ) {
        guard consent != .preview else { return listFolders(at: clusters, then: completion) }
        let deadline = context.now.milliseconds + Self.timeout
        Steps { [self] next in listFolders(at: clusters, then: next) }
            .then { [self] observation, next throws(Fault) in
                try awaitInactivity(after: observation, until: deadline, then: next)
            }
            .run(then: completion)
    }

    /// Lists the restore points repeatedly until the watched clusters count as stopped; fails at
    /// the deadline.
    private func awaitInactivity(
        after earlier: Observation, until deadline: Int64,
        then completion: @escaping Completion<Observation>
    ) throws(Fault) {
        guard earlier.remainingTime > 0 else { return completion(.success(earlier)) }
        guard context.now.milliseconds < deadline else {
            throw Fault(
                .deadlineExceeded,
                "other clusters have to be watched for new restore points for another "
                    + "\(earlier.remainingTime / 1000 + 1) s; nothing was changed",
                hint: "Repeat the request at the same server.")
        }
        Steps { [self] next in
            context.after(milliseconds: min(Self.pollInterval, earlier.remainingTime)) { [self] in
                listFolders(at: earlier.activities.map(\.cluster), then: next)
            }
        }
        .then { [self] (later: Observation, next) throws(Fault) in
            try Self.requireNoNewPoint(in: later, since: earlier)
            try awaitInactivity(after: later, until: deadline, then: next)
        }
        .run(then: completion)
    }

    /// Throws if a watched cluster has written a restore point between two listings.
    private static func requireNoNewPoint(in later: Observation, since earlier: Observation)
        throws(Fault)
    {
        for (before, after) in zip(earlier.activities, later.activities)
        where after.newest?.number ?? 0 > before.newest?.number ?? 0 {
            throw Fault(
                .invalidArgument,
                "cluster \(after.text) is running: it has just written a restore point; nothing "
                    + "was changed",
                hint: "It would lose records. This command is only for clusters that are gone.")
        }
    }

    /// Lists each cluster's restore points once, and works out how long to keep watching.
    private func listFolders(
        at clusters: [StoreID], then completion: @escaping Completion<Observation>
    ) {
        let began = context.now.milliseconds
        let interval = context.settings.bucket?.interval ?? 0
        context.withBucket { bucket throws(BucketError) in
            try clusters.map { cluster throws(BucketError) in
                try ClusterActivity(of: cluster, in: bucket, ownInterval: interval)
            }
        }
        .map { [self] activities in
            let times = activities.map { remainingTime($0, listedAfter: began) }
            return Observation(activities: activities, remainingTime: times.max() ?? 0)
        }
        .run(then: completion)
    }

    /// Records a cluster's newest restore point, and returns the milliseconds until the cluster
    /// counts as stopped.
    private func remainingTime(_ activity: ClusterActivity, listedAfter began: Int64) -> Int64 {
        guard !activity.hasLongStopped(at: context.now.wall.rawValue) else { return 0 }
        if let known = newestPoints[activity.cluster], known.newest == activity.newest {
            return max(0, known.since + activity.inactivityTimeout - began)
        }
        if newestPoints.count >= Self.clustersMax { newestPoints = [:] }
        newestPoints[activity.cluster] = NewestPoint(
            newest: activity.newest, since: context.now.milliseconds)
        return activity.inactivityTimeout
    }
}

extension ClusterActivityMonitor.Observation {
    /// Returns the number of restore points by which deletions are delayed.
    ///
    /// The delay is at least `count` restore points. It is also at least the longest
    /// `inactivityTimeout` of the watched clusters, so that a cluster that restarts has time to
    /// prevent the deletion.
    func deletionDelay(atLeast count: Int, _ settings: RestorePointSettings) -> UInt32 {
        let time = activities.map(\.inactivityTimeout).max() ?? 0
        return UInt32(
            clamping: max(Int64(count), (time + settings.interval - 1) / settings.interval))
    }
}

extension RestorePointSettings {
    /// Describes a number of restore points and the time that they take, for messages.
    func durationText(of pointCount: UInt32) -> String {
        let seconds = Int64(pointCount) * (interval / 100) / 10
        let time =
            seconds < 120
            ? "\(seconds) s" : seconds < 7200 ? "\(seconds / 60) min" : "\(seconds / 3600) h"
        return "\(pointCount) more restore points (\(time))"
    }
}
