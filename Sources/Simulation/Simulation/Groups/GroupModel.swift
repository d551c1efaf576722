// SPDX-License-Identifier: Apache-2.0

internal import GroupCore

/// A simple model of a group's externally visible behaviour.
struct GroupModel: Sendable {
    /// The values that a read of a partition's offset may return, in the order of their appends.
    struct Partition: Sendable {
        struct Candidate: Sendable, Equatable {
            /// A unique value for each commit; `nil` for a deleted offset.
            var value: Int64?
            var token: AppendToken?
        }

        /// The first value is known to be durable; the others are being written.
        var candidates = [Candidate(value: nil, token: nil)]
        /// The value of the last durable append, which a repeated request may be writing again.
        var lastWritten: Int64?

        /// Notes that an append is durable: earlier values must not be read any more.
        mutating func settle(_ token: AppendToken) {
            let last = candidates.lastIndex { candidate in
                candidate.token.map { $0 <= token } ?? false
            }
            if let last { candidates.removeFirst(last) }
        }

        /// Notes that a value was read, which implies that it is durable.
        ///
        /// - Returns: Whether the value was allowed.
        mutating func read(_ value: Int64?) -> Bool {
            guard let index = candidates.firstIndex(where: { $0.value == value }) else {
                return false
            }
            candidates.removeFirst(index)
            return true
        }
    }

    /// Incremented when the group is removed, after which its generations start from 1 again.
    var incarnation = 0
    /// The latest generation reported as durable.
    var durableGeneration: Int32 = 0
    /// The latest generation in which a member received an assignment.
    var syncedGeneration: Int32 = 0
    /// The owner of each partition in that generation: a member id, or a static member's instance
    /// id.
    var owners: [String?]
    /// The member ids with which static members last received assignments.
    var instances: [String: String] = [:]
    var partitions: [Partition]
    /// The last append that may have removed the group, until a later state of the group is durable.
    var unsettledRemoval: AppendToken?
    /// The time at which the coordinator last heard from each member, by member id.
    var heardOf: [String: (time: Int64, sessionTimeout: Int64)] = [:]

    init(partitionCount: Int) {
        partitions = Array(repeating: Partition(), count: partitionCount)
        owners = Array(repeating: nil, count: partitionCount)
    }

    /// Notes that the group was removed; committed offsets are checked separately.
    mutating func forget() {
        incarnation += 1
        owners = owners.map { _ in nil }
        syncedGeneration = 0
        durableGeneration = 0
        instances = [:]
        heardOf = [:]
    }

    /// Notes that a member has received partitions, and checks that it may own them.
    mutating func own(
        _ assigned: [Int32], _ owner: String, _ generation: Int32
    ) throws(Violation) {
        guard generation <= durableGeneration else {
            throw Violation(
                "\(owner) is given an assignment of generation \(generation), which is not durable")
        }
        guard generation >= syncedGeneration else {
            throw Violation(
                "\(owner) is given an assignment of generation \(generation) after \(syncedGeneration)"
            )
        }
        if generation > syncedGeneration { owners = owners.map { _ in nil } }
        syncedGeneration = generation
        for partition in assigned {
            if let former = owners[Int(partition)], former != owner {
                throw Violation(
                    "partition \(partition) has two owners in generation \(generation): "
                        + "\(former) and \(owner)")
            }
            owners[Int(partition)] = owner
        }
    }
}

/// An event in a history of consumer groups.
public enum GroupHistoryEvent: String, CountedEvent {
    case requests
    case losses = "lost messages"
    case duplicates = "duplicate requests"
    case generations
    case assignments
    case commits
    case fencedCommits = "fenced commits"
    case replacements = "replaced static members"
    case skippedAssignments = "skipped assignments"
    case fencedMembers = "fenced members"
    case deadMembers = "dead members"
    case slowMembers = "slow members"
    case appendFailures = "failed appends of groups"
    case crashes = "coordinator crashes"
    case lostAppends = "appends lost in crashes"
    case rewrites = "rewritten logs"
    case forgottenGroups = "forgotten groups"
    case deletions = "group deletions"
    case topicDeletions = "topic deletions"
    case expiries = "expired offsets"
    case pauses = "paused members"
    case closedConnections = "closed connections"
    case lateHeartbeats = "late heartbeats"
    case lostPartitionCommits = "commits for lost partitions"
    case staleCoordinators = "coordinators with stale metadata"
    case staticRestarts = "restarts of static members"
    case conversions = "conversions of live groups"
    case interruptedConversions = "crashes during conversions"
    case resolvedPatterns = "resolved patterns"
}
