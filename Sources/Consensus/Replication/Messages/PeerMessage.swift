// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import RaftCore
public import Records

/// A message between replicas: the core's message, its group, and the entries' content.
public struct PeerMessage: Sendable, Equatable {
    /// The group of both replicas.
    public var group: RaftGroupID
    /// The core's message.
    public var message: Message
    /// The content of the message's entries, in the same order; empty for other messages.
    public var entries: [LogEntry]
    /// The offset of the first record left in the leader's log; only for snapshots.
    public var offset: Offset
    /// The payloads of the states that apply at that offset; only for snapshots.
    package var states: [[UInt8]] = []
    /// A note for the shell; the core's message then has the ``noteBody``.
    package var archiveNote: ArchiveNote?
    /// Whether the entries are for a replica that is being built or is far behind.
    ///
    /// The entries of other messages are sent first. This property is not sent.
    public var isCopy = false

    /// A body that the core ignores.
    package static let noteBody = Message.Body.cleaning(.answer(cleanOffset: 0))

    /// Creates a message.
    public init(
        group: RaftGroupID, message: Message, entries: [LogEntry] = [], offset: Offset = .zero
    ) {
        self.group = group
        self.message = message
        self.entries = entries
        self.offset = offset
    }
}

/// All messages from one node to another at one moment, for all their shared groups.
///
/// Without messages it is a sign of life.
public struct NodeMessage: Sendable, Equatable {
    /// The sender's node id.
    public var from: UInt64
    /// Incremented with each start of the sender.
    public var incarnation: UInt64
    /// The receiver's node id.
    public var to: UInt64
    /// The cluster of both nodes; messages from other clusters are dropped.
    public var cluster: UInt64
    /// The messages, in the order of sending.
    public var messages: [PeerMessage]

    /// Creates a message.
    public init(
        from: UInt64, incarnation: UInt64, to: UInt64, cluster: UInt64, messages: [PeerMessage]
    ) {
        self.from = from
        self.incarnation = incarnation
        self.to = to
        self.cluster = cluster
        self.messages = messages
    }
}

extension LogEntry {
    /// Returns the entry's description for the core.
    ///
    /// - Throws: If the entry is a configuration that cannot be decoded, or an impossible skip.
    func info() throws(PeerMessageError) -> EntryInfo {
        let kind: EntryInfo.Kind
        switch self.kind {
        case .noOp: kind = .noOp
        case .configuration:
            let words = payload.array
            guard let configuration = Configuration(encoded: words[...]) else {
                throw .malformed("a configuration")
            }
            kind = .configuration(configuration)
        default: kind = .data
        }
        guard (1...Int(Int32.max)).contains(span) else { throw .malformed("a skip") }
        var info = EntryInfo(term: term, size: size, kind: kind)
        info.span = span
        return info
    }
}

/// Why bytes cannot be decoded as a message.
public enum PeerMessageError: Error, Sendable, Equatable {
    case unsupported(version: Int)
    /// The field that was invalid.
    case malformed(String)
}
