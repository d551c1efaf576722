// SPDX-License-Identifier: Apache-2.0

public import Positions

/// An event that a replica processes.
public enum Input: Sendable, Equatable {
    /// One tick has passed, the unit of time in ``RaftSettings``.
    case tick
    /// A message from a peer.
    case message(Message)

    // Disk completions.

    /// The hard state of this version, and of all earlier versions, is durable.
    case hardStateSaved(version: UInt64)
    /// All entries up to `through` that were written in this epoch are durable.
    ///
    /// The epoch is that of the last ``Effect/append(_:)`` performed when the sync *began*: a sync
    /// that began before a truncation does not cover entries written after it.
    case entriesStored(through: LogIndex, epoch: UInt64)
    /// The disk was full, so entries of an ``Effect/append(_:)`` were not written; the log ends at
    /// `last` and accepts appends again later.
    case entriesRefused(last: LogIndex)
    /// The disk has failed; entries that were not durable are lost.
    case storageFailed

    // Requests from callers.

    /// The leader's log holds these new entries, appended after the last one in the leader's own
    /// term.
    ///
    /// Only allowed while ``Raft/proposalRefusal(expecting:bytes:)`` returns `nil`; check that
    /// first.
    case appended([EntryInfo])
    /// Requests the commit index for a linearizable read.
    case read(ReadID)
    /// Requests a change of members.
    case changeMembers(voters: [ReplicaID], learners: [ReplicaID])
    /// Requests a transfer of leadership.
    case transfer(to: ReplicaID)
    /// Starts an election, if allowed: when a group of one replica is created, or by hand.
    case campaign
    /// Makes this replica the only voter of its group, in this term or later.
    ///
    /// Only after the majority of the voters was lost for good, for the replica that
    /// ``Survivors/outlook(of:)`` names. Ignored if the replica cannot lead, or knows the term.
    case restore(learners: [ReplicaID], term: Term)

    // Completions from the shell.

    /// The shell has read and sent entries for ``Effect/sendStored(_:)``; none if `last` is before
    /// `first`.
    case storedSent(to: ReplicaID, first: LogIndex, last: LogIndex, term: Term)
    /// The log was durably reset to begin after this snapshot.
    case snapshotInstalled(Snapshot)
    /// Retention has removed the entries up to `lastGone` from the front of the log.
    case logStartMoved(lastGone: LogIndex)
    /// Compaction has changed committed entries up to an index; they are read from the log from now on.
    case cleaned(through: LogIndex)
    /// Committed entries have become unreadable; the replica goes on in its role.
    case damaged(first: LogIndex, last: LogIndex)
    /// Damaged entries were durably rewritten.
    case repaired(first: LogIndex, last: LogIndex)

    // Events from the node.

    /// The connection to a node has closed.
    case nodeLost(UInt64)
    /// A node has been silent for too long, but its messages may only be late.
    case nodeSilent(UInt64)
    /// Wakes a quiet group.
    case wake
}

/// Identifies a pending read of one replica.
public struct ReadID: Hashable, Sendable {
    public var rawValue: UInt64

    public init(_ value: UInt64) { rawValue = value }
}
