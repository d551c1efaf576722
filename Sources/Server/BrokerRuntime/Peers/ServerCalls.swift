// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore

/// Asks a server to show that it runs; earlier releases refuse the call, which shows the same.
struct PresenceCall: PeerCall, EmptyPayload {
    static let kind = PeerCallKind.present
    /// A server that hangs is not lost yet.
    static let timeout = Duration.milliseconds(100)
}

/// Asks a server for its clients.
struct ClientsCall: PeerCall, EmptyPayload {
    struct Response: ByteCodable {
        var report: ClientReport
    }

    static let kind = PeerCallKind.clients
    /// Operators wait for the responses.
    static let timeout = Duration.milliseconds(900)
}

extension ClientsCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        report = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(report) }
}

/// A payload that is passed on as it is.
protocol OpaquePayload: ByteCodable {
    var bytes: [UInt8] { get }
    init(bytes: [UInt8])
}

extension OpaquePayload {
    init(_ reader: inout ByteReader) { self.init(bytes: reader.rest()) }

    func append(to encoded: inout [UInt8]) { encoded += bytes }
}

/// Asks the leader of the audit's topic to append lines: JSON with newlines between.
struct AuditCall: PeerCall, OpaquePayload {
    static let kind = PeerCallKind.audit
    static let timeout = Duration.seconds(2)

    var bytes: [UInt8]
}

/// Redeems the ticket of a forwarded request: see ``RelayTickets``.
struct RedeemCall: PeerCall, OpaquePayload {
    /// The bytes of the caller; none for an unknown ticket.
    struct Response: OpaquePayload {
        var bytes: [UInt8]
    }

    static let kind = PeerCallKind.redeem
    static let timeout = Duration.seconds(5)

    var bytes: [UInt8]
}

/// Invites a server to a cluster: a ``Broker/Invitation``, which a member of one ignores.
struct InviteCall: PeerCall, OpaquePayload {
    static let kind = PeerCallKind.invite
    static let timeout = Duration.milliseconds(500)

    var bytes: [UInt8]
}
