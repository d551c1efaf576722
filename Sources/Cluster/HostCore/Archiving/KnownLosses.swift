// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import CommitLog
package import Records
package import Replication

/// The missing or damaged archive objects that the metadata log has recorded, so that replicas can
/// upload their records again.
package struct KnownLosses: Sendable, Equatable {
    package private(set) var byGroup: [RaftGroupID: ArchiveLoss] = [:]
    /// The clusters from which this cluster was restored; some of its objects are still under their
    /// prefixes in the bucket.
    package private(set) var ancestors: [StoreID] = []
    /// The lost objects that this server has found but cannot record at the cluster's feature
    /// level.
    package var unrecorded: [ServerReport.Failure] = []

    package init() {}

    package init(_ remote: RemoteState) {
        byGroup = Dictionary(remote.losses.map { ($0.log.group, $0) }) { first, _ in first }
        ancestors = remote.ancestors
    }

    /// Creates an inspection of a log's archive that also verifies the objects known to be damaged.
    package func inspection(
        of group: RaftGroupID, _ state: ArchiveState, in cluster: StoreID, now: Timestamp
    ) -> ArchiveInspection {
        var inspection = ArchiveInspection(
            of: LogID(group), state, in: ancestors + [cluster], now: now)
        inspection.damaged = byGroup[group]?.damaged ?? []
        return inspection
    }
}

/// A log in whose archive a replica has found a missing or damaged object.
package struct SuspectArchive: Sendable, Equatable {
    package var group: RaftGroupID
    /// The offsets whose objects must be read in full to find the damage; `nil` if listing the
    /// bucket reveals the damage.
    package var offsets: Range<Offset>?

    package init(_ group: RaftGroupID, offsets: Range<Offset>? = nil) {
        self.group = group
        self.offsets = offsets
    }
}

/// The offsets that a replica has on its disk, and its view of the log's archive.
package struct ArchiveHolding: Sendable, Equatable {
    package var log: LogID
    /// Whether the replica leads, so that its archive state is current.
    package var leads: Bool
    /// The offsets that the replica could upload.
    package var offsets: Range<Offset>
    /// The committed archive state, clipped to the log start; `nil` if the log keeps no archive.
    package var state: ArchiveState?

    package init(log: LogID, leads: Bool, offsets: Range<Offset>, state: ArchiveState?) {
        self.log = log
        self.leads = leads
        self.offsets = offsets
        self.state = state
    }

    init(_ replica: Replica) {
        self.init(
            log: LogID(replica.group), leads: replica.isReady,
            offsets: replica.log.uploadableOffsets,
            state: replica.log.retainedArchive)
    }
}
