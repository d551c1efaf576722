// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// The control plane's verdict on whether a server may write to its bucket, and evict.
package struct ArchivePermit: Sendable, Equatable {
    /// The cluster whose folder takes the uploads; `nil` forbids them.
    package var cluster: StoreID?
    /// The troubles of the control plane with the bucket, for the server's report.
    package var failures: [String] = []
    /// Whether the feature level lets leaders ask their members before an archive ends.
    package var knowsArchiveNotes = false
    /// Whether the cluster has no bucket, so that the archives of its logs are of one that it has given up.
    package var isAbandoned = false

    package init() {}
}
