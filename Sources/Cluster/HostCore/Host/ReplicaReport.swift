// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import RaftCore
package import Records
package import Replication

/// An event of a server's replicas, for its control plane.
package enum ReplicaReport: Sendable {
    /// A replica knows another leader, or none, or another term.
    case leader(GroupID, server: UInt32?, term: Term)
    /// A replica here was elected; follows its ``leader(_:server:term:)``.
    case elected(GroupID, term: Term, voters: [UInt32])
    /// The voters that are close to a leader here, ascending; once a term, and after each change.
    case inSync(GroupID, term: Term, [UInt32])
    /// The voters of the metadata log, as the replica here knows them.
    case controllers([UInt32])
    /// The replica of the metadata log leads and knows the end of the committed records; `nil` once
    /// it does not.
    case controlling((term: Term, end: Offset)?)
    /// Groups led here have the members of their assignments; repeated until their goals change.
    case settled([SettledGroup])
    /// Groups led here need other members, if their goals are current; repeated until confirmed.
    case unconfirmed([UnconfirmedGoal])
    /// Records exceed their retention, if the settings are current.
    case expired([ExpiredRecords])
    /// A pass of compaction may run, if the settings are current.
    case planned(PlannedPass)
    /// A group of a ``HostRequest/handOver`` has another leader, or keeps this one.
    case transferEnded(GroupID)
    /// Replicas have to be copied anew; repeated until they are.
    case unsound([UnsoundReplica])
    /// Replicas have met missing or damaged objects.
    case suspectArchives([SuspectArchive])

    // The owner of the hosts reports these.

    /// Whether appends are refused for lack of space.
    case diskIsFull(Bool)
    /// The server's room for replicas was measured.
    case capacity(ServerCapacity)
    /// Everything is refused until a restart.
    case failed(Fault)
}

/// A group that is led here and has the members of an assignment.
package struct SettledGroup: Sendable, Equatable {
    package var group: GroupID
    package var assignment: UInt32
}

/// A group whose leader here has not learned in its term whether its goal is current.
package struct UnconfirmedGoal: Sendable, Equatable {
    package var group: GroupID
    package var term: Term
}

/// A replica that is left after other servers were lost, with the offset after its last record.
package struct RemainingReplica: Sendable, Equatable {
    package var group: GroupID
    package var survivor: Survivor
    package var end: Offset
    /// The sequence of its latest manifest, or 0 if that is of a term before its last one.
    ///
    /// It is `nil` without an archive, and from servers that do not report it.
    package var uploadCount: UInt32?

    package init(group: GroupID, survivor: Survivor, end: Offset) {
        self.group = group
        self.survivor = survivor
        self.end = end
    }
}

/// The order to restore a group from a replica.
package struct GroupRestoration: Sendable, Equatable {
    package var group: GroupID
    /// The end of the replica's log when it was found to be the newest.
    package var lastIndex: LogIndex
    package var lastTerm: Term
    /// The new term.
    package var term: Term
    /// The other replicas that are left.
    package var learners: [ReplicaID]

    package init(
        group: GroupID, lastIndex: LogIndex, lastTerm: Term, term: Term, learners: [ReplicaID]
    ) {
        self.group = group
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.term = term
        self.learners = learners
    }
}
