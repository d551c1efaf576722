// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
internal import Completions
package import Records
package import Replication

/// A message between servers that gets no response; later releases may append fields.
package enum PeerNotification: Sendable, Equatable {
    /// The sender leads a Raft group.
    case leader(LeaderAnnouncement)
    /// Whether the sender's disk is full.
    ///
    /// The payload is one byte: 1 if the sender accepts records, and 0 while its disk is full.
    case diskState(isFull: Bool)
    /// The sender's capacity for replicas.
    ///
    /// The payload is four i64 values: total disk bytes, free disk bytes, bytes used by replicas,
    /// and the maximum number of replicas.
    case capacity(ServerCapacity)
    /// The sender's wall-clock time, in milliseconds since the Unix epoch (i64).
    case clock(Timestamp)
    /// The sender has transferred its leaderships and is shutting down; there is no payload.
    case stopping

    private enum Kind: UInt16 {
        case leader = 1
        case diskState = 2
        case capacity = 3
        case clock = 4
        case stopping = 5
    }

    package var encoded: (kind: UInt16, payload: [UInt8]) {
        switch self {
        case .leader(let announcement): (Kind.leader.rawValue, announcement.encoded)
        case .diskState(let isFull): (Kind.diskState.rawValue, (!isFull).encoded)
        case .capacity(let capacity): (Kind.capacity.rawValue, capacity.encoded)
        case .clock(let time): (Kind.clock.rawValue, time.encoded)
        case .stopping: (Kind.stopping.rawValue, [])
        }
    }

    /// Decodes a message; returns `nil` if it is malformed, or if its kind is from a newer release.
    package init?(kind: UInt16, payload: [UInt8]) {
        var reader = ByteReader(payload)
        do throws(ByteReader.Malformed) {
            switch try Kind(rawValue: kind).orMalformed() {
            case .leader: self = .leader(try reader.read())
            case .diskState: self = .diskState(isFull: Bool(decoding: payload) == false)
            case .capacity: self = .capacity(try reader.read())
            case .clock: self = .clock(try reader.read())
            case .stopping: self = .stopping
            }
        } catch {
            return nil
        }
    }
}

extension ServerCapacity: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            totalBytes: UInt64(try reader.readNonNegative(Int64.self)),
            freeBytes: UInt64(try reader.readNonNegative(Int64.self)),
            replicaBytes: UInt64(try reader.readNonNegative(Int64.self)),
            replicasMax: Int(try reader.readNonNegative(Int64.self)))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Int64(clamping: totalBytes))
        bytes.write(Int64(clamping: freeBytes))
        bytes.write(Int64(clamping: replicaBytes))
        bytes.write(Int64(replicasMax))
    }
}

/// A server's announcement that it leads a Raft group, with the term and the in-sync replicas.
///
/// ```
/// offset  size  field
///      0    16  topic id
///     16     4  partition
///     20     8  term
///     28     …  the in-sync servers (u32 each), whose replicas vote and have nearly all records
/// ```
package struct LeaderAnnouncement: ByteCodable, Equatable {
    package var group: RaftGroupID
    package var term: Term
    package var inSync: [UInt32]

    package init(group: RaftGroupID, term: Term, inSync: [UInt32]) {
        self.group = group
        self.term = term
        self.inSync = inSync
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        term = try reader.read()
        inSync = try reader.readToEnd()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(term)
        bytes.write(toEnd: inSync)
    }
}
