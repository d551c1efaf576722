// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
package import Completions
package import Replication

/// Asks the leader of a group to transfer it: the group, and the u32 server that is to lead.
package struct TransferCall: PeerCall {
    package static let kind = PeerCallKind.transfer
    package static let timeout = Duration.seconds(5)

    var group: GroupID
    var heir: UInt32
}

extension TransferCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(group: try reader.group(), heir: try reader.integer())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(group)
        bytes.appendBigEndian(heir)
    }
}

/// Asks which groups some servers lead that the caller cannot reach: a list of u32.
package struct LeadersCall: PeerCall {
    /// A list of u32 servers, then a list of: u32 server, list of leader notes, each after its u32 size.
    package struct Response: PeerPayload {
        /// The other servers that the asked one reaches.
        var connected: [UInt32]
        /// The groups of each server of the request that it reaches.
        var led: [UInt32: [LeaderNote]]
    }

    package static let kind = PeerCallKind.leaders
    package static let timeout = Duration.milliseconds(900)

    var servers: [UInt32]
}

extension LeadersCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        servers = try reader.servers()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendList(servers) { $1.appendBigEndian($0) }
    }
}

extension LeadersCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        connected = try reader.servers()
        let entries = try reader.list { reader throws(ByteReader.Malformed) in
            let server = try reader.integer(UInt32.self)
            let notes = try reader.list { reader throws(ByteReader.Malformed) in
                try required(LeaderNote(decoding: reader.fixed(Int(reader.integer(UInt32.self)))))
            }
            return (server, notes)
        }
        led = Dictionary(entries) { $1 }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendList(connected) { $1.appendBigEndian($0) }
        bytes.appendList(led.sorted { $0.key < $1.key }) { entry, bytes in
            bytes.appendBigEndian(entry.key)
            bytes.appendList(entry.value.map(\.encoded)) { note, bytes in
                bytes.appendBigEndian(UInt32(note.count))
                bytes += note
            }
        }
    }
}

extension ByteReader {
    /// Reads a topic id and a u32 partition.
    package mutating func group() throws(Malformed) -> GroupID {
        GroupID(high: try integer(), low: try integer(), partition: try integer())
    }

    /// Reads a topic id and a u64 partition.
    package mutating func wideGroup() throws(Malformed) -> GroupID {
        GroupID(
            high: try integer(), low: try integer(),
            partition: try required(UInt32(exactly: integer(UInt64.self))))
    }
}

extension [UInt8] {
    /// Appends a topic id and a u32 partition.
    package mutating func append(_ group: GroupID) {
        appendBigEndian(group.high)
        appendBigEndian(group.low)
        appendBigEndian(group.partition)
    }

    /// Appends a topic id and a u64 partition.
    package mutating func append(wide group: GroupID) {
        for word in [group.high, group.low, UInt64(group.partition)] { appendBigEndian(word) }
    }
}
