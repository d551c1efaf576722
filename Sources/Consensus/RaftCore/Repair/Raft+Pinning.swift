// SPDX-License-Identifier: Apache-2.0

package import Positions

// Entries that the owner has recorded as durable outside of the log, although they may not be committed.
//
//     pinDurable() ──▶ pinned ──a leader replaces one──▶ its message is ignored ──unpin()──▶ replaced
//
// The leader may have committed them with this replica's acknowledgement. A log never ends before its
// pinned entries unless it is damaged, so a start that finds them missing casts no vote.

extension Raft {
    /// Whether the others can elect a leader without this replica's vote.
    ///
    /// Of two voters, the other one has every committed entry, and needs this one's vote.
    var mayAbstain: Bool { configuration.isJoint || configuration.voters.count != 2 }

    /// Whether the log has lost pinned entries, and has not caught up since.
    package var lacksPinnedEntries: Bool { mayHaveLostEntries && lastIndex < pinnedIndex }

    /// Pins the durable entries, and returns the last one; `nil` if the owner's record has to stay.
    package mutating func pinDurable() -> LogIndex? {
        guard !isPinBlocking, !hasLostEntries, !hasFailed, installing == nil else { return nil }
        guard mayAbstain, !isAlone, !settings.isRelaxed else { return .zero }
        pinnedIndex = durableIndex
        return pinnedIndex
    }

    /// Lets a leader replace the pinned entries, once the owner's record is durably gone.
    package mutating func unpin() { (pinnedIndex, isPinBlocking) = (.zero, false) }

    /// Returns whether the entries from an index on may be removed now; the leader retries otherwise.
    mutating func mayRemove(from index: LogIndex) -> Bool {
        guard index <= min(pinnedIndex, lastIndex) else { return true }
        isPinBlocking = true
        return false
    }
}
