// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import RaftCore
package import Replication

/// An action that ``ReplicaRepairs`` asks the shard's thread to perform.
package enum RepairWork: Sendable {
    /// Scan a segment for damage on another thread; then call ``ReplicaRepairs/end(_:_:)``.
    case check(DamageCheck)
    /// Close the replica if it is open, move its files to a `.damaged` folder, and reopen it empty.
    ///
    /// `formerMembers` are the Raft group's members before the rebuild; see
    /// ``ReplicaSpec/formerMembers``.
    case rebuild(RaftGroupID, formerMembers: [ReplicaID])
    /// Mark the replica on disk as incomplete, so that it does not vote until it has caught up.
    case markIncomplete(RaftGroupID)
    /// Remove the replica's old files, because its rebuild is complete.
    case removeDamagedLog(RaftGroupID)
    /// An event for logs and metrics.
    case event(RaftGroupID, RepairEvent)
}

/// A scan of a segment for damage, after a read of the segment has failed.
package struct DamageCheck: Sendable {
    let group: RaftGroupID
    let path: String
    package let segment: SegmentCheck
}

/// An event of a repair, for the server's log and metrics.
package enum RepairEvent: Sendable, Equatable {
    /// A segment has damaged frames, which are rewritten in place.
    case damageFound(path: String)
    /// All known damaged frames have been rewritten.
    case repaired
    /// The replica will be rebuilt as soon as its Raft group has a majority without it.
    case rebuildNeeded(reason: String)
    /// The replica contradicts another one, and stays stopped until an operator acts.
    case conflicts(reason: String)
    case rebuildBegan
    case rebuilt
    /// The rebuild is postponed, because the replica has failed again after several recent rebuilds.
    case keepsFailing
}

/// A damaged replica that needs a rebuild, as reported to the control plane.
package struct DamagedReplica: Sendable, Equatable {
    package var group: RaftGroupID
    /// Whether the replica has stopped taking part in its Raft group.
    package var isStopped: Bool
    /// The Raft group's voters if this replica leads but cannot commit; otherwise empty.
    ///
    /// During a membership change there may be two sets of voters. A new leader needs a majority in
    /// each set.
    package var stalledVoters: [[UInt32]] = []
}
