// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// An operator's request to preview or to begin a restore.
package struct RestoreRequest: Sendable {
    package var cluster: StoreID
    /// The point's number; `nil` for the point of the running restore, or else the newest point.
    package var point: UInt64?
    package var isConfirmed: Bool
    /// Whether the records of missing and damaged objects are left out.
    package var skipsMissing = false
    /// The ``RestorePlan/nextCheck`` of the previous request.
    package var checkStart = 0

    package init(_ cluster: StoreID, point: UInt64?, isConfirmed: Bool) {
        self.cluster = cluster
        self.point = point
        self.isConfirmed = isConfirmed
    }
}
