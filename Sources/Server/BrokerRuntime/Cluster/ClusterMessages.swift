// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records
internal import Replication

/// The kinds of calls between servers.
enum ClusterCall: UInt16 {
    /// Admit a store: its name and start, as the bytes of two events. Answered with the state.
    case admit = 1
    /// Commit a change: a request id and the bytes of an event. Answered with the offset behind it
    /// and the outcome.
    case change = 2
    /// Report on the server: no content. Answered with the bytes of a ``ClusterCore/ServerReport``.
    case report = 3
    /// Transfer a group that the server leads: a ``LeaderTransfer``. Answered with nothing.
    case transfer = 4
    /// Follow the cluster's changes up to an offset: an i64. Answered with nothing once that is done.
    case follow = 5
    /// Describe partitions: the ids of their groups. Answered with those that have a replica here.
    case describe = 6
    /// Find an offset of a partition that the server leads: a ``PositionQuestion``. Answered with a
    /// ``FoundOffset``.
    case find = 7
    /// Measure how far a consumer group is behind in a partition that the server leads: a
    /// ``BacklogQuestion``. Answered with a ``Backlog``.
    case backlog = 8
    /// List the replicas that are left: a ``RemainsRequest``. Answered with ``RemainingReplica``s.
    case remains = 9
    /// Restore groups from replicas here: ``GroupRestoration``s. Answered with nothing.
    case restore = 10
    /// Join the cluster: a ``Broker/Invitation``. Answered with nothing.
    case invite = 11
    /// Show that the server runs: no content. Answered with nothing; earlier releases refuse it, which
    /// shows the same.
    case present = 12
    /// List the clients: no content. Answered with the bytes of a ``ClusterCore/ClientReport``.
    case clients = 13
    /// Append lines to the topic of the audit, which the server leads: JSON with newlines between.
    /// Answered with nothing.
    case audit = 14
    /// Tell the committed offsets of groups that the server coordinates: the partition with the
    /// groups' facts, and a server that leads partitions of topics. Answered with the
    /// ``GroupPosition``s in these.
    case positions = 15
    /// Confirm that the server is the controller: no content. Answered with an i64, the offset after
    /// all committed changes.
    case committed = 16
    /// As the controller, change the topic defaults: the bytes of a `configure` event with the topic
    /// id 0. Answered with an i64, an offset after the change.
    case defaults = 17
    /// Redeem a ticket of a forwarded call: see ``RelayTickets``. Answered with the bytes of the
    /// caller, or with nothing for an unknown ticket.
    case redeem = 18
}

/// The kinds of one-way messages between servers.
enum ClusterNote: UInt16 {
    /// The sender leads a group.
    case leader = 1
    /// Whether the sender takes records: 1, or 0 while its disk is full.
    case room = 2
    /// The sender's ``ClusterCore/ServerCapacity``: four i64, in the order of its properties.
    case capacity = 3
    /// The sender's wall clock: an i64 of milliseconds since the Unix epoch.
    case clock = 4
}

/// A group that the sender leads: its id, the term and the servers in sync.
///
/// ```
///  0  16  topic id
/// 16   4  partition
/// 20   8  term
/// 28   …  u32 each: a server whose replica votes and has nearly all records
/// ```
struct LeaderNote: Equatable {
    var group: GroupID
    var term: Term
    var inSync: [UInt32]

    private static let headSize = 28

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(group.high)
        bytes.appendBigEndian(group.low)
        bytes.appendBigEndian(group.partition)
        bytes.appendBigEndian(term.rawValue)
        for server in inSync { bytes.appendBigEndian(server) }
        return bytes
    }

    init(group: GroupID, term: Term, inSync: [UInt32]) {
        self.group = group
        self.term = term
        self.inSync = inSync
    }

    /// Decodes a note; `nil` if it is malformed.
    init?(_ bytes: [UInt8]) {
        guard bytes.count >= Self.headSize, (bytes.count - Self.headSize).isMultiple(of: 4) else {
            return nil
        }
        self = bytes.withUnsafeBytes { bytes in
            LeaderNote(
                group: GroupID(
                    high: bytes.bigEndian(at: 0), low: bytes.bigEndian(at: 8),
                    partition: bytes.bigEndian(at: 16)),
                term: Term(bytes.bigEndian(at: 20)),
                inSync: stride(from: Self.headSize, to: bytes.count, by: 4).map {
                    bytes.bigEndian(at: $0)
                })
        }
    }
}
