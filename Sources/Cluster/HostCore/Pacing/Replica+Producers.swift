// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import Replication

extension Replica {
    /// Whether producers may wait for the syncs of this replica, so that the ``Pacer`` notes them.
    ///
    /// A mirror's appends are background work themselves.
    package var servesProducers: Bool { group != .metadata && !log.isMirroring }
}
