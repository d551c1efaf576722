// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
internal import Completions
package import Records
package import Replication

/// A one-way message between servers; later releases may append fields.
package enum PeerNote: Sendable, Equatable {
    /// Kind 1: the sender leads a group.
    case leader(LeaderNote)
    /// Kind 2: 1 if the sender takes records, 0 while its disk is full.
    case room(isFull: Bool)
    /// Kind 3: four i64, in the order of the properties.
    case capacity(ServerCapacity)
    /// Kind 4: an i64 of milliseconds since the Unix epoch.
    case clock(Timestamp)
    /// Kind 5, without content: the sender has handed its groups over, and stops.
    case stopping

    package var encoded: (kind: UInt16, payload: [UInt8]) {
        var bytes: [UInt8] = []
        switch self {
        case .leader(let note): return (1, note.encoded)
        case .room(let isFull): return (2, [isFull ? 0 : 1])
        case .capacity(let capacity):
            for size in [capacity.totalBytes, capacity.freeBytes, capacity.replicaBytes] {
                bytes.appendBigEndian(Int64(clamping: size))
            }
            bytes.appendBigEndian(Int64(capacity.replicasMax))
            return (3, bytes)
        case .clock(let wall):
            bytes.appendBigEndian(wall.rawValue)
            return (4, bytes)
        case .stopping: return (5, [])
        }
    }

    /// Decodes a note; `nil` if it is malformed, or of a kind from a newer release.
    package init?(kind: UInt16, payload: [UInt8]) {
        var reader = ByteReader(payload)
        do throws(ByteReader.Malformed) {
            switch kind {
            case 1: self = .leader(try LeaderNote(&reader))
            case 2: self = .room(isFull: payload == [0])
            case 3:
                self = .capacity(
                    ServerCapacity(
                        totalBytes: try reader.size(), freeBytes: try reader.size(),
                        replicaBytes: try reader.size(), replicasMax: Int(try reader.size())))
            case 4: self = .clock(Timestamp(milliseconds: try reader.integer()))
            case 5: self = .stopping
            default: return nil
            }
        } catch {
            return nil
        }
    }
}

/// A group that a server leads: its id, the term and the servers in sync.
///
/// ```
///  0  16  topic id
/// 16   4  partition
/// 20   8  term
/// 28   …  u32 each: a server whose replica votes and has nearly all records
/// ```
package struct LeaderNote: PeerPayload, Equatable {
    package var group: GroupID
    package var term: Term
    package var inSync: [UInt32]

    package init(group: GroupID, term: Term, inSync: [UInt32]) {
        self.group = group
        self.term = term
        self.inSync = inSync
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.group()
        term = Term(try reader.integer())
        inSync = try reader.listToEnd { reader throws(ByteReader.Malformed) in try reader.integer()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(group)
        bytes.appendBigEndian(term.rawValue)
        for server in inSync { bytes.appendBigEndian(server) }
    }
}
