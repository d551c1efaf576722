// SPDX-License-Identifier: Apache-2.0

/// The right of a batch to the space that is left on a full disk.
package enum ReserveClaim: Sendable, Hashable {
    /// Records of clients and most metadata events, which a full disk refuses.
    case ordinary
    /// Facts of a coordinator, without which a backlog cannot be consumed.
    case groupFacts
    /// A part of a coordinator's snapshot, which frees space once it is complete.
    ///
    /// - Parameter remainingSize: The bytes of this part and of all later parts.
    case groupSnapshot(remainingSize: Int)
    /// The end of a transaction, or a metadata event that is needed to free space.
    case essential
}
