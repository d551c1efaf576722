// SPDX-License-Identifier: Apache-2.0

internal import Positions
internal import RaftCore

/// Checks a core's behaviour from outside, with time measured in the core's ticks.
///
/// The safety checks do not notice a group that is slow, unstable or unresponsive without reason.
struct CoreManners {
    private struct Peer {
        var id: ReplicaID
        var heardAt: Int
        var match = LogIndex.zero
    }

    private(set) var ticks = 0
    private var peers: [Peer] = []
    private var term = Term.zero
    private var role = RoleReport.Role.follower
    private var isQuiet = false
    private var configuration = Configuration(voters: [])
    /// The time at which the leader of this term was last heard.
    private var leaderHeardAt: Int?
    /// The last entry that this term's leader has verified, in messages received by this process.
    private var vouched = LogIndex.zero
    private var commit = LogIndex.zero
    /// The time at which the disk was last idle or completed an operation.
    private var diskMovedAt = 0
    /// The leader's entries that its followers do not have on a majority, with the times of their appends.
    private var unacknowledged: [(index: LogIndex, time: Int)] = []
    /// The longest time that the followers have needed for an entry, since they and their leader last
    /// had all entries.
    private var followerLatencyMax = 0

    init() {}

    /// Starts the checks for a core that has just started.
    init(_ raft: Raft) {
        commit = raft.commit
        term = raft.term
        configuration = raft.configuration
    }

    mutating func tick() { ticks += 1 }

    mutating func diskHasMoved() { diskMovedAt = ticks }

    mutating func hear(_ id: ReplicaID) {
        if let index = peers.firstIndex(where: { $0.id == id }) {
            peers[index].heardAt = ticks
        } else {
            peers.append(Peer(id: id, heardAt: ticks))
        }
    }

    /// Checks a core after each input.
    mutating func check(
        _ raft: Raft, after input: Input, diskIsIdle: Bool
    ) throws(Violation) {
        if diskIsIdle { diskMovedAt = ticks }
        if raft.role != .leader || raft.term != term {
            unacknowledged = []
            followerLatencyMax = 0
        }
        if raft.role == .leader, role != .leader || raft.term != term || isQuiet {
            // A new or woken leader needs time to hear from the others.
            diskMovedAt = ticks
            for index in peers.indices {
                peers[index].heardAt = ticks
                peers[index].match =
                    raft.followers.first { $0.id == peers[index].id }?.match ?? .zero
            }
        }
        if raft.configuration != configuration {
            // The new voters may not have been heard recently.
            configuration = raft.configuration
            for index in peers.indices { peers[index].heardAt = ticks }
        }
        try checkTimeout(raft, after: input)
        try checkVouched(raft, after: input)
        if raft.role == .leader { try checkLeader(raft, after: input) }
        if raft.isQuiet, !isQuiet { try checkQuiet(raft, after: input) }
        if raft.term != term { leaderHeardAt = nil }
        if case .message(let message) = input, message.to == raft.id, message.term == raft.term,
            raft.role == .follower, raft.leader == message.from, message.isFromLeader
        {
            leaderHeardAt = ticks
        }
        switch input {
        case .nodeLost, .nodeSilent, .campaign, .wake: leaderHeardAt = nil
        default: break
        }
        term = raft.term
        role = raft.role
        isQuiet = raft.isQuiet
    }

    /// Checks that a follower does not campaign shortly after hearing the leader.
    private func checkTimeout(_ raft: Raft, after input: Input) throws(Violation) {
        guard case .tick = input, role == .follower, raft.role != .follower,
            let heard = leaderHeardAt
        else { return }
        guard ticks - heard >= raft.settings.electionTicks else {
            throw Violation(
                "\(raft.id) campaigns \(ticks - heard) ticks after it has heard the leader")
        }
    }

    /// Checks that a follower commits only entries that the leader has verified.
    private mutating func checkVouched(
        _ raft: Raft, after input: Input
    ) throws(Violation) {
        if raft.term != term { vouched = .zero }
        if case .message(let message) = input, message.to == raft.id, message.term == raft.term {
            switch message.body {
            case .append(let append): vouched = max(vouched, append.lastIndex)
            // A heartbeat's commit index covers only entries that this replica has acknowledged.
            case .heartbeat(let heartbeat): vouched = max(vouched, heartbeat.commit)
            case .snapshot(let snapshot): vouched = max(vouched, snapshot.lastIndex)
            default: break
            }
        }
        // A snapshot installation may end in a later term than it began.
        if case .snapshotInstalled(let snapshot) = input {
            vouched = max(vouched, snapshot.lastIndex)
        }
        defer { commit = raft.commit }
        guard raft.role != .leader, raft.commit > commit else { return }
        guard raft.commit <= vouched || role == .leader else {
            throw Violation(
                "\(raft.id) commits \(raft.commit), and the leader has vouched for \(vouched)")
        }
    }

    /// Checks that a follower acknowledges only entries that the leader has verified.
    func checkAcknowledged(_ match: LogIndex, by raft: Raft) throws(Violation) {
        guard match <= max(vouched, raft.commit) else {
            throw Violation(
                "\(raft.id) acknowledges \(match), and the leader has vouched for \(vouched)")
        }
    }

    private mutating func checkLeader(_ raft: Raft, after input: Input) throws(Violation) {
        let followers = raft.followers
        // A member that was removed and added again is treated as new.
        for index in peers.indices where !followers.contains(where: { $0.id == peers[index].id }) {
            peers[index].match = .zero
            peers[index].heardAt = ticks
        }
        for follower in followers {
            guard let index = peers.firstIndex(where: { $0.id == follower.id }) else { continue }
            guard follower.match >= peers[index].match else {
                throw Violation(
                    "the leader takes back that \(follower.id) has \(peers[index].match)")
            }
            guard follower.match == peers[index].match || input.isMessage(of: raft.term) else {
                throw Violation(
                    "the leader counts \(follower.match) of \(follower.id), "
                        + "which was not acknowledged in term \(raft.term)")
            }
            peers[index].match = follower.match
        }
        if unacknowledged.last?.index != raft.lastIndex, !followersHave(raft.lastIndex, followers) {
            unacknowledged.append((raft.lastIndex, ticks))
        }
        guard case .tick = input, !raft.isQuiet else { return }
        let limit = 2 * raft.settings.electionTicks + 1
        try checkDisk(of: raft, limit: limit)
        for voters in [configuration.voters, configuration.outgoing] where !voters.isEmpty {
            let heard = voters.count { voter in
                // A voter that was never heard was just added.
                guard let peer = peers.first(where: { $0.id == voter }) else { return true }
                return voter == raft.id || ticks - peer.heardAt <= limit
            }
            guard heard > voters.count / 2 else {
                throw Violation(
                    "\(raft.id) leads, and has heard no majority for \(limit) ticks")
            }
        }
    }

    /// Checks that a leader with a stalled disk steps down if its followers are much faster.
    private mutating func checkDisk(of raft: Raft, limit: Int) throws(Violation) {
        let followers = raft.followers
        if let oldest = unacknowledged.first {
            followerLatencyMax = max(followerLatencyMax, ticks - oldest.time)
        }
        unacknowledged = unacknowledged.filter { !followersHave($0.index, followers) }
        if raft.durableIndex >= raft.lastIndex, followersHave(raft.lastIndex, followers) {
            followerLatencyMax = 0
        }
        let stall = ticks - diskMovedAt
        guard stall > limit + 3 * followerLatencyMax,
            followersHave(raft.durableIndex.next, followers)
        else { return }
        throw Violation("\(raft.id) leads, and its disk has done nothing for \(stall) ticks")
    }

    /// Whether a majority of the voters without the leader has acknowledged an entry.
    private func followersHave(_ index: LogIndex, _ followers: [FollowerReport]) -> Bool {
        [configuration.voters, configuration.outgoing].allSatisfy { voters in
            let count = followers.count { voters.contains($0.id) && $0.match >= index }
            return voters.isEmpty || 2 * count > voters.count
        }
    }

    /// Checks that a replica that falls quiet has committed all of the leader's entries.
    private func checkQuiet(_ raft: Raft, after input: Input) throws(Violation) {
        var index = raft.lastIndex
        if case .message(let message) = input, case .heartbeat(let heartbeat) = message.body {
            index = heartbeat.quietIndex
        }
        guard raft.lastIndex == index, raft.commit == index else {
            throw Violation(
                "\(raft.id) falls quiet at \(index), with \(raft.lastIndex) entries and "
                    + "\(raft.commit) committed")
        }
    }
}

extension Input {
    fileprivate func isMessage(of term: Term) -> Bool {
        if case .message(let message) = self { message.term == term } else { false }
    }
}

extension Message {
    fileprivate var isFromLeader: Bool {
        switch body {
        case .append, .heartbeat, .snapshot: true
        default: false
        }
    }
}
