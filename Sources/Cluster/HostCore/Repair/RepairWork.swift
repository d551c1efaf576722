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
    /// Mark the replica on the disk as one that has to catch up.
    case mark(GroupID)
    /// Remove the files that were set aside: the new copy is complete.
    case removeAside(GroupID)
    /// An event for logs and metrics.
    case event(GroupID, RepairEvent)
}

/// The check of a segment in which something could not be read.
package struct DamageCheck: Sendable {
    let group: GroupID
    let path: String
    package let segment: SegmentCheck
}

/// A step of a repair.
package enum RepairEvent: Sendable, Equatable {
    /// A segment has damaged frames, which are rewritten in place.
    case damageFound(path: String)
    /// All known damage is rewritten.
    case repaired
    /// The replica has to be copied anew, as soon as its group can do without it.
    case rebuildNeeded(reason: String)
    case rebuildBegan
    case rebuilt
    /// The replica is not rebuilt for now, since that has not lasted before.
    case keepsFailing
}

/// A replica that has to be copied anew.
package struct UnsoundReplica: Sendable, Equatable {
    package var group: GroupID
    /// Whether it takes no more part in its group.
    package var isStopped: Bool
    /// While it leads and cannot commit: the sets of servers in which a successor needs a majority.
    package var stalledVoters: [[UInt32]] = []
}
