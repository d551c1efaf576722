// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Deferred entries: a commit needs only a majority, so the other followers can take new entries in
// batches, which share a message and a sync.
//
//     entries              1   2   3   4   5   6
//     preferred follower   1   2   3   4   5   6      one message and one sync each
//     spare follower               1-3         4-6    one message and one sync for each batch
//
// A follower cannot tell a deferred entry from a delayed message, so no rule of Raft changes. The
// shell bounds the delay: it calls ``sendDeferredEntries(into:)`` soon after ``hasDeferredEntries``
// is set. The idea is the "thrifty" mode of Moraru et al., "There Is More Consensus in Egalitarian
// Parliaments", 2013.
extension Raft {
    /// The size of a follower's deferred entries at which they are sent at once, in bytes.
    private static let deferredBytesMax: UInt64 = 64 << 10

    /// Ranks the nodes of a leader's followers, the most preferred one first.
    ///
    /// A leader defers no entries for a node that is not listed. A new leader has an empty list.
    package mutating func rankFollowers(by nodes: [UInt64]) {
        if leads { leadership.ranking = nodes }
    }

    /// Whether this replica leads, and has a majority with the responding voters that rank above a
    /// follower.
    package func isSpare(_ follower: ReplicaID) -> Bool {
        guard leads, !leadership.isDiskBehind,
            let rank = leadership.ranking.firstIndex(of: follower.node)
        else { return false }
        return configuration.hasMajority { voter in
            voter == id || leadership.ranking[..<rank].contains(voter.node) && isResponding(voter)
        }
    }

    private func isResponding(_ follower: ReplicaID) -> Bool {
        leadership.progress.contains {
            $0.id == follower && $0.state == .replicate && ($0.isActive || $0.wasActive)
        }
    }

    /// Whether a member's unsent entries may wait for later ones.
    func mayDefer(to number: Int) -> Bool {
        guard !leadership.ranking.isEmpty, leadership.transfer == nil, !settings.announcesCommits
        else { return false }
        let progress = leadership.progress[number]
        guard progress.state == .replicate, progress.next <= lastIndex else { return false }
        // A member that lacks older entries is catching up, and must not be held back.
        guard progress.isDeferred || progress.next > commit else { return false }
        let bytes = entries.bytes(upTo: lastIndex) - entries.bytes(upTo: progress.next.previous)
        return bytes < Self.deferredBytesMax && isSpare(progress.id)
    }

    /// Sends all deferred entries, as far as the windows allow.
    package mutating func sendDeferredEntries(into effects: inout [Effect]) {
        hasDeferredEntries = false
        guard leads else { return }
        for number in leadership.progress.indices where leadership.progress[number].isDeferred {
            sendMissing(to: number, into: &effects)
        }
    }
}
