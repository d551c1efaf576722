// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import GRPCCore

// The caller of a call that one server passes on to another, in the call's metadata:
//
//     byte 0    proof (Principal.Proof)
//     byte 1    length of the address
//     bytes 2…  address, then the principal's name
//
// A server reads it only from connections with the certificate of another server. On other connections
// it redeems the call's ticket for these bytes. The server that the client has reached ends the call
// when the proof ends.
extension Caller {
    /// The metadata key of a passed-on caller.
    static let passedOnKey = "cordwood-caller-bin"
    /// The metadata key of the ticket of a forwarded call.
    static let ticketKey = "cordwood-ticket-bin"

    /// The bytes for the metadata of a call that is passed on.
    var passedOn: [UInt8] {
        let address = host.utf8.prefix(Int(UInt8.max))
        return [principal.proof.rawValue, UInt8(address.count)] + address + principal.name.utf8
    }

    /// The caller that another server has named; `nil` if it has not.
    convenience init?(passedOnIn metadata: Metadata) {
        guard let bytes = metadata[binaryValues: Self.passedOnKey].first(where: { _ in true }),
            bytes.count >= 2, let proof = Principal.Proof(rawValue: bytes[0]),
            bytes.count >= 2 + Int(bytes[1])
        else { return nil }
        let end = 2 + Int(bytes[1])
        self.init(
            principal: Principal(
                name: String(decoding: bytes[end...], as: UTF8.self), proof: proof),
            host: String(decoding: bytes[2..<end], as: UTF8.self))
    }
}
