// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Bytes
internal import GRPCCore

// The caller of a call that one server passes on to another, in the call's metadata:
//
//     byte 0    proof (Principal.Proof), plus 128 with groups
//     byte 1    length of the address
//     bytes 2…  address; with groups u16 count, and u16 length and text of each; the principal's name
//
// A server reads it only from connections with the certificate of another server. On other connections
// it redeems the call's ticket for these bytes. The server that the client has reached ends the call
// when the proof ends.
extension Caller {
    /// The metadata key of a passed-on caller.
    static let passedOnKey = "cordwood-caller-bin"
    /// The metadata key of the ticket of a forwarded call.
    static let ticketKey = "cordwood-ticket-bin"

    private static let groupsFlag: UInt8 = 128

    /// The bytes for the metadata of a call that is passed on.
    func passedOn(withGroups: Bool) -> [UInt8] {
        let address = host.utf8.prefix(Int(UInt8.max))
        var bytes = [principal.proof.rawValue, UInt8(address.count)] + address
        if withGroups, !principal.groups.isEmpty {
            bytes[0] |= Self.groupsFlag
            bytes.write(principal.groups, countedBy: UInt16.self)
        }
        return bytes + principal.name.utf8
    }

    /// The caller that another server has named; `nil` if it has not.
    convenience init?(passedOnIn metadata: Metadata) {
        guard let bytes = metadata[binaryValues: Self.passedOnKey].first(where: { _ in true }),
            let first = bytes.first, let proof = Principal.Proof(rawValue: first & ~Self.groupsFlag)
        else { return nil }
        var reader = ByteReader(Array(bytes.dropFirst()))
        var principal = Principal(name: "", proof: proof)
        let host: String
        do throws(ByteReader.Malformed) {
            host = String(
                decoding: try reader.fixed(Int(try reader.integer(UInt8.self))), as: UTF8.self)
            if first & Self.groupsFlag != 0 {
                principal.groups = try reader.read(countedBy: UInt16.self)
            }
        } catch {
            return nil
        }
        principal.name = String(decoding: bytes.suffix(reader.remainingCount), as: UTF8.self)
        self.init(principal: principal, host: host)
    }
}
