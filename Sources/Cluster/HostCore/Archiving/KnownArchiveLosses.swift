// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import CommitLog
package import Records
package import Replication

/// The missing or damaged objects in the bucket, as recorded in the metadata log.
///
/// Replicas that still have the records of these objects upload the records again.
package struct KnownArchiveLosses: Sendable, Equatable {
    /// The lost objects of each Raft group's log.
    package private(set) var byGroup: [RaftGroupID: ArchiveLoss] = [:]
    /// The clusters from which this cluster was restored.
    ///
    /// Some objects of this cluster's logs are still stored under the key prefixes of these
    /// clusters.
    package private(set) var ancestors: [StoreID] = []
    /// The lost objects that this server has found, but that the metadata log cannot record because
    /// the cluster's feature level is too low.
    package var unrecorded: [ServerReport.Failure] = []
    /// Whether the bucket has lost the cluster's identity, and some logs are not checked yet.
    package var isIncomplete = false

    package init() {}

    package init(_ remote: RemoteState) {
        byGroup = Dictionary(remote.losses.map { ($0.log.group, $0) }) { first, _ in first }
        ancestors = remote.ancestors
    }

    /// Creates a check for missing objects in a log's archive.
    ///
    /// The check also verifies the objects that are known to be damaged.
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

/// A replica's report of which records are on its disk, and which records are in the bucket.
package struct ReplicaArchiveStatus: Sendable, Equatable {
    package var log: LogID
    /// Whether the replica is the leader; a follower's `state` may be outdated.
    package var leads: Bool
    /// The offsets on the replica's disk that the replica could upload.
    package var offsets: Range<Offset>
    /// The committed state of the log's archive, without the records before the log start offset.
    ///
    /// It is `nil` if the log has no archive, or if the archive is to be deleted.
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
