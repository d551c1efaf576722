// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import CommitLog
package import Records
package import Replication

/// The losses that the metadata log has recorded, for the replicas that mend them.
package struct KnownLosses: Sendable, Equatable {
    package private(set) var byGroup: [GroupID: ArchiveLoss] = [:]
    /// The clusters from which this one was restored, whose folders have some of its objects.
    package private(set) var ancestors: [StoreID] = []
    /// This server's findings that the cluster's feature level cannot record, for its report.
    package var unrecorded: [ServerReport.Failure] = []

    package init() {}

    package init(_ remote: RemoteState) {
        byGroup = Dictionary(remote.losses.map { ($0.log.group, $0) }) { first, _ in first }
        ancestors = remote.ancestors
    }

    /// An inspection of a log's state that knows its damaged objects.
    package func inspection(
        of group: GroupID, _ state: ArchiveState, in cluster: StoreID, now: Timestamp
    ) -> ArchiveInspection {
        var inspection = ArchiveInspection(
            of: LogID(group), state, in: ancestors + [cluster], now: now)
        inspection.damaged = byGroup[group]?.damaged ?? []
        return inspection
    }
}

/// A log of which a replica has met a missing or damaged object.
package struct SuspectArchive: Sendable, Equatable {
    package var group: GroupID
    /// The offsets whose objects have to be read to see the damage; `nil` if a listing shows it.
    package var offsets: Range<Offset>?

    package init(_ group: GroupID, offsets: Range<Offset>? = nil) {
        (self.group, self.offsets) = (group, offsets)
    }
}

/// The part of a log that one replica has on its disk, and the archive as that replica knows it.
package struct ArchiveHolding: Sendable, Equatable {
    package var log: LogID
    /// Whether the replica leads, so that its state is the current one.
    package var leads: Bool
    /// The offsets that the replica could upload.
    package var offsets: Range<Offset>
    /// The committed state from the log start on; `nil` if no archive is to be kept.
    package var state: ArchiveState?

    package init(log: LogID, leads: Bool, offsets: Range<Offset>, state: ArchiveState?) {
        (self.log, self.leads, self.offsets, self.state) = (log, leads, offsets, state)
    }

    init(_ replica: Replica) {
        self.init(
            log: LogID(replica.group), leads: replica.isReady,
            offsets: replica.log.uploadableOffsets,
            state: replica.log.retainedArchive)
    }
}
