// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore

/// The evidence in a cluster's folder of whether that cluster is still running.
struct ClusterActivity: Sendable, Equatable {
    /// The least milliseconds without a point after which a cluster counts as stopped.
    private static let quietTimeMin: Int64 = 5000
    /// The maximum skew between two clusters' clocks, in milliseconds; S3 refuses a client whose
    /// clock is off by more than 15 minutes.
    private static let skewMax: Int64 = 3_600_000

    let cluster: StoreID
    let name: String?
    let newest: PointName?
    /// The time of the newest point, by the clock of its writer.
    let time: Int64?
    /// The milliseconds without a point after which the cluster counts as stopped: three intervals.
    let quietTime: Int64
    /// Whether the folder exists; a running cluster has at least its identity object in it.
    let exists: Bool

    /// Reads the folder; blocks.
    ///
    /// - Parameter ownInterval: The point interval to assume if the folder does not reveal one.
    init(of cluster: StoreID, in bucket: any Bucket, ownInterval: Int64) throws(BucketError) {
        let folder = ClusterFolder(of: cluster, in: bucket)
        let label = try folder.label()
        let names = try folder.points()
        var times: [Int64] = []
        for name in names.suffix(label == nil ? 4 : 1) {
            if let point = try folder.summary(of: name) { times.append(max(0, point.time)) }
        }
        // Use the median gap: the longest may be an outage, and the shortest an unscheduled point.
        let gaps = zip(times.dropFirst(), times).map { $0 - $1 }
            .filter(ClusterLabel.intervals.contains).sorted()
        let interval = label?.interval ?? (gaps.isEmpty ? ownInterval : gaps[gaps.count / 2])
        self.cluster = cluster
        name = label?.name
        newest = names.last
        time = times.last
        quietTime = max(Self.quietTimeMin, 3 * interval)
        exists = names.isEmpty ? try folder.exists() : true
    }

    /// The cluster's id and name, for messages.
    var text: String { cluster.text + (name.map { " (\($0))" } ?? "") }

    /// Whether the folder is gone, or its newest point is so old that no wrong clock can explain it.
    func hasLongStopped(at wallTime: Int64) -> Bool {
        time.map { $0 < wallTime - quietTime - Self.skewMax } ?? !exists
    }
}
