// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Synchronization

/// The tickets of the calls that this server is forwarding.
///
///     this server ──call, ticket──▶ gRPC port of the receiver
///                 ◀───ticket─────── peer port
///                 ────caller──────▶
///
/// Without client certificates, the receiver cannot tell a forwarded call from one that a client has
/// made up. So it asks for the caller over the peer port, which only members of the cluster can use.
/// A ticket is valid once, for one receiver, while its call runs: it is of no use to somebody who
/// reads it on the network.
///
/// Any thread may call.
final class RelayTickets: Sendable {
    /// A ticket: u32 number of the issuing server, 16 random bytes.
    struct Ticket {
        private static let secretSize = 16

        let issuer: UInt32
        fileprivate let secret: [UInt8]

        fileprivate init(issuer: UInt32) {
            var random = SystemRandomNumberGenerator()
            var secret: [UInt8] = []
            while secret.count < Self.secretSize { secret.appendBigEndian(random.next() as UInt64) }
            self.issuer = issuer
            self.secret = secret
        }

        /// Decodes a ticket; `nil` if it is malformed.
        init?(_ bytes: [UInt8]) {
            guard bytes.count == 4 + Self.secretSize else { return nil }
            issuer = bytes.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
            secret = Array(bytes.dropFirst(4))
        }

        var encoded: [UInt8] {
            var bytes: [UInt8] = []
            bytes.appendBigEndian(issuer)
            return bytes + secret
        }

        /// The request with which a server redeems the ticket: the random bytes, u32 its number.
        func redemption(by receiver: UInt32) -> [UInt8] {
            var bytes = secret
            bytes.appendBigEndian(receiver)
            return bytes
        }
    }

    /// The receivers and callers of the valid tickets, by their random bytes.
    private let open = Mutex<[[UInt8]: (redemption: [UInt8], caller: [UInt8])]>([:])

    /// Issues a ticket, which is valid until it is redeemed or revoked.
    func issue(for caller: [UInt8], from issuer: UInt32, to receiver: UInt32) -> Ticket {
        let ticket = Ticket(issuer: issuer)
        open.withLock { $0[ticket.secret] = (ticket.redemption(by: receiver), caller) }
        return ticket
    }

    func revoke(_ ticket: Ticket) { open.withLock { $0[ticket.secret] = nil } }

    /// Answers a request of ``Ticket/redemption(by:)`` with the caller; `nil` for an invalid ticket.
    func redeem(_ request: [UInt8]) -> [UInt8]? {
        let secret = Array(request.dropLast(4))
        return open.withLock { open in
            guard open[secret]?.redemption == request else { return nil }
            return open.removeValue(forKey: secret)?.caller
        }
    }
}
