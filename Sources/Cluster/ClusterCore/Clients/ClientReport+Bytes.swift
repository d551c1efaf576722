// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes

/// The bytes of a report, which a server answers another one with.
///
/// ```
/// u8 version = 1
/// list of connections: u8 protocol: 0 Kafka, 1 gRPC
///                      text address, text principal, u8 proof, text TLS version, text software
///                      i64 start, u64 received bytes, u64 sent bytes, i64 end of the certificate
/// list of refusals:    text host, text principal, text reason, u64 count, i64 time
/// ```
///
/// Later versions append fields.
extension ClientReport {
    private static let version: UInt8 = 1

    /// The report's bytes.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = [Self.version]
        bytes.appendList(connections) { connection, bytes in
            bytes.append(connection.language.rawValue)
            bytes.appendText(connection.address.shortened)
            bytes.appendText(connection.principal.name.shortened)
            bytes.append(connection.principal.proof.rawValue)
            bytes.appendText(connection.tlsVersion.shortened)
            bytes.appendText(connection.software.shortened)
            bytes.appendBigEndian(connection.start)
            bytes.appendBigEndian(connection.receivedBytes)
            bytes.appendBigEndian(connection.sentBytes)
            bytes.appendBigEndian(connection.certificateEnd)
        }
        bytes.appendList(refusals) { refusal, bytes in
            bytes.appendText(refusal.host.shortened)
            bytes.appendText(refusal.principal.shortened)
            bytes.appendText(refusal.reason.shortened)
            bytes.appendBigEndian(refusal.count)
            bytes.appendBigEndian(refusal.time)
        }
        return bytes
    }

    /// Decodes a report; `nil` if it is malformed.
    public init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            guard try reader.integer(UInt8.self) >= Self.version else { return nil }
            connections = try reader.list { reader throws(ByteReader.Malformed) in
                guard let language = Language(rawValue: try reader.integer()) else {
                    throw ByteReader.Malformed()
                }
                return Connection(
                    language, from: try reader.text(),
                    of: Principal(
                        name: try reader.text(),
                        // A newer server may know more proofs.
                        proof: Principal.Proof(rawValue: try reader.integer()) ?? .nothing),
                    tlsVersion: try reader.text(), software: try reader.text(),
                    start: try reader.integer(), receivedBytes: try reader.integer(),
                    sentBytes: try reader.integer(), certificateEnd: try reader.integer())
            }
            refusals = try reader.list { reader throws(ByteReader.Malformed) in
                Refusal(
                    host: try reader.text(), principal: try reader.text(),
                    reason: try reader.text(), count: try reader.integer(),
                    time: try reader.integer())
            }
        } catch {
            return nil
        }
    }
}
