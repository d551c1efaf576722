// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// The control plane's decision on whether a server may upload to its bucket and evict segments.
package struct ArchivePermit: Sendable, Equatable {
    /// The id of the cluster, which is part of the key prefix of uploaded objects.
    ///
    /// If it is `nil`, the server must neither upload nor evict.
    package var cluster: StoreID?
    /// The control plane's errors with the bucket, for the server's report.
    package var failures: [String] = []
    /// Whether all servers support the messages that coordinate the deletion of a log's archive.
    ///
    /// A leader exchanges these messages with its followers. Support depends on the cluster's
    /// feature level.
    package var supportsArchiveDeletion = false
    /// Whether the cluster has given up its bucket, so that the archives of its logs cannot be read.
    package var isAbandoned = false

    package init() {}
}
