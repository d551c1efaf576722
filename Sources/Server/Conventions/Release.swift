// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The release of this program.
public enum Release {
    /// The release's number.
    public static let number = "0.5.0"
    /// The User-Agent of requests to buckets, trace collectors and other registries.
    package static let userAgent = "Cordwood/\(number)"
    /// The highest feature level of clusters that this release knows.
    package static let featureLevel = ClusterState.knownLevel
}
