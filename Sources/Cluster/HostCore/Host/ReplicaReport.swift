// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import RaftCore
package import Records
package import Replication

/// An event of a server's replicas, for its control plane.
package enum ReplicaReport: Sendable {
    /// A replica has learned of a new leader or term, or has lost its leader.
    case leader(RaftGroupID, server: UInt32?, term: Term)
    /// A replica on this server was elected; always follows a ``leader(_:server:term:)`` report.
    case elected(RaftGroupID, term: Term, voters: [UInt32])
    /// The in-sync voters of a Raft group that this server leads, ascending; reported once a term
    /// and after each change.
    case inSync(RaftGroupID, term: Term, [UInt32])
    /// The voters of the metadata log, according to this server's replica.
    case metadataVoters([UInt32])
    /// This server leads the metadata log, with this term and high watermark; `nil` when it stops
    /// leading.
    case metadataLeadership((term: Term, end: Offset)?)
    /// The reassignments of these Raft groups are complete.
    ///
    /// The report is repeated until the control plane changes the groups' targets.
    case reassignmentsCompleted([CompletedReassignment])
    /// Leaders on this server ask the control plane whether the wanted members of their Raft groups
    /// are current.
    ///
    /// A leader needs this confirmation before it changes the members.
    case targetsUnconfirmed([UnconfirmedTarget])
    /// Records have exceeded their retention. They are deleted once the control plane has confirmed
    /// that the topic's settings are current.
    case expired([ExpiredRecords])
    /// A compaction pass is planned, and runs once the topic's settings are confirmed as current.
    case compactionPlanned(PlannedCompaction)
    /// A leadership transfer that ``HostRequest/handOver`` began has succeeded or failed.
    case transferEnded(RaftGroupID)
    /// Replicas need a rebuild; repeated until they are rebuilt.
    case rebuildsNeeded([DamagedReplica])
    /// Replicas have found missing or damaged objects in the bucket.
    case suspectArchives([SuspectArchive])

    // The following reports concern the whole server, so no single shard sends them.

    /// Whether appends are refused for lack of space.
    case diskIsFull(Bool)
    /// The server's capacity for replicas was measured.
    case capacity(ServerCapacity)
    /// The server has failed, and refuses all requests until it is restarted.
    case failed(Fault)
}

/// A completed reassignment: the members of a Raft group that this server leads now match their
/// assignment.
package struct CompletedReassignment: Sendable, Equatable {
    package var group: RaftGroupID
    /// The sequence number of the replica assignment that is now complete.
    package var assignment: UInt32
}

/// A leader's request to confirm that the wanted members of its Raft group are current.
///
/// The confirmation is valid only in the leader's term.
package struct UnconfirmedTarget: Sendable, Equatable {
    package var group: RaftGroupID
    package var term: Term
}

/// A replica that survives the loss of other servers, with the offset after its last record.
package struct SurvivingReplica: Sendable, Equatable {
    /// When the replica's latest archive manifest was uploaded.
    package enum LatestUpload: Sendable, Equatable {
        /// The upload dates from an earlier term than the log's last entry.
        case inEarlierTerm
        /// The upload has this sequence number in the term of the log's last entry.
        case inLastTerm(sequence: UInt32)
    }

    package var group: RaftGroupID
    /// The replica's Raft state, from which the most up-to-date surviving replica is chosen.
    package var survivor: Survivor
    package var end: Offset
    /// The replica's latest upload; `nil` if the log has no archive, or if the server's release
    /// does not report uploads.
    package var latestUpload: LatestUpload?

    package init(group: RaftGroupID, survivor: Survivor, end: Offset) {
        self.group = group
        self.survivor = survivor
        self.end = end
    }
}

/// A command to make one surviving replica the only voter of a Raft group that has lost its
/// majority.
package struct GroupRestoration: Sendable, Equatable {
    package var group: RaftGroupID
    /// The last entry of the replica's log when it was chosen as the most up-to-date survivor.
    package var lastIndex: LogIndex
    package var lastTerm: Term
    /// The term with which the restored Raft group begins.
    package var term: Term
    /// The other surviving replicas, which become learners.
    package var learners: [ReplicaID]

    package init(
        group: RaftGroupID, lastIndex: LogIndex, lastTerm: Term, term: Term, learners: [ReplicaID]
    ) {
        self.group = group
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.term = term
        self.learners = learners
    }
}
