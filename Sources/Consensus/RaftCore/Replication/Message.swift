// SPDX-License-Identifier: Apache-2.0

public import Positions

/// A message from one replica to another.
///
/// The shell adds the entries' content to an ``Append``, and the ids of the group and the cluster
/// to each message. It drops messages addressed to another replica, group or cluster.
public struct Message: Sendable, Equatable {
    public var from: ReplicaID
    public var to: ReplicaID
    /// The sender's term; in a pre-vote request, the term of the intended campaign.
    public var term: Term
    public var body: Body

    /// The kinds of messages.
    public enum Body: Sendable, Equatable {
        /// Requests a vote or a pre-vote.
        case voteRequest(VoteRequest)
        case voteReply(VoteReply)
        /// Replicates entries; without entries, finds where the logs diverge.
        case append(Append)
        case appendReply(AppendReply)
        /// Announces the leader and its commit index.
        case heartbeat(Heartbeat)
        case heartbeatReply(HeartbeatReply)
        /// Resets the log of a follower that ends before the leader's log begins.
        case snapshot(Snapshot)
        /// Tells a voter to campaign at once (thesis 3.10).
        case timeoutNow
        /// Tells a removed replica to stop campaigning.
        case notMember
        /// Requests the content of entries that are damaged on the sender's disk.
        case repairRequest(RepairRequest)
        /// Carries the requested entries.
        case repair(Repair)
        /// Concerns compaction, and is for the shell: the core ignores it, and stays quiet.
        case cleaning(CleaningNote)
    }

    /// Creates a message.
    public init(from: ReplicaID, to: ReplicaID, term: Term, body: Body) {
        self.from = from
        self.to = to
        self.term = term
        self.body = body
    }
}

/// Requests a vote (Raft section 5.2) or a pre-vote (thesis 9.6).
public struct VoteRequest: Sendable, Equatable {
    /// Whether this is a pre-vote, whose reply commits the voter to nothing.
    public var isPreVote: Bool
    /// Whether the leader requested the election, in which case voters ignore its lease.
    public var isTransfer: Bool
    public var lastIndex: LogIndex
    public var lastTerm: Term

    public init(isPreVote: Bool, isTransfer: Bool, lastIndex: LogIndex, lastTerm: Term) {
        self.isPreVote = isPreVote
        self.isTransfer = isTransfer
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
    }
}

/// The reply to a vote request.
///
/// A granted pre-vote carries the term of the request; all other replies carry the voter's term.
public struct VoteReply: Sendable, Equatable {
    public var isPreVote: Bool
    public var isGranted: Bool

    public init(isPreVote: Bool, isGranted: Bool) {
        self.isPreVote = isPreVote
        self.isGranted = isGranted
    }
}

/// Entries that follow a position at which both logs must agree (Raft section 5.3).
public struct Append: Sendable, Equatable {
    /// The index of the entry before the first one.
    public var previousIndex: LogIndex
    public var previousTerm: Term
    /// Consecutive entries.
    public var entries: [EntryInfo]
    /// The leader's commit index.
    public var commit: LogIndex

    public init(
        previousIndex: LogIndex, previousTerm: Term, entries: [EntryInfo], commit: LogIndex
    ) {
        self.previousIndex = previousIndex
        self.previousTerm = previousTerm
        self.entries = entries
        self.commit = commit
    }

    /// The last entry of the leader's log that the message covers.
    public var lastIndex: LogIndex { previousIndex.advanced(by: entries.span) }
}

/// A follower's reply to an append.
public enum AppendReply: Sendable, Equatable {
    /// All entries up to `match` are durable on the follower and equal to the leader's.
    case accepted(match: LogIndex)
    /// The follower has no entry at `previousIndex` with the term that the leader sent.
    ///
    /// The hint is the last position at which the logs can agree, as far as the follower knows.
    case rejected(previousIndex: LogIndex, hintIndex: LogIndex, hintTerm: Term)
}

/// The leader's periodic message to each member.
public struct Heartbeat: Sendable, Equatable {
    /// The leader's commit index, limited to entries that the follower is known to have.
    public var commit: LogIndex
    /// An increasing number that the reply returns, which confirms reads (thesis 6.4).
    public var round: UInt64
    /// If not zero, the group is idle: a follower that has committed all entries up to this index
    /// stops its clock until the next event.
    public var quietIndex: LogIndex

    public init(commit: LogIndex, round: UInt64, quietIndex: LogIndex = .zero) {
        self.commit = commit
        self.round = round
        self.quietIndex = quietIndex
    }
}

/// The reply to a heartbeat.
public struct HeartbeatReply: Sendable, Equatable {
    public var round: UInt64

    public init(round: UInt64) { self.round = round }
}

/// The position and members at which the leader's log begins.
///
/// It carries no content: retention has removed the earlier entries, and appends deliver the later
/// ones.
public struct Snapshot: Sendable, Equatable {
    /// The last entry that retention has removed.
    public var lastIndex: LogIndex
    public var lastTerm: Term
    /// The members as of that entry.
    public var configuration: Configuration

    public init(lastIndex: LogIndex, lastTerm: Term, configuration: Configuration) {
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.configuration = configuration
    }
}

/// Requests entries that were durable on the sender's disk and are damaged.
public struct RepairRequest: Sendable, Equatable {
    public var first: LogIndex
    public var last: LogIndex

    public init(first: LogIndex, last: LogIndex) {
        self.first = first
        self.last = last
    }
}

/// Entries that replace damaged ones.
public struct Repair: Sendable, Equatable {
    public var first: LogIndex
    public var entries: [EntryInfo]

    public init(first: LogIndex, entries: [EntryInfo]) {
        self.first = first
        self.entries = entries
    }
}

/// An exchange about the offsets up to which the members have compacted their logs.
public enum CleaningNote: Sendable, Equatable {
    /// The leader asks for the clean offset, and tells the lowest and the highest one of all members.
    case question(horizon: Int64, highest: Int64)
    case answer(cleanOffset: Int64)
}
