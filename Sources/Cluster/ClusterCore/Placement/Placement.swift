// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// Where the replicas of a partition belong, and where some still are.
///
/// The partition's group follows: its leader changes the members one step at a time, see
/// ``MemberPlan``. The assignment number counts the changes.
public struct Placement: Sendable, Equatable {
    /// The part of a replica in its group.
    public enum Role: UInt8, Sendable, Equatable, Comparable {
        case voter = 1
        case learner = 2
        /// The replica is no longer wanted. It stays until the group has committed members without
        /// it, since it may be the only copy of some records.
        case leaving = 3

        public static func < (left: Role, right: Role) -> Bool { left.rawValue < right.rawValue }
    }

    /// A replica on a server.
    public struct Replica: Sendable, Equatable {
        public var server: UInt32
        /// The assignment that brought the replica to its server.
        ///
        /// It distinguishes the replica from an earlier one there, see
        /// ``StoreID/incarnation(assignment:)``.
        public var assignment: UInt32
        public var role: Role

        /// A replica with these values.
        public init(server: UInt32, assignment: UInt32, role: Role) {
            self.server = server
            self.assignment = assignment
            self.role = role
        }
    }

    /// The number of the last change, from 1 up.
    public internal(set) var assignment: UInt32
    /// The voters, the first of which should lead; then the learners, then those that leave.
    public internal(set) var replicas: [Replica]
    /// The last assignment whose members the partition's group has committed.
    public internal(set) var settled: UInt32
    /// The members with which the group began; `nil` while no assignment has changed them.
    var origin: ReplicaSet?
    /// The number of voters that an operator has chosen for this partition alone; `nil` for the topic's.
    var voterCount: Int?

    /// The first placement of a partition.
    public init(_ wanted: ReplicaSet) {
        assignment = 1
        settled = 1
        replicas =
            wanted.voters.map { Replica(server: $0, assignment: 1, role: .voter) }
            + wanted.learners.map { Replica(server: $0, assignment: 1, role: .learner) }
    }

    init(assignment: UInt32, replicas: [Replica], settled: UInt32, origin: ReplicaSet?) {
        self.assignment = assignment
        self.replicas = replicas
        self.settled = settled
        self.origin = origin
    }

    /// Whether the group has the wanted members.
    public var isSettled: Bool { settled == assignment }

    /// The members with which the group began.
    ///
    /// A replica whose log has no change of members yet starts with them, however long ago that was:
    /// with any others, it might find a majority that misses records.
    public var first: ReplicaSet { origin ?? wanted }

    /// The placement of all partitions in a cluster of one server.
    static let onFounder = Placement(ReplicaSet(voters: [ClusterState.founder]))

    /// The servers on which replicas are wanted.
    public var wanted: ReplicaSet {
        ReplicaSet(voters: servers(.voter), learners: servers(.learner))
    }

    /// The voters that the group may have: until a change is settled, also those from before it.
    var possibleVoters: [[UInt32]] {
        let earlier = replicas.filter { $0.assignment < assignment }.map(\.server)
        return isSettled ? [wanted.voters] : [wanted.voters, earlier]
    }

    /// The servers of wanted replicas that the group may not have yet.
    package var arriving: [UInt32] {
        replicas.filter { $0.role != .leaving && $0.assignment > settled }.map(\.server)
    }

    /// The servers that had the replicas before the changes that are not settled yet.
    package var settledServers: [UInt32] {
        replicas.filter { $0.assignment <= settled }.map(\.server)
    }

    /// The servers of replicas that are no longer wanted.
    public var leaving: [UInt32] { servers(.leaving) }

    private func servers(_ role: Role) -> [UInt32] {
        replicas.filter { $0.role == role }.map(\.server)
    }

    /// Returns the next placement, in which remaining replicas keep their assignment numbers.
    func changed(to wanted: ReplicaSet) throws(Fault) -> Placement {
        let (next, isOver) = assignment.addingReportingOverflow(1)
        guard !isOver else { throw Fault(.internalError, "assignment numbers are exhausted") }
        var changed = Placement(wanted)
        changed.assignment = next
        changed.settled = settled
        changed.origin = first
        changed.voterCount = voterCount
        for index in changed.replicas.indices {
            let present = replicas.first { $0.server == changed.replicas[index].server }
            changed.replicas[index].assignment = present?.assignment ?? next
        }
        let staying = wanted.servers
        for replica in replicas where !staying.contains(replica.server) {
            changed.replicas.append(
                Replica(server: replica.server, assignment: replica.assignment, role: .leaving))
        }
        return changed
    }

    /// Returns the next placement, in which `heir` has the replicas that `server` had.
    func changed(replacing server: UInt32, by heir: UInt32) throws(Fault) -> Placement {
        var wanted = wanted
        guard wanted.servers.contains(server) else { return self }
        wanted.voters = wanted.voters.map { $0 == server ? heir : $0 }
        wanted.learners = wanted.learners.map { $0 == server ? heir : $0 }
        return try changed(to: wanted)
    }

    /// Forgets the replicas that have left, once the group has the wanted members.
    mutating func settle() {
        settled = assignment
        replicas.removeAll { $0.role == .leaving }
    }
}
