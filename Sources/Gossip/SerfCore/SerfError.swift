// SPDX-License-Identifier: Apache-2.0

public import SwimCore

/// Why a command or the creation of a node failed.
public enum SerfError: Error, Sendable, Equatable {
    /// The node has not started, is leaving, or has ended.
    case notRunning(Serf.Phase)
    /// A node's name is empty or longer than 255 bytes.
    case invalidName(size: Int)
    /// The encoded tags exceed the limit, in bytes.
    case tagsTooLarge(size: Int, limit: Int)
    /// A user event exceeds the limit, in bytes.
    case eventTooLarge(size: Int, limit: Int)
    /// An encoded query exceeds the limit, in bytes.
    case queryTooLarge(size: Int, limit: Int)
    /// An encoded answer exceeds the limit, in bytes.
    case responseTooLarge(size: Int, limit: Int)
    /// Names that begin with `_serf_` are reserved.
    case reservedName(String)
    /// None of the addresses could be joined.
    case joinFailed([JoinFailure])
    /// Too many addresses, or too many commands in progress.
    case tooMany(limit: Int)
    /// No member has this name.
    case unknownMember(String)
    /// A node cannot force itself to leave; ``Serf/Command/leave`` does that.
    case ownName
    /// The query is unknown, or its deadline has passed.
    case queryOver
    /// The query has already been answered.
    case alreadyAnswered
    /// The broadcast was not sent within the timeout.
    case broadcastTimedOut
    /// Encryption is off, so no keys can be changed or listed.
    case noKeyring
    /// A key must have 16, 24 or 32 bytes.
    case keySize(Int)
    /// A keyring must hold at least one key and at most `limit`.
    case keyCount(limit: Int)
    /// The key is not in the keyring.
    case keyNotInstalled
    /// The primary key cannot be removed.
    case keyIsPrimary
    /// The node stopped before the command ended.
    case stopped(StopReason)
}

extension SerfError: CustomStringConvertible {
    /// A description in one sentence, without any key.
    public var description: String {
        switch self {
        case .notRunning(.new): "the node has not started"
        case .notRunning(.leaving): "the node is leaving"
        case .notRunning: "the node has stopped"
        case .invalidName(let size): "a node name must have 1 to 255 bytes, not \(size)"
        case .tagsTooLarge(let size, let limit):
            Self.tooLarge("the size of the tags is", size, limit)
        case .eventTooLarge(let size, let limit): Self.tooLarge("the event size is", size, limit)
        case .queryTooLarge(let size, let limit): Self.tooLarge("the query size is", size, limit)
        case .responseTooLarge(let size, let limit):
            Self.tooLarge("the response size is", size, limit)
        case .reservedName(let name): "'\(name)' begins with the reserved prefix _serf_"
        case .joinFailed(let failures):
            // Sorted, so that repeated failures have the same description: they end in any order.
            failures.isEmpty
                ? "no address could be joined"
                : "no address could be joined: "
                    + failures.map { "\($0.endpoint): \($0.reason)" }.sorted()
                    .joined(separator: "; ")
        case .tooMany(let limit): "more than \(limit) concurrent operations"
        case .unknownMember(let name): "no member is named '\(name)'"
        case .ownName: "a node cannot force itself to leave"
        case .queryOver: "the query has expired"
        case .alreadyAnswered: "the query was already answered"
        case .broadcastTimedOut: "timed out notifying the other members"
        case .noKeyring: "no keyring is configured: messages are not encrypted"
        case .keySize(let size): "a key must have 16, 24 or 32 bytes, not \(size)"
        case .keyCount(let limit): "a keyring must contain 1 to \(limit) keys"
        case .keyNotInstalled: "the key is not in the keyring"
        case .keyIsPrimary: "the primary key cannot be removed"
        case .stopped(.left): "the node has left"
        case .stopped(.nameConflict): "the node has stopped because of a name conflict"
        }
    }

    private static func tooLarge(_ what: String, _ size: Int, _ limit: Int) -> String {
        "\(what) \(size) bytes; the limit is \(limit)"
    }
}
