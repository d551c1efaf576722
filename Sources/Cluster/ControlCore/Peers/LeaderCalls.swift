// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
internal import Replication

/// Asks the leader of a group to transfer it: the group, and the u32 server that is to lead.
package struct TransferCall: PeerCall {
    package static let kind = PeerCallKind.transfer
    package static let timeout = Duration.seconds(5)

    var group: GroupID
    var heir: UInt32
}

extension TransferCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        heir = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(heir)
    }
}

/// Asks which groups some servers lead that the caller cannot reach: a list of u32.
package struct LeadersCall: PeerCall {
    /// A list of u32 servers, then a list of: u32 server, list of leader notes, each after its u32 size.
    package struct Response: ByteCodable {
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
        servers = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(servers) }
}

extension LeadersCall.Response {
    /// The groups that one server leads.
    fileprivate struct Entry {
        var server: UInt32
        var notes: [LeaderNote]
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        connected = try reader.read()
        let entries = try reader.read([Entry].self)
        led = Dictionary(entries.map { ($0.server, $0.notes) }) { _, later in later }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(connected)
        bytes.write(led.sorted { $0.key < $1.key }.map { Entry(server: $0.key, notes: $0.value) })
    }
}

/// Each note has a size, because its last field extends to its end.
extension LeadersCall.Response.Entry: ByteCodable {
    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        notes = try reader.read([[UInt8]].self).map { note throws(ByteReader.Malformed) in
            try LeaderNote(decoding: note).orMalformed()
        }
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(notes.map(\.encoded))
    }
}
