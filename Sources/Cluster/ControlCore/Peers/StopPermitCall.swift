// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Completions
package import HostCore
internal import Records
internal import Replication

/// Asks the leader of Raft groups for permission to stop damaged replicas, so that they can be
/// rebuilt.
///
/// The request has:
///
/// - the number of the server with the damaged replicas (u32)
/// - for each Raft group, its topic id and partition (u32)
struct StopPermitCall: PeerCall {
    /// The replicas that may stop.
    ///
    /// Each entry has the topic id, the partition (u32) and the leader's term (u64).
    struct Response: ByteCodable {
        /// The leader's permissions to stop, one for each Raft group whose damaged replica may
        /// stop.
        var permits: [StopPermit]
    }

    static let kind = PeerCallKind.stopPermit
    static let timeout = Duration.seconds(2)

    /// The server with the damaged replicas.
    var server: UInt32
    var groups: [RaftGroupID]
}

extension StopPermitCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        groups = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(toEnd: groups)
    }
}

extension StopPermitCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        permits = try reader.readToEnd()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(toEnd: permits) }
}

extension StopPermit: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(group: try reader.read(), term: try reader.read())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(group)
        bytes.write(term)
    }
}
