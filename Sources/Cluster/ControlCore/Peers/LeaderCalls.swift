// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
internal import Replication

/// Asks the leader of a Raft group to transfer the leadership to another server.
///
/// The request has the topic id, the partition (u32) and the number of the new leader's server
/// (u32).
package struct TransferLeadershipCall: PeerCall {
    package static let kind = PeerCallKind.transfer
    package static let timeout = Duration.seconds(5)

    var group: RaftGroupID
    /// The server that is to become the leader.
    var newLeader: UInt32
}

extension TransferLeadershipCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        newLeader = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(newLeader)
    }
}

/// Asks a server which Raft groups are led by servers that the caller cannot reach.
///
/// The request is the list of the unreachable servers' numbers (u32 each).
package struct UnreachableLeadersCall: PeerCall {
    /// The servers that the responding server reaches, and the Raft groups that the requested
    /// servers lead.
    ///
    /// The encoding has:
    ///
    /// - `connected`, as a list of server numbers (u32 each)
    /// - `leaderships`, as a list of pairs: a server number (u32), and a list of
    ///   ``LeaderAnnouncement``s that each begin with their size (u32)
    package struct Response: ByteCodable {
        /// The other servers that the responding server reaches.
        var connected: [UInt32]
        /// The Raft groups that each requested server leads.
        ///
        /// A server that the responding server cannot reach has no entry.
        var leaderships: [UInt32: [LeaderAnnouncement]]
    }

    package static let kind = PeerCallKind.leaders
    package static let timeout = Duration.milliseconds(900)

    /// The servers that the caller cannot reach.
    var servers: [UInt32]
}

extension UnreachableLeadersCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        servers = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(servers) }
}

extension UnreachableLeadersCall.Response {
    /// The Raft groups that one server leads.
    fileprivate struct Entry {
        var server: UInt32
        var announcements: [LeaderAnnouncement]
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        connected = try reader.read()
        let entries = try reader.read([Entry].self)
        leaderships = Dictionary(entries.map { ($0.server, $0.announcements) }) { _, later in
            later
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(connected)
        bytes.write(
            leaderships.sorted { $0.key < $1.key }.map {
                Entry(server: $0.key, announcements: $0.value)
            })
    }
}

/// Each ``LeaderAnnouncement`` is prefixed with its size, because its list of in-sync servers is
/// encoded without a count.
extension UnreachableLeadersCall.Response.Entry: ByteCodable {
    fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        announcements = try reader.read([[UInt8]].self).map { bytes throws(ByteReader.Malformed) in
            try LeaderAnnouncement(decoding: bytes).orMalformed()
        }
    }

    fileprivate func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(announcements.map(\.encoded))
    }
}
