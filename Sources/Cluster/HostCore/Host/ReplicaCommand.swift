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
    /// - Parameter areNew: Whether the replicas have just been assigned, so that their folders are
    ///   made together, with one sync.
    case open([ReplicaSpec], areNew: Bool)
    /// Close replicas permanently and forget their votes; their files are not touched afterwards.
    ///
    /// Like a removal, it waits for ``ReplicaHost/permitDiscard()``.
    case release([GroupID], because: Fault)
    /// Remove folders in the background.
    case remove([ReplicaFolder])
    /// Apply a topic's settings to its open replicas, and to replicas that wait to be reopened.
    case configure([GroupID], TopicSettings)
    /// A command that needs no I/O of the owner.
    case host(HostCommand)
}

/// A command to a ``ReplicaHost``.
package enum HostCommand: Sendable {
    /// Set the goal toward which a group's leader works; `nil` for no goal.
    case setGoal(GroupGoal?, of: GroupID)
    /// Act on the goals of a ``ReplicaReport/unconfirmed(_:)`` report, which are now known to be
    /// current.
    case confirmGoals([UnconfirmedGoal])
    case setLeaderPolicy(LeaderPolicy)
    /// Stop exchanging messages with these servers, which were declared permanently lost.
    case refuse(Set<UInt32>)
    case peerFound(UInt32)
    case peerLost(UInt32)
    /// Delete the records of a ``ReplicaReport/expired(_:)`` report: the settings are now known to
    /// be current.
    case applyRetention([ExpiredRecords])
    /// Run the pass of a ``ReplicaReport/planned(_:)`` report: the settings are now known to be
    /// current.
    case clean(PlannedPass)
    case setCopyRate(bytesPerSecond: Int)
    /// Stop the replicas of a ``ReplicaReport/unsound(_:)`` report, whose groups can do without them.
    case stop([StopPermit])
    /// Stop unsound leaders that still cannot commit.
    case stopStalled([GroupID])
    /// Rebuild stopped replicas from the other members of their groups.
    case rebuild([GroupID])
    /// Check the files of a replica that could not be read.
    case check(GroupID)
    case permitArchiving(ArchivePermit)
    case noteLosses(KnownLosses)

    /// Whether the command may overtake earlier commands that wait for the disk.
    package var isUrgent: Bool {
        switch self {
        case .peerFound, .peerLost, .stop, .stopStalled, .rebuild, .check,
            .permitArchiving, .noteLosses:
            true
        case .setGoal, .confirmGoals, .setLeaderPolicy, .refuse, .applyRetention, .clean,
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
    /// Return ``HostResponse/durableEventsEnd``.
    case findDurableEvents
    /// Make replicas the only voters of their groups.
    case restore([GroupRestoration])
    /// Begin to transfer the leadership of a group that is led here.
    case transfer(GroupID, to: UInt32)
    /// Begin to transfer all leaderships; each group ends with a ``ReplicaReport/transferEnded(_:)``.
    case handOver
    /// Return stop permits for unsound replicas on a server, in groups that are led here.
    case permitStops([GroupID], on: UInt32)
    /// Upload the committed entries of groups that are led here; the controller polls until it gets
    /// their rows.
    case archive([GroupID], round: UInt64)
    /// Return the archive states and the local offsets of the groups' replicas.
    case listArchives([GroupID])
    /// Append to mirrored partitions that are led here, and return their positions.
    case mirror([MirrorStep])
}

/// The response to a ``HostRequest``; ``add(_:)`` merges the responses of several hosts.
package struct HostResponse: Sendable {
    package var replicas: [RemainingReplica] = []
    package var leaderships: [ServerReport.Leadership] = []
    /// The replicas that are being repaired or wait for a repair; set by
    /// ``HostRequest/listLeaderships``.
    package var failures: [ServerReport.Failure] = []
    /// The state of each compacted replica; set by ``HostRequest/listLeaderships``.
    package var cleanings: [CleaningFacts] = []
    /// The groups whose transfer has begun.
    package var transfers: [GroupID] = []
    package var permits: [StopPermit] = []
    package var archived: [PointRow] = []
    package var archives: [ArchiveHolding] = []
    package var mirrored: [MirrorPosition] = []
    /// The server's errors with the bucket; set by ``HostRequest/listLeaderships``, like the next
    /// two fields.
    package var archiveFailures: [String] = []
    package var unrecordedLosses: [ServerReport.Failure] = []
    package var uploadBacklog: UInt64 = 0
    /// The offset in the metadata log up to which a restart after a crash would apply all events.
    package var durableEventsEnd = Offset.zero

    package init() {}

    package mutating func add(_ other: HostResponse) {
        replicas += other.replicas
        leaderships += other.leaderships
        failures += other.failures
        cleanings += other.cleanings
        transfers += other.transfers
        permits += other.permits
        archived += other.archived
        archives += other.archives
        mirrored += other.mirrored
        archiveFailures += other.archiveFailures.filter { !archiveFailures.contains($0) }
        if unrecordedLosses.isEmpty { unrecordedLosses = other.unrecordedLosses }
        uploadBacklog += other.uploadBacklog
        durableEventsEnd = max(durableEventsEnd, other.durableEventsEnd)
    }
}

/// The members and the leader that a group should have.
package struct GroupGoal: Sendable, Equatable {
    /// The members that the group should have; `nil` if no change is pending.
    package var members: Configuration?
    /// The assignment to report as settled once the group has these members; 0 for the metadata log.
    package var assignment: UInt32
    /// The server that should lead; `nil` for any.
    package var leader: UInt32?

    package init(members: Configuration? = nil, assignment: UInt32 = 0, leader: UInt32? = nil) {
        self.members = members
        self.assignment = assignment
        self.leader = leader
    }
}

/// The conditions under which leaders transfer their groups to other servers.
package struct LeaderPolicy: Sendable, Equatable {
    /// The servers that may lead: connected, open to leaderships, and with free disk space.
    package var eligible: Set<UInt32>
    /// Whether replicas are being moved anywhere in the cluster, which defers transfers to
    /// preferred leaders.
    package var isMoving: Bool

    package init(eligible: Set<UInt32>, isMoving: Bool) {
        self.eligible = eligible
        self.isMoving = isMoving
    }
}
