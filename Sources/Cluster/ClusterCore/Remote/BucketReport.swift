// SPDX-License-Identifier: Apache-2.0

/// The part of a server's report that concerns its bucket.
package struct BucketReport: Sendable, Equatable {
    /// `remote.point.interval` in milliseconds; 0 if the server lacks the bucket of its cluster.
    package var pointInterval: Int64
    /// Milliseconds since the server's start.
    package var uptime: Int64
    /// The bytes of closed segments that wait for their upload.
    package var backlog: UInt64 = 0
    /// The reasons why calls of the bucket fail.
    package var failures: [String] = []
    /// The objects that reads have found missing or damaged; each reason names the offsets.
    package var lostObjects: [ServerReport.Failure] = []

    /// The beginning of the failure of a server whose bucket is not, or no longer, the cluster's.
    package static let identityMissing = "the bucket lacks this cluster's object"

    /// The failure of a server without a bucket whose replicas have evicted records.
    package static let bucketNeeded =
        "evicted records cannot be read, since remote.bucket is not set"

    /// The failure of a server that has not checked all logs since the identity was missing.
    package static let checkPending =
        "the bucket had lost this cluster's identity, and may have lost records too"

    var lacksIdentity: Bool {
        failures.contains { $0.hasPrefix(Self.identityMissing) || $0 == Self.bucketNeeded }
    }

    package init(pointInterval: Int64, uptime: Int64) {
        self.pointInterval = pointInterval
        self.uptime = uptime
    }
}

extension RemoteState.Point {
    /// Milliseconds since its round began.
    package func age(at now: Int64) -> Int64 { now - min(max(0, time), now) }

    /// Milliseconds of records that a restore from it may lose.
    package func lossWindow(at now: Int64) -> Int64 { now - min(max(0, oldestTime), now) }
}
