// SPDX-License-Identifier: Apache-2.0

public import Positions

/// An action that the shell performs for a replica.
///
/// Begin effects in the given order; none waits for the completion of an earlier one. The core
/// holds back whatever depends on the disk (a vote, an acknowledgement, the leader's own count
/// towards a quorum) until the disk's completion arrives as an input.
public enum Effect: Sendable, Equatable {
    /// Save the term and the vote, in order; then give ``Input/hardStateSaved(version:)``.
    case saveHardState(HardState, version: UInt64)
    /// Write and sync entries; then give ``Input/entriesStored(through:epoch:)``.
    ///
    /// Writes to one log begin and complete in order. Report a failure by
    /// ``Input/entriesRefused(last:)`` or ``Input/storageFailed`` before any other input, and still
    /// perform the effects that follow.
    case append(AppendRequest)
    /// Send this message to the peer, with the content of its entries.
    case send(Message)
    /// Read entries from the log and send them to the peer; for an append, then give
    /// ``Input/storedSent(to:first:last:term:)``.
    case sendStored(StoredRequest)
    /// All entries up to this index are committed.
    case commit(LogIndex)
    /// The role, the leader or the term has changed.
    case roleChanged(RoleReport)
    /// The members have changed; the configuration may not be committed yet.
    case membersChanged(Configuration)
    /// The read may be served at this index, which covers all entries committed before the request.
    case readReady(ReadID, LogIndex)
    /// The read failed; the caller may retry it at the leader.
    case readFailed(ReadID)
    /// A change of members has ended: refused, or done if `nil`.
    case changeEnded(ChangeRefusal?)
    /// A transfer has ended: another replica leads, or this one continues to lead.
    case transferEnded
    /// Reset the log to begin after this snapshot; then give ``Input/snapshotInstalled(_:)``.
    case installSnapshot(Snapshot, from: ReplicaID)
    /// Overwrite damaged entries; then give ``Input/repaired(first:last:)``.
    case repair(first: LogIndex, entries: [EntryInfo])
    /// An event for logs and metrics.
    case observed(Observation)
}

/// The state that a replica must save before it replies (Raft figure 2).
public struct HardState: Sendable, Equatable {
    /// The latest term known to the replica.
    public var term: Term
    /// The candidate that received this replica's vote in that term.
    public var vote: ReplicaID?

    public init(term: Term = .zero, vote: ReplicaID? = nil) {
        self.term = term
        self.vote = vote
    }
}

/// A request to write entries to the log.
public struct AppendRequest: Sendable, Equatable {
    /// The index of the first entry to write.
    ///
    /// If ``truncates`` is set, remove the log's entries from this index on first.
    public var first: LogIndex
    /// The first one spans fewer indexes than in the message if the log has the others.
    public var entries: [EntryInfo]
    /// Whether the log holds conflicting entries from ``first`` on.
    public var truncates: Bool
    /// The number of entries to skip in the message being received; `nil` if the core created the
    /// entries itself (no-ops and configurations).
    public var skippedOfMessage: Int?
    /// Incremented with each truncation.
    public var epoch: UInt64

    public init(
        first: LogIndex, entries: [EntryInfo], truncates: Bool, skippedOfMessage: Int?,
        epoch: UInt64
    ) {
        self.first = first
        self.entries = entries
        self.truncates = truncates
        self.skippedOfMessage = skippedOfMessage
        self.epoch = epoch
    }

    /// The index of the last entry to write.
    public var last: LogIndex { LogIndex(first.rawValue + UInt64(entries.span) - 1) }
}

/// A request to send entries that are too old for the core to know their sizes.
public struct StoredRequest: Sendable, Equatable {
    public var to: ReplicaID
    /// The term of the message: the leader's term at the time of the request.
    public var term: Term
    public var first: LogIndex
    /// The last entry to send at most, if each one spans one index: an append is limited to as many
    /// entries, whatever they span.
    public var last: LogIndex
    /// The maximum number of bytes to send; the first entry is always sent.
    public var bytesMax: Int
    /// The other fields of an append; `nil` if the entries are for a repair.
    public var append: Envelope?
    /// Whether new entries cannot be committed until the member has these.
    public var isUrgent = false

    /// The fields of an append that the entries do not determine.
    public struct Envelope: Sendable, Equatable {
        /// Zero if the entry is too old for the core to know; the shell then reads it from the log.
        public var previousTerm: Term
        public var commit: LogIndex
    }
}

/// The role, term and leader of a replica.
public struct RoleReport: Sendable, Equatable {
    public enum Role: Sendable, Equatable { case follower, preCandidate, candidate, leader }

    public var role: Role
    public var term: Term
    /// The leader, if known.
    public var leader: ReplicaID?

    public init(role: Role, term: Term, leader: ReplicaID?) {
        self.role = role
        self.term = term
        self.leader = leader
    }
}

/// Why a leader refuses proposals.
public enum ProposalRefusal: Error, Sendable, Equatable {
    case notLeader(leader: ReplicaID?)
    /// The caller has validated the entries in another term.
    case staleTerm(Term)
    /// A leadership transfer is in progress.
    case transferring
    /// The uncommitted entries exceed ``RaftSettings/uncommittedBytesMax``.
    case tooMuchUncommitted
    /// The replica's disk has failed.
    case storageFailed
}

/// Why a leader refuses a change of members.
public enum ChangeRefusal: Error, Sendable, Equatable {
    case notLeader(leader: ReplicaID?)
    /// The previous change is not committed or not complete.
    case changeInProgress
    /// The leader has not committed an entry of its own term yet (Ongaro, raft-dev 2015).
    case leaderIsNew
    /// A future voter is too far behind; it has to catch up as a learner first.
    case notCaughtUp(ReplicaID)
    case transferring
    case noVoters
    case tooManyMembers
}

/// An event for logs and metrics.
public enum Observation: Sendable, Equatable {
    case electionStarted(term: Term, isPreVote: Bool)
    case becameLeader(term: Term)
    case steppedDown(term: Term, StepDownReason)
    case truncated(from: LogIndex)
    case probing(ReplicaID)
    case sentSnapshot(to: ReplicaID)
    /// The log was reset to begin after this entry.
    case installedSnapshot(lastIndex: LogIndex)
    case fellQuiet
    case woke
    /// The leader counts on entries that the log does not have: it is an older copy.
    case lostEntries
    /// The replica has stopped as after ``Input/storageFailed``.
    case halted(HaltReason)

    /// A contradiction that only damaged or replaced files can cause.
    public enum HaltReason: Sendable, Equatable {
        case twoLeaders
        /// The leader has another entry in place of a committed one.
        case committedConflict
        /// An entry of the leader has a lower term than the one before it here.
        case fallingTerm
        /// A repaired entry changes the members, which the replica has not known since its start.
        case membersWereUnreadable
    }

    public enum StepDownReason: Sendable, Equatable {
        case higherTerm
        /// The leader did not hear from a majority for an election timeout.
        case quorumLost
        /// The disk completed no write for an election timeout, and the followers are much faster.
        case storageStalled
        case storageFailed
        case removed
        case noRoom
    }
}
