// SPDX-License-Identifier: Apache-2.0

internal import RaftCore
internal import Records

/// Finds out which replicas of a partition keep up with its leader, so that consumers may read from
/// them.
///
/// The log thread asks once a second. A leader expects of followers what was committed a second ago. A
/// follower gives itself more time, so that consumers are not sent to and fro.
struct FollowerWatch {
    /// The time in which a follower gets what its leader had committed, in milliseconds.
    static let lagMax: Int64 = 5000

    /// The commit index at the last call on a leader, and its term.
    private var committed: (term: Term, index: LogIndex)?
    /// The leader's commit index at a time, which the follower is to reach.
    private var goal = (index: LogIndex.zero, time: Int64.min)

    /// The servers whose replicas keep up; none unless this replica has led for a second.
    mutating func followers(of raft: Raft) -> [UInt32] {
        guard raft.isReady else {
            committed = nil
            return []
        }
        let before = committed
        committed = (raft.term, raft.commit)
        guard let before, before.term == raft.term else { return [] }
        return raft.followers.filter { $0.isInSync && $0.match >= before.index }
            .compactMap { UInt32(exactly: $0.id.node) }
    }

    /// Whether a follower has lagged behind its leader for too long.
    mutating func lags(_ raft: Raft, at time: Int64) -> Bool {
        lags(commit: raft.commit, announced: raft.announcedCommit, at: time)
    }

    mutating func lags(commit: LogIndex, announced: LogIndex, at time: Int64) -> Bool {
        if commit >= goal.index {
            goal = (announced, time)
            return false
        }
        return time - goal.time > Self.lagMax
    }
}
