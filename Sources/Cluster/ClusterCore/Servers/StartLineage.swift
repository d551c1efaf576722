// SPDX-License-Identifier: Apache-2.0

/// The identity of one start of a store's server.
public struct StartID: Sendable, Hashable {
    /// The number of the start: a counter in the store, which is raised before anything else.
    public var incarnation: UInt64
    /// A random number for this start, by which two copies of one store differ.
    public var mark: UInt64

    /// The start with these values.
    public init(incarnation: UInt64, mark: UInt64) {
        self.incarnation = incarnation
        self.mark = mark
    }

    /// The start that stands for the admission of a store, before its server has started as a member.
    public static let admission = StartID(incarnation: 0, mark: 0)
}

/// The starts of a store, any of which may be the latest one that its cluster has recorded.
///
///     asked to record 5    ──▶ 4 5         the answer may be lost
///     5 is recorded        ──▶ 5
///     crashes as 6 and 7   ──▶ 5           nobody was asked
///     asked to record 8    ──▶ 5 8
///
/// A copy that was made earlier lacks the recorded start, however often it starts: only the store
/// itself learns the random marks of its later starts.
public struct StartLineage: Sendable, Equatable {
    /// The limit of starts, which all fit into the first message between servers.
    public static let countMax = 64

    /// The latest start that is known to be recorded, and all later ones that may be; ascending.
    public private(set) var starts: [StartID]

    /// A lineage whose first start is recorded.
    public init(since recorded: StartID = .admission) { starts = [recorded] }

    /// A lineage with these starts; `nil` if they are none, too many or not ascending.
    public init?(_ starts: [StartID]) {
        guard 1...Self.countMax ~= starts.count,
            zip(starts, starts.dropFirst()).allSatisfy({ $0.incarnation < $1.incarnation })
        else { return nil }
        self.starts = starts
    }

    /// Adds a start before the cluster is asked to record it.
    public mutating func add(_ start: StartID) {
        guard let last = starts.last, last != start else { return }
        precondition(start.incarnation > last.incarnation, "each start raises the incarnation")
        // Without the first start, the store would pass for a newer one than it is.
        if starts.count == Self.countMax { starts.remove(at: 1) }
        starts.append(start)
    }

    /// Forgets the starts before one that is recorded: the cluster never goes back to them.
    public mutating func confirm(_ recorded: StartID) {
        guard let index = starts.firstIndex(of: recorded) else { return }
        starts.removeFirst(index)
    }

    /// Whether the store has all that its server did until a recorded start, as far as its starts tell.
    ///
    /// - Parameter recorded: The latest start in a state of the cluster. It may be older than the
    ///   lineage: then the state is, and tells nothing.
    public func includes(_ recorded: StartID) -> Bool {
        recorded.incarnation < starts[0].incarnation || starts.contains(recorded)
    }
}
