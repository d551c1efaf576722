// SPDX-License-Identifier: Apache-2.0

public import Positions

/// A replica that is left of a group after others were lost for good.
public struct Survivor: Sendable, Equatable {
    public var id: ReplicaID
    /// The last entry of its log, and that entry's term.
    public var lastIndex: LogIndex
    public var lastTerm: Term
    /// The latest term known to it.
    public var term: Term
    /// The members as it knows them.
    public var configuration: Configuration
    /// Whether it votes: it has not lost entries that it had acknowledged.
    public var votes: Bool
    /// Whether it can lead: it votes, and no entry is damaged.
    public var canLead: Bool
    /// Whether its members lack it as a voter, but that removal is not committed: it can still lead.
    package var isLeaving = false

    public init(
        id: ReplicaID, lastIndex: LogIndex, lastTerm: Term, term: Term,
        configuration: Configuration, votes: Bool = true, canLead: Bool = true
    ) {
        self.id = id
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.term = term
        self.configuration = configuration
        self.votes = votes
        self.canLead = canLead
    }

    /// Whether the log has everything that another one's has (Raft 5.4.1).
    func covers(_ other: Survivor) -> Bool {
        (lastTerm, lastIndex) >= (other.lastTerm, other.lastIndex)
    }
}

/// The replicas that are left of a group, and how it can go on.
///
/// Valid only if no message passes any more between the survivors and the lost replicas, and if the
/// survivors were all in the given states at one moment.
public enum Survivors {
    /// The way in which a group gets its next leader.
    public enum Outlook: Sendable, Equatable {
        /// The survivors elect one by themselves.
        case election
        /// No majority is left: this replica has the newest log, and can be made the only voter
        /// (``Input/restore(learners:term:)``).
        case restoration(ReplicaID)
        /// No majority is left, and the newest log of all, this replica's, is damaged. Any other one
        /// could contradict entries that this replica has committed. Also if this replica has only failed,
        /// and may have a majority again without the newest one.
        case damage(ReplicaID)
        /// No replica is left.
        case loss
    }

    /// The number of terms to skip in a restoration.
    ///
    /// Lost replicas may have led terms that no survivor knows, and clients ignore leaders of lower
    /// terms than they have seen.
    package static let termGap: UInt64 = 1000

    /// Decides how a group goes on.
    public static func outlook(of survivors: [Survivor]) -> Outlook {
        guard let newest = newest(of: survivors) else { return .loss }
        if survivors.contains(where: { canBeElected($0, by: survivors) }) { return .election }
        guard newest.canLead else { return .damage(newest.id) }
        // After a restart these could elect a second leader before they hear of the restoration.
        let others = survivors.filter { $0.id != newest.id }
        let rival = others.first { candidate in
            candidate.isElected(by: others.filter { !$0.votes || candidate.covers($0) }.map(\.id))
        }
        return rival.map { .damage($0.id) } ?? .restoration(newest.id)
    }

    /// The survivor with the newest log; of several, one that can lead, then a voter.
    public static func newest(of survivors: [Survivor]) -> Survivor? {
        func rank(_ survivor: Survivor) -> (Term, LogIndex, Int, Int, ReplicaID) {
            (
                survivor.lastTerm, survivor.lastIndex, survivor.canLead ? 1 : 0,
                survivor.configuration.isVoter(survivor.id) ? 1 : 0, survivor.id
            )
        }
        return survivors.max { rank($0) < rank($1) }
    }

    /// The term of a restoration, above all terms that the survivors know.
    public static func nextTerm(after survivors: [Survivor], known: Term = .zero) -> Term {
        let latest = survivors.map { max($0.term, $0.lastTerm) }.max() ?? .zero
        return Term(min(Term.max.rawValue - 1, max(latest, known).rawValue + termGap))
    }

    /// Whether the survivors can give a replica the majorities that it needs.
    private static func canBeElected(_ candidate: Survivor, by survivors: [Survivor]) -> Bool {
        let granting = survivors.filter { $0.votes && candidate.covers($0) }.map(\.id)
        return candidate.canLead && candidate.isElected(by: granting)
    }
}

extension Survivor {
    /// Whether this replica is a voter, for whom the votes of some replicas are enough.
    fileprivate func isElected(by granting: [ReplicaID]) -> Bool {
        func isMajority(of voters: [ReplicaID]) -> Bool {
            voters.isEmpty || voters.count(where: granting.contains) > voters.count / 2
        }
        return (configuration.isVoter(id) || isLeaving) && isMajority(of: configuration.voters)
            && isMajority(of: configuration.outgoing)
    }
}
