// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import ClusterCore
package import Faults
package import RaftCore
package import Records
package import Replication

/// A command of the control plane to a server's replicas; each takes effect after those before it.
package enum ReplicaCommand: Sendable {
    /// Open replicas; one that cannot be opened fails the calls to its partition.
    ///
    /// - Parameter areNew: Whether the replicas have just been assigned, so that their folders are
    ///   made together, with one sync.
    case open([ReplicaSpec], areNew: Bool)
    /// Close replicas for good and forget their votes; their files are not touched afterwards.
    ///
    /// Like a removal, it waits for ``ReplicaHost/permitDiscard()``.
    case release([GroupID], because: Fault)
    /// Remove folders in the background.
    case remove([ReplicaFolder])
    /// Apply a topic's settings to its open replicas, and to those that wait to be reopened.
    case configure([GroupID], TopicSettings)
    /// A command that needs no I/O of the owner.
    case host(HostCommand)
}

/// A command to a ``ReplicaHost``.
package enum HostCommand: Sendable {
    /// Set the state to which the leader of a group brings it; `nil` for none.
    case setGoal(GroupGoal?, of: GroupID)
    /// Act on the goals of a ``ReplicaReport/unconfirmed(_:)``: the earlier commands have made them current.
    case confirmGoals([UnconfirmedGoal])
    case setLeaderPolicy(LeaderPolicy)
    /// Exchange no more messages with these servers, which were given up for good.
    case refuse(Set<UInt32>)
    case peerFound(UInt32)
    case peerLost(UInt32)
    /// Delete records of a ``ReplicaReport/expired(_:)``: the settings are known to be current.
    case applyRetention([ExpiredRecords])
    /// Run the pass of a ``ReplicaReport/planned(_:)``, for the same reason.
    case clean(PlannedPass)
    case setCopyRate(bytesPerSecond: Int)
    /// Take replicas of a ``ReplicaReport/unsound(_:)`` out of their groups, which can do without them.
    case stop([StopPermit])
    /// Take unsound leaders out of their groups, if they still cannot commit.
    case stopStalled([GroupID])
    /// Copy stopped replicas anew: their groups go on without them.
    case rebuild([GroupID])
    /// Check the files of a replica that could not be read.
    case check(GroupID)
    case permitArchiving(ArchivePermit)
    case noteLosses(KnownLosses)

    /// Whether the command may pass earlier ones that wait for the disk.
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
    /// Tell the ``HostResponse/durableEventsEnd``.
    case findDurableEvents
    /// Make replicas the only voters of their groups.
    case restore([GroupRestoration])
    /// Begin to transfer the leadership of a group that is led here.
    case transfer(GroupID, to: UInt32)
    /// Begin to transfer all leaderships; each group ends with a ``ReplicaReport/transferEnded(_:)``.
    case handOver
    /// Tell which unsound replicas on a server may stop, of groups that are led here.
    case permitStops([GroupID], on: UInt32)
    /// Upload the committed entries of groups that are led here; repeated until their rows are returned.
    case archive([GroupID], round: UInt64)
    /// Tell the archives and the local starts of the replicas of some groups.
    case listArchives([GroupID])
    /// Append to mirrored partitions that are led here, and tell their positions.
    case mirror([MirrorStep])
}

/// The response to a ``HostRequest``; those of several hosts add up.
package struct HostResponse: Sendable {
    package var replicas: [RemainingReplica] = []
    package var leaderships: [ServerReport.Leadership] = []
    /// The replicas that are being repaired, or wait for that; with the leaderships.
    package var failures: [ServerReport.Failure] = []
    /// The state of each compacted replica; with the leaderships.
    package var cleanings: [CleaningFacts] = []
    /// The groups whose transfer has begun.
    package var transfers: [GroupID] = []
    package var permits: [StopPermit] = []
    package var archived: [PointRow] = []
    package var archives: [ArchiveHolding] = []
    package var mirrored: [MirrorPosition] = []
    /// The server's troubles with the bucket, and the bytes that wait for it; with the leaderships.
    package var archiveFailures: [String] = []
    package var unrecordedLosses: [ServerReport.Failure] = []
    package var uploadBacklog: UInt64 = 0
    /// An offset of the metadata log up to which a start after a crash applies all events.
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

/// The state to which the leader of a group brings it.
package struct GroupGoal: Sendable, Equatable {
    /// The members that the group should have; `nil` if it has them.
    package var members: Configuration?
    /// The assignment that is settled with these members; 0 for the metadata log, which has none.
    package var assignment: UInt32
    /// The server that should lead; `nil` for any.
    package var leader: UInt32?

    package init(members: Configuration? = nil, assignment: UInt32 = 0, leader: UInt32? = nil) {
        self.members = members
        self.assignment = assignment
        self.leader = leader
    }
}

/// The conditions under which leaders give their groups to other servers.
package struct LeaderPolicy: Sendable, Equatable {
    /// The servers that may lead: connected, open for that, and with room for records.
    package var eligible: Set<UInt32>
    /// Whether replicas are moving anywhere in the cluster; preferred leaders wait until then.
    package var isMoving: Bool

    package init(eligible: Set<UInt32>, isMoving: Bool) {
        self.eligible = eligible
        self.isMoving = isMoving
    }
}
