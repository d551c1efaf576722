// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import Bytes

/// The bytes of a report that one server sends to another.
///
/// ```
/// u8 version: 2 if a connection has a client id, otherwise 1
/// list of connections: u8 protocol: 0 Kafka, 1 gRPC
///                      text address, text principal, u8 proof, text TLS version, text software
///                      i64 start, u64 received bytes, u64 sent bytes, i64 end of the certificate
/// list of refusals:    text host, text principal, text reason, u64 count, i64 time
/// from version 2:      text client id, once for each connection
/// ```
///
/// Later versions append fields.
extension ClientReport: ByteCodable {
    private static let firstVersion: UInt8 = 1
    private static let clientIDsVersion: UInt8 = 2

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let version = try reader.read(UInt8.self)
        guard version >= Self.firstVersion else { throw ByteReader.Malformed() }
        connections = try reader.read()
        refusals = try reader.read()
        if version >= Self.clientIDsVersion {
            for index in connections.indices { connections[index].clientID = try reader.read() }
        }
        // Skip the fields of later releases.
        _ = reader.rest()
    }

    package func append(to bytes: inout [UInt8]) {
        let hasClientIDs = connections.contains { !$0.clientID.isEmpty }
        bytes.write(hasClientIDs ? Self.clientIDsVersion : Self.firstVersion)
        bytes.write(connections)
        bytes.write(refusals)
        guard hasClientIDs else { return }
        for connection in connections { bytes.write(connection.clientID.shortened) }
    }
}

extension ClientReport {
    /// The report's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes a report; `nil` if it is malformed.
    public init?(_ bytes: [UInt8]) { self.init(decoding: bytes) }
}

extension ClientReport.Language: ByteCodable {}

extension ClientReport.Connection: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        language = try reader.read()
        address = try reader.read()
        let name = try reader.read(String.self)
        // A later release may know more proofs.
        let proof = Principal.Proof(rawValue: try reader.read()) ?? .nothing
        principal = Principal(name: name, proof: proof)
        tlsVersion = try reader.read()
        software = try reader.read()
        start = try reader.read()
        receivedBytes = try reader.read()
        sentBytes = try reader.read()
        certificateEnd = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(language)
        bytes.write(address.shortened)
        bytes.write(principal.name.shortened)
        bytes.write(principal.proof.rawValue)
        bytes.write(tlsVersion.shortened)
        bytes.write(software.shortened)
        bytes.write(start)
        bytes.write(receivedBytes)
        bytes.write(sentBytes)
        bytes.write(certificateEnd)
    }
}

extension ClientReport.Refusal: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        host = try reader.read()
        principal = try reader.read()
        reason = try reader.read()
        count = try reader.read()
        time = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(host.shortened)
        bytes.write(principal.shortened)
        bytes.write(reason.shortened)
        bytes.write(count)
        bytes.write(time)
    }
}
