// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
package import ObjectStore

/// The bucket for old records and restore points, and how it is used.
package struct RemoteSettings: Sendable, Equatable {
    package var bucket = BucketSettings()
    /// The bytes of memory for blocks and manifests; `nil` for a part of `memory.limit`.
    package var cache: Int?
    /// The time between restore points.
    package var pointInterval = Duration.seconds(300)
    package var pointsKept = 288
    /// The number of restore points from one sweep to the next.
    package var sweepPoints = 12

    /// The settings that decide which objects the server sees, in one line.
    var location: String {
        let parts = [bucket.endpoint, bucket.bucket, bucket.prefix]
        return parts.flatMap { $0.split(separator: "/") }.joined(separator: "/")
    }
}

extension Settings {
    /// The settings of object storage; `nil` without a bucket.
    package var remote: RemoteSettings? { remoteValues.bucket.bucket.isEmpty ? nil : remoteValues }

    /// The bytes of `remote.cache`; 0 without a bucket.
    var remoteCacheBytes: Int {
        guard let remote else { return 0 }
        return remote.cache ?? optionalShare
    }

    /// The default memory of a feature that is off unless it is configured, in bytes.
    var optionalShare: Int { min(memory.limit > 0 ? memory.limit / 16 : .max, 256 << 20) }
}
