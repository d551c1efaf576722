// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The way in which an import treats the positions that consumers in this cluster have stored.
package enum ConflictPolicy: UInt8, Sendable {
    /// They stay, and prevent a promotion if they conflict with the source's.
    case report
    /// The source's positions replace them, as after a trial run.
    case overwrite
    /// They stay, and no longer conflict with the positions that the source has now.
    case keep
}

extension ConflictPolicy: ByteCodable {}
