// SPDX-License-Identifier: Apache-2.0

public import Positions

/// The term, size and kind of an entry, without its content.
public struct EntryInfo: Sendable, Equatable {
    /// The purpose of an entry.
    public enum Kind: Sendable, Equatable {
        /// Data from a caller.
        case data
        /// The first entry of a new leader, which lets it commit earlier entries (Raft section 8).
        case noOp
        /// Changes the members from this entry on.
        indirect case configuration(Configuration)
    }

    /// The term in which a leader created the entry.
    public var term: Term
    /// The approximate size on the wire and in memory, in bytes.
    public var size: Int
    /// The entry's purpose.
    public var kind: Kind
    /// The number of indexes that it covers.
    ///
    /// More than one for committed entries of one term that compaction has removed.
    public var span = 1

    /// Creates the description of an entry.
    public init(term: Term, size: Int, kind: Kind = .data) {
        self.term = term
        self.size = size
        self.kind = kind
    }

    /// The new members, if the entry is a configuration.
    public var configuration: Configuration? {
        if case .configuration(let configuration) = kind { configuration } else { nil }
    }
}

extension [EntryInfo] {
    /// The number of indexes that consecutive entries cover.
    public var span: Int { reduce(0) { $0 + $1.span } }
}
