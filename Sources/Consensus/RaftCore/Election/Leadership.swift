// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Positions

/// The state that only a leader has.
struct Leadership: Sendable {
    /// The leader's no-op: the first entry of its term.
    var firstIndex: LogIndex
    /// The progress of all other members, sorted by id.
    var progress: [Progress]
    /// Ticks since the replica leads.
    var ticks = 0
    /// Ticks since the last heartbeat.
    var heartbeatElapsed = 0
    /// Ticks since the leader last checked for a quorum.
    var quorumElapsed = 0
    /// Ticks without activity.
    var idleTicks = 0
    var transfer: Transfer?
    var followerLatency = FollowerLatency()
    var commitWait = CommitWait()
    /// Whether a caller waits for the current change of members.
    var changeIsAwaited = false
    /// The nodes of the followers, the most preferred one first: see ``Raft/rankFollowers(by:)``.
    var ranking: [UInt64] = []
    /// Whether the followers made the latest commit before the leader had synced its entries.
    var isDiskBehind = false

    // Reads (thesis 6.4).

    /// The latest heartbeat round.
    var round: UInt64 = 0
    /// The latest round that a majority has answered.
    var confirmedRound: UInt64 = 0
    /// Reads that have an index and wait for their round.
    var reads: Deque<PendingRead> = []
    /// Reads that arrived before the leader committed its no-op.
    var earlyReads: [ReadID] = []

    /// A leadership transfer in progress.
    struct Transfer: Sendable {
        var target: ReplicaID
        var elapsed = 0
        var isAsked = false
    }

    /// A read that waits for a majority to confirm the leadership.
    struct PendingRead: Sendable {
        var id: ReadID
        var index: LogIndex
        var round: UInt64
    }

    /// Advances all timers by one tick.
    mutating func tick() {
        ticks += 1
        heartbeatElapsed += 1
        quorumElapsed += 1
        idleTicks += 1
    }

    /// Returns the position of a member in ``progress``.
    func number(of id: ReplicaID) -> Int? { progress.firstIndex { $0.id == id } }
}

extension Raft {
    /// The leadership state, modified in place; the replica must be the leader.
    var leadership: Leadership {
        get {
            precondition(leads, "\(id) does not lead")
            return latestLeadership
        }
        _modify {
            precondition(leads, "\(id) does not lead")
            yield &latestLeadership
        }
    }

    var leads: Bool {
        if case .leader = state { true } else { false }
    }
}
