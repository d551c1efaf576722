// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import Faults
package import RaftCore
package import Records
package import Replication

/// A command from the control plane to a server's replicas; commands take effect in order.
package enum ReplicaCommand: Sendable {
    /// Open replicas; if a replica cannot be opened, calls to its partition fail.
    ///
    /// - Parameter areNew: Whether the replicas have just been assigned to this server. If so,
    ///   their folders are created together, with one sync.
    case open([ReplicaSpec], areNew: Bool)
    /// Close replicas permanently and forget their Raft votes; their files are not touched
    /// afterwards.
    ///
    /// Like ``remove(_:)``, this command waits for ``ReplicaHost/permitDeletion()``.
    case release([RaftGroupID], because: Fault)
    /// Remove the folders of replicas in the background.
    case remove([ReplicaFolder])
    /// Apply a topic's settings to its open replicas, and to replicas that wait to be reopened.
    case configure([RaftGroupID], TopicSettings)
    /// A command that the ``ReplicaHost`` performs without opening or removing files.
    case host(HostCommand)
}

/// A command to a ``ReplicaHost``.
package enum HostCommand: Sendable {
    /// Set the members and the leader that a Raft group should have; `nil` clears the target.
    case setTarget(RaftGroupTarget?, of: RaftGroupID)
    /// Start the membership changes of these Raft groups, whose targets the control plane has
    /// confirmed as current.
    ///
    /// This command answers a ``ReplicaReport/targetsUnconfirmed(_:)`` report.
    case confirmTargets([UnconfirmedTarget])
    case setLeaderPolicy(LeaderPolicy)
    /// Stop exchanging messages with these servers, which were declared permanently lost.
    case refuseServers(Set<UInt32>)
    /// A connection to this server was established.
    case peerFound(UInt32)
    /// The connection to this server was closed.
    case peerLost(UInt32)
    /// Delete the records of a ``ReplicaReport/expired(_:)`` report: the retention settings are now
    /// known to be current.
    case applyRetention([ExpiredRecords])
    /// Run the compaction pass of a ``ReplicaReport/compactionPlanned(_:)`` report: the topic's
    /// settings are now known to be current.
    case runCompaction(PlannedCompaction)
    /// Limit the rate at which records are sent to replicas that are new or far behind.
    case setCopyRate(bytesPerSecond: Int)
    /// Stop the damaged replicas of a ``ReplicaReport/rebuildsNeeded(_:)`` report: their Raft
    /// groups have a majority without them.
    case stopForRebuild([StopPermit])
    /// Stop the damaged replicas that lead these Raft groups, if they still cannot commit.
    case stopStalled([RaftGroupID])
    /// Rebuild stopped replicas from the other members of their Raft groups.
    case rebuild([RaftGroupID])
    /// Check the files of a replica that could not be read.
    case checkFiles(RaftGroupID)
    /// Set whether the server may upload to the bucket and evict archived segments.
    case permitArchiving(ArchivePermit)
    /// Set the archived objects that are known to be missing or damaged.
    case setArchiveLosses(KnownArchiveLosses)

    /// Whether the command may overtake earlier commands that wait for the disk.
    package var isUrgent: Bool {
        switch self {
        case .peerFound, .peerLost, .stopForRebuild, .stopStalled, .rebuild, .checkFiles,
            .permitArchiving, .setArchiveLosses:
            true
        case .setTarget, .confirmTargets, .setLeaderPolicy, .refuseServers, .applyRetention,
            .runCompaction,
            .setCopyRate:
            false
        }
    }
}

/// A request to a ``ReplicaHost`` that has a response.
package enum HostRequest: Sendable {
    /// Do nothing; the response shows that the earlier commands have taken effect.
    case flush
    case listReplicas
    case listLeaderships
    /// Return the offset up to which metadata events survive a crash, in
    /// ``HostResponse/durableEventsEnd``.
    case findDurableEvents
    /// Make surviving replicas the only voters of their Raft groups, which have lost their
    /// majority.
    case restore([GroupRestoration])
    /// Begin to transfer the leadership of a Raft group from this server to another server.
    case transfer(RaftGroupID, to: UInt32)
    /// Begin to transfer all leaderships; a ``ReplicaReport/transferEnded(_:)`` report follows for
    /// each transfer.
    case handOver
    /// Ask the leaders on this server to permit a server's damaged replicas to stop for a rebuild.
    case permitStops([RaftGroupID], on: UInt32)
    /// Upload the committed entries of the logs that this server leads, for a restore point.
    ///
    /// The controller repeats the request until each log is in ``HostResponse/restorePointRows``.
    /// `round` identifies the controller's attempt to create the restore point.
    case archive([RaftGroupID], round: UInt64)
    /// Return, for each of these replicas, which records are on its disk and which are in the
    /// bucket.
    case listArchives([RaftGroupID])
    /// Append to the mirrored partitions that this server leads, and return the state of their
    /// logs.
    case mirror([MirrorStep])
}

/// The response to a ``HostRequest``; ``add(_:)`` merges the responses of several hosts.
package struct HostResponse: Sendable {
    /// The log end and Raft state of each open replica; set by ``HostRequest/listReplicas``.
    package var replicas: [SurvivingReplica] = []
    /// The Raft groups that this server leads, with the state of their followers.
    package var leaderships: [ServerReport.Leadership] = []
    /// The replicas that are being repaired or wait for a repair; set by
    /// ``HostRequest/listLeaderships``.
    package var failures: [ServerReport.Failure] = []
    /// The compaction state of each compacted replica; set by ``HostRequest/listLeaderships``.
    package var cleaningStatuses: [CleaningStatus] = []
    /// The Raft groups whose leadership transfer has begun.
    package var transfers: [RaftGroupID] = []
    /// The permissions for damaged replicas to stop, which the leaders on this server have given.
    package var permits: [StopPermit] = []
    /// For each log whose upload has finished, the row that describes the log in the restore point.
    package var restorePointRows: [RestorePointRow] = []
    /// For each requested replica, which records are on its disk and which are in the bucket.
    package var archiveStatuses: [ReplicaArchiveStatus] = []
    /// The state of each mirrored partition's log after the requested append.
    package var mirrored: [MirrorPosition] = []
    /// The server's errors with the bucket; set by ``HostRequest/listLeaderships``.
    package var archiveFailures: [String] = []
    /// The lost objects in the bucket that the metadata log cannot record, because the cluster's
    /// feature level is too low; set by ``HostRequest/listLeaderships``.
    package var unrecordedLosses: [ServerReport.Failure] = []
    /// The bytes of closed segments that the leaders have yet to upload; set by
    /// ``HostRequest/listLeaderships``.
    package var uploadBacklog: UInt64 = 0
    /// The offset in the metadata log up to which a restart after a crash would apply all events.
    package var durableEventsEnd = Offset.zero

    package init() {}

    package mutating func add(_ other: HostResponse) {
        replicas += other.replicas
        leaderships += other.leaderships
        failures += other.failures
        cleaningStatuses += other.cleaningStatuses
        transfers += other.transfers
        permits += other.permits
        restorePointRows += other.restorePointRows
        archiveStatuses += other.archiveStatuses
        mirrored += other.mirrored
        archiveFailures += other.archiveFailures.filter { !archiveFailures.contains($0) }
        if unrecordedLosses.isEmpty { unrecordedLosses = other.unrecordedLosses }
        uploadBacklog += other.uploadBacklog
        durableEventsEnd = max(durableEventsEnd, other.durableEventsEnd)
    }
}

/// The members and the leader that a Raft group should have.
package struct RaftGroupTarget: Sendable, Equatable {
    /// The members that the group should have; `nil` if no change is pending.
    package var members: Configuration?
    /// The sequence number of the replica assignment that asks for `members`.
    ///
    /// The leader reports this assignment as complete once the Raft group has these members. It is
    /// `nil` if no change is pending, and for the metadata log, which has no assignments.
    package var assignment: UInt32?
    /// The server that should lead; `nil` for any.
    package var leader: UInt32?

    package init(members: Configuration? = nil, assignment: UInt32? = nil, leader: UInt32? = nil) {
        self.members = members
        self.assignment = assignment
        self.leader = leader
    }
}

/// The conditions under which leaders transfer their leadership to other servers.
package struct LeaderPolicy: Sendable, Equatable {
    /// The servers that may lead: they are connected, accept leaderships, and have free disk space.
    package var eligible: Set<UInt32>
    /// Whether replicas are being moved anywhere in the cluster, which defers transfers to
    /// preferred leaders.
    package var isMoving: Bool

    package init(eligible: Set<UInt32>, isMoving: Bool) {
        self.eligible = eligible
        self.isMoving = isMoving
    }
}
