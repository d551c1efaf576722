// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore

/// The time of a cluster's newest restore point, which shows whether the cluster is still running.
struct ClusterActivity: Sendable, Equatable {
    /// The shortest time without a new restore point after which a cluster counts as stopped, in
    /// milliseconds.
    private static let inactivityTimeoutMin: Int64 = 5000
    /// The largest difference that is assumed between two clusters' clocks, in milliseconds.
    ///
    /// The bound is safe because S3 refuses a client whose clock is off by more than 15 minutes.
    private static let skewMax: Int64 = 3_600_000

    let cluster: StoreID
    /// The cluster's `cluster.name` setting; `nil` if the cluster has not stored it in the bucket.
    let name: String?
    /// The cluster's newest restore point; `nil` if it has none.
    let newest: PointName?
    /// The time of the newest restore point, by the clock of the cluster that wrote it.
    let time: Int64?
    /// The milliseconds without a new restore point after which the cluster counts as stopped:
    /// three restore point intervals, and at least `inactivityTimeoutMin`.
    let inactivityTimeout: Int64
    /// Whether the cluster's bucket folder exists; a running cluster has at least its identity
    /// object in it.
    let exists: Bool

    /// Reads a cluster's folder in the bucket; blocks.
    ///
    /// - Parameter ownInterval: The restore point interval to assume if the folder does not reveal
    ///   the cluster's interval.
    init(of cluster: StoreID, in bucket: any Bucket, ownInterval: Int64) throws(BucketError) {
        let folder = ClusterFolder(of: cluster, in: bucket)
        let label = try folder.label()
        let names = try folder.points()
        var times: [Int64] = []
        for name in names.suffix(label == nil ? 4 : 1) {
            if let point = try folder.summary(of: name) { times.append(max(0, point.time)) }
        }
        // Estimate the interval as the median time between restore points, because the longest time
        // may include an outage, and the shortest may end with an unscheduled restore point.
        let gaps = zip(times.dropFirst(), times).map { $0 - $1 }
            .filter(ClusterLabel.intervals.contains).sorted()
        let interval = label?.interval ?? (gaps.isEmpty ? ownInterval : gaps[gaps.count / 2])
        self.cluster = cluster
        name = label?.name
        newest = names.last
        time = times.last
        inactivityTimeout = max(Self.inactivityTimeoutMin, 3 * interval)
        exists = names.isEmpty ? try folder.exists() : true
    }

    /// The cluster's id and name, for messages.
    var text: String { cluster.text + (name.map { " (\($0))" } ?? "") }

    /// Whether the cluster counts as stopped at once, without a wait for new restore points.
    ///
    /// A cluster counts as stopped if its bucket folder is gone. It also counts as stopped if its
    /// newest restore point is older than `inactivityTimeout` plus the largest clock skew.
    func hasLongStopped(at wallTime: Int64) -> Bool {
        time.map { $0 < wallTime - inactivityTimeout - Self.skewMax } ?? !exists
    }
}
