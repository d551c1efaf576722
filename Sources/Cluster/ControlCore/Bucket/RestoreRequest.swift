// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// An operator's request to preview or to begin a restore.
package struct RestoreRequest: Sendable {
    /// The cluster that wrote the restore point.
    package var cluster: StoreID
    /// The number of the restore point to restore.
    ///
    /// If it is `nil`, the request uses the restore point of the running restore, or else the
    /// newest restore point.
    package var point: UInt64?
    /// Whether to begin the restore; otherwise the request returns only a preview.
    package var isConfirmed: Bool
    /// Whether the records of missing and damaged objects are left out.
    package var skipsMissing = false
    /// The index of the first log to check for lost objects: the ``RestorePlan/nextCheck`` of the
    /// previous response.
    package var checkStart = 0

    package init(_ cluster: StoreID, point: UInt64?, isConfirmed: Bool) {
        self.cluster = cluster
        self.point = point
        self.isConfirmed = isConfirmed
    }
}
