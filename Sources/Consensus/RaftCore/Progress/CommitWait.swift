// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// How long a leader has waited for its next commit, and which voters lack the entry that it needs.
struct CommitWait: Sendable {
    /// The last entry of a follower's log; a greater value is more up to date (Raft 5.4.1).
    struct LogEnd: Sendable, Comparable {
        var term: Term
        var index: LogIndex

        static func < (first: LogEnd, second: LogEnd) -> Bool {
            (first.term, first.index) < (second.term, second.index)
        }
    }

    /// The commit index at which the wait began.
    var commit = LogIndex.zero
    var ticks = 0
    /// Whether the leader has told another voter to campaign.
    var hasGivenWay = false
    /// The entry about which the leader has asked the voters; `nil` before it asks.
    private var askedIndex: LogIndex?
    /// The voters that have replied that they lack this entry; never iterated.
    private(set) var lacking: [ReplicaID: LogEnd] = [:]

    init(commit: LogIndex = .zero) { self.commit = commit }

    /// Forgets the earlier replies, because the leader asks the voters again.
    mutating func beginCheck(of index: LogIndex) {
        askedIndex = index
        lacking = [:]
    }

    /// Notes that a follower has rejected an append because it lacks the entry at `index`.
    mutating func noteRejection(of index: LogIndex, by follower: ReplicaID, end: LogEnd) {
        if index == askedIndex { lacking[follower] = end }
    }
}
