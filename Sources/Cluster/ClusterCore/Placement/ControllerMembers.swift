// SPDX-License-Identifier: Apache-2.0

/// The members of the controller's group.
public enum ControllerMembers {
    /// The claim of a server to a vote, the strongest first.
    private enum Claim: Comparable {
        case voter
        /// A voter that is silent or in maintenance, and is expected back.
        case absentVoter
        case learner
        case learnerInMaintenance
        /// Lost and drained voters keep their votes while no other server can take them.
        case lostVoter
        case drainedVoter
        /// A learner that is drained, or is silent and cannot catch up.
        case unfit
    }

    private typealias Candidate = (server: ServerLoad, claim: Claim)

    /// Chooses the voters; all other servers are learners, so each has the whole state.
    ///
    /// One of one or two servers votes, three of three or four, and five from five on; drained
    /// servers do not count. The number rises only once enough servers answer, since a change of
    /// members waits for each new voter. A voter stays one unless it is drained, lost or one too
    /// many, or the ``RackSpread`` needs its vote in another rack.
    ///
    /// - Parameters:
    ///   - servers: The servers that should be members.
    ///   - voters: The present voters.
    ///   - lost: The servers that have been silent for too long.
    public static func choose(
        from servers: [ServerLoad], voters: [UInt32], lost: Set<UInt32> = []
    ) -> ReplicaSet {
        // Each server has the metadata log anyway, so its load and space do not count.
        let servers = servers.map {
            ServerLoad(
                number: $0.number, rack: $0.rack, mode: $0.mode,
                isSilent: $0.isSilent || lost.contains($0.number))
        }
        var rest: [Candidate] = servers.map {
            ($0, claim(of: $0, votes: voters.contains($0.number), isLost: lost.contains($0.number)))
        }
        let present = servers.filter { voters.contains($0.number) }
        let count = voterCount(of: rest, present: present.count)
        var chosen: [ServerLoad] = []
        func rank(_ candidate: Candidate) -> (Claim, Int, UInt32) {
            let neighbours = chosen.count { $0.rack == candidate.server.rack }
            return (candidate.claim, neighbours, candidate.server.number)
        }
        while chosen.count < count,
            let best = rest.indices.min(by: { rank(rest[$0]) < rank(rest[$1]) })
        {
            chosen.append(rest.remove(at: best).server)
        }
        // A change to voters without a majority would stop the group.
        if !present.isEmpty, 2 * chosen.count(where: \.isSilent) >= chosen.count {
            chosen = present
        }
        let voters = RackSpread(servers).spread(chosen.map(\.number)).sorted()
        return ReplicaSet(
            voters: voters,
            learners: servers.map(\.number).filter { !voters.contains($0) }.sorted())
    }

    private static func claim(of server: ServerLoad, votes: Bool, isLost: Bool) -> Claim {
        if server.mode == .draining { return votes ? .drainedVoter : .unfit }
        guard votes else {
            return server.isSilent
                ? .unfit : server.mode == .open ? .learner : .learnerInMaintenance
        }
        if isLost { return .lostVoter }
        return server.isSilent || server.mode != .open ? .absentVoter : .voter
    }

    private static func voterCount(of candidates: [Candidate], present: Int) -> Int {
        func count(among servers: Int) -> Int { servers < 3 ? 1 : servers < 5 ? 3 : 5 }
        let goal = count(among: candidates.count { $0.server.mode != .draining })
        let able = candidates.count { $0.claim <= .learner || $0.claim == .lostVoter }
        return min(goal, max(present, count(among: able)))
    }
}
