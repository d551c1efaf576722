// SPDX-License-Identifier: Apache-2.0

public import Positions

/// The state that a replica finds on disk at startup.
public struct RaftStart: Sendable, Equatable {
    /// The term and vote from the journal.
    public var hardState = HardState()
    /// The last entry removed from the front of the log, and its term.
    public var startIndex = LogIndex.zero
    public var startTerm = Term.zero
    /// The last entry of the log.
    public var lastIndex = LogIndex.zero
    /// The first entry of each term, ascending.
    public var termStarts: [TermStart] = []
    /// The last known commit index; an optional hint.
    public var commit = LogIndex.zero
    /// The members as of the log's start, or the initial members of a new group.
    public var configuration = Configuration(voters: [])
    /// The entries that change the members, ascending; of the committed ones, only the last is
    /// required.
    public var configurations: [IndexedConfiguration] = []
    /// Entries that were durable and are unreadable.
    public var damaged: [DamagedRange] = []
    /// Whether the replica may have lost entries that it reported durable
    /// (``RaftSettings/isRelaxed``).
    public var mayHaveLostEntries = false
    /// Whether the log is a new copy, which replaces one that was lost or damaged.
    ///
    /// The replica neither votes nor leads until it has caught up, whichever members its log names.
    public var isRebuilding = false
    /// The last entry that the owner has recorded after ``Raft/pinDurable()``.
    package var pinnedIndex = LogIndex.zero
    /// The members that the earlier copy knew, if any.
    public var formerMembers: [ReplicaID] = []

    public init() {}

    /// Whether a replica is the only voter by the latest configuration, committed or not.
    public func isOnlyVoter(_ id: ReplicaID) -> Bool {
        let latest = configurations.last?.configuration ?? configuration
        return latest.voters == [id] && !latest.isJoint && !isRebuilding
    }

    /// A term and its first entry.
    public struct TermStart: Sendable, Equatable {
        public var term: Term
        public var first: LogIndex

        public init(term: Term, first: LogIndex) {
            self.term = term
            self.first = first
        }
    }

    /// A configuration and the index of its entry.
    public struct IndexedConfiguration: Sendable, Equatable {
        public var index: LogIndex
        public var configuration: Configuration

        public init(index: LogIndex, configuration: Configuration) {
            self.index = index
            self.configuration = configuration
        }
    }

    /// A range of unreadable entries.
    public struct DamagedRange: Sendable, Equatable {
        public var first: LogIndex
        public var last: LogIndex
        /// Whether the terms of all entries in the range are known, from their headers or their
        /// neighbours.
        public var termsAreKnown: Bool

        public init(first: LogIndex, last: LogIndex, termsAreKnown: Bool) {
            self.first = first
            self.last = last
            self.termsAreKnown = termsAreKnown
        }
    }
}
