// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions
internal import HostCore
internal import Records
internal import Replication

/// Asks the leader of groups to let unsound replicas stop: the u32 server that has them, then the groups.
struct StopPermitCall: PeerCall {
    /// For each replica that may stop, its group and the leader's u64 term.
    struct Response: PeerPayload {
        var permits: [StopPermit]
    }

    static let kind = PeerCallKind.stopPermit
    static let timeout = Duration.seconds(2)

    var server: UInt32
    var groups: [GroupID]
}

extension StopPermitCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.integer()
        groups = try reader.listToEnd { reader throws(ByteReader.Malformed) in try reader.group() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(server)
        for group in groups { bytes.append(group) }
    }
}

extension StopPermitCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        permits = try reader.listToEnd { reader throws(ByteReader.Malformed) in
            StopPermit(group: try reader.group(), term: Term(try reader.integer()))
        }
    }

    func append(to bytes: inout [UInt8]) {
        for permit in permits {
            bytes.append(permit.group)
            bytes.appendBigEndian(permit.term.rawValue)
        }
    }
}
