// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// The control plane's decision on whether a server may upload to its bucket and evict segments.
package struct ArchivePermit: Sendable, Equatable {
    /// The cluster under whose prefix in the bucket the server uploads; `nil` forbids uploads and
    /// evictions.
    package var cluster: StoreID?
    /// The control plane's errors with the bucket, for the server's report.
    package var failures: [String] = []
    /// Whether the feature level lets a leader consult its followers before it gives up a log's
    /// archive.
    package var knowsArchiveNotes = false
    /// Whether the cluster has given up its bucket, so that the archives of its logs cannot be read.
    package var isAbandoned = false

    package init() {}
}
