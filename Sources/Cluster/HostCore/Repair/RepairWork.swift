// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import RaftCore
package import Replication

/// An action of ``ReplicaRepairs`` for the owner of the replicas.
package enum RepairWork: Sendable {
    /// Run the check on another thread; then call ``ReplicaRepairs/end(_:_:)``.
    case check(DamageCheck)
    /// Remove the replica if it is open, set its files aside, and open it again with these
    /// ``ReplicaSpec/formerMembers``.
    case rebuild(GroupID, formerMembers: [ReplicaID])
    /// Mark the replica on disk as incomplete, so that it does not vote until it has caught up.
    case mark(GroupID)
    /// Remove the files that were set aside: the new copy is complete.
    case removeAside(GroupID)
    /// An event for logs and metrics.
    case event(GroupID, RepairEvent)
}

/// A scan of a segment in which a read has failed.
package struct DamageCheck: Sendable {
    let group: GroupID
    let path: String
    package let segment: SegmentCheck
}

/// An event of a repair, for the server's log and metrics.
package enum RepairEvent: Sendable, Equatable {
    /// A segment has damaged frames, which are rewritten in place.
    case damageFound(path: String)
    /// All known damage is rewritten.
    case repaired
    /// The replica will be rebuilt as soon as its group can do without it.
    case rebuildNeeded(reason: String)
    case rebuildBegan
    case rebuilt
    /// The rebuild is postponed, because the replica has failed again after several recent rebuilds.
    case keepsFailing
}

/// A replica that needs a rebuild.
package struct UnsoundReplica: Sendable, Equatable {
    package var group: GroupID
    /// Whether the replica has stopped taking part in its group.
    package var isStopped: Bool
    /// If the replica leads but cannot commit: the voter sets in which a successor needs a majority.
    package var stalledVoters: [[UInt32]] = []
}
