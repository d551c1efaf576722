// SPDX-License-Identifier: Apache-2.0

/// The voters and learners of a group.
///
/// A change of voters goes through a *joint* configuration, in which the majorities of the old and
/// of the new voters must agree separately (Ongaro's thesis, 4.3). A configuration takes effect
/// when its entry is appended, and is reverted if the entry is truncated.
///
/// All lists are sorted and without duplicates. A learner is not in ``voters``; in a joint
/// configuration it may be in ``outgoing``, and votes until the joint configuration ends.
public struct Configuration: Sendable, Equatable {
    /// The voters; in a joint configuration, the new voters.
    public internal(set) var voters: [ReplicaID]
    /// The old voters in a joint configuration; empty otherwise.
    public internal(set) var outgoing: [ReplicaID]
    /// Replicas that receive all entries but have no vote.
    public internal(set) var learners: [ReplicaID]

    /// The maximum number of replicas in a configuration.
    public static let membersMax = 32

    /// Creates a configuration; a joint one if `outgoing` is not empty.
    public init(
        voters: [ReplicaID], outgoing: [ReplicaID] = [], learners: [ReplicaID] = []
    ) {
        self.voters = Self.sorted(voters)
        self.outgoing = Self.sorted(outgoing)
        self.learners = Self.sorted(learners).filter { !voters.contains($0) }
    }

    /// Whether decisions need two majorities.
    public var isJoint: Bool { !outgoing.isEmpty }

    /// All voters and learners, sorted.
    public var members: [ReplicaID] { Self.sorted(voters + outgoing + learners) }

    /// Whether a replica votes, in either majority.
    public func isVoter(_ id: ReplicaID) -> Bool { voters.contains(id) || outgoing.contains(id) }

    /// Whether a replica is a voter or a learner.
    public func contains(_ id: ReplicaID) -> Bool { isVoter(id) || learners.contains(id) }

    /// Whether the voters that meet a condition are a majority; in a joint configuration, of both sets.
    func hasMajority(where condition: (ReplicaID) -> Bool) -> Bool {
        2 * voters.count(where: condition) > voters.count
            && (!isJoint || 2 * outgoing.count(where: condition) > outgoing.count)
    }

    /// Returns the joint configuration between this one and `target`.
    func joined(with target: Configuration) -> Configuration {
        Configuration(voters: target.voters, outgoing: voters, learners: target.learners)
    }

    /// The final configuration, after a joint one.
    var settled: Configuration { Configuration(voters: voters, learners: learners) }

    private static func sorted(_ ids: [ReplicaID]) -> [ReplicaID] {
        var sorted: [ReplicaID] = []
        for id in ids.sorted() where sorted.last != id { sorted.append(id) }
        return sorted
    }
}

extension Configuration: CustomStringConvertible {
    public var description: String {
        func list(_ ids: [ReplicaID]) -> String {
            "(" + ids.map(\.description).joined(separator: " ") + ")"
        }
        var text = list(voters)
        if isJoint { text += "&" + list(outgoing) }
        if !learners.isEmpty { text += " learners " + list(learners) }
        return text
    }
}
