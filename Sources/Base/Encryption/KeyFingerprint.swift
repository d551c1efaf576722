// SPDX-License-Identifier: Apache-2.0

internal import CX509
internal import Crypto
internal import NIOSSL

/// The SHA-256 of public keys, by which a cluster refuses them.
///
/// The key stays the same when its certificate is renewed, and several certificates may have it.
public enum KeyFingerprint {
    /// The fingerprint of a public key in DER: a SubjectPublicKeyInfo (RFC 5280 4.1).
    public static func ofKey(_ der: [UInt8]) -> [UInt8] { Array(SHA256.hash(data: der)) }

    /// The fingerprint of the key of a certificate in DER.
    ///
    /// - Throws: An error if the TLS library cannot decode the certificate or its key.
    public static func ofCertificate(_ der: [UInt8]) throws -> [UInt8] {
        // NIOSSL traps on a key that it cannot decode.
        guard cordwood_x509_key_bits(der, der.count) > 0 else {
            throw DecodedCertificate.Malformed()
        }
        return try of(NIOSSLCertificate(bytes: der, format: .der))
    }

    static func of(_ certificate: NIOSSLCertificate) throws -> [UInt8] {
        ofKey(try certificate.extractPublicKey().toSPKIBytes())
    }
}
