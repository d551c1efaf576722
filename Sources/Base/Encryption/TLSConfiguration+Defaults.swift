// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
package import NIOSSL

extension TLSConfiguration {
    /// The protocol versions and algorithms of all connections, on either side.
    ///
    /// - Parameter legacyCiphers: Whether TLS 1.2 may also use RSA key exchange, which has no forward
    ///   secrecy. TLS 1.3 always has it.
    package static func base(legacyCiphers: Bool = false) -> TLSConfiguration {
        var configuration = makeClientConfiguration()
        // The library would take TLS 1.0.
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites =
            "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES:"
            + (legacyCiphers ? "kRSA+AESGCM:kRSA+AES:" : "") + "!PSK"
        // The library's defaults, with P-521 and Ed25519 added.
        configuration.curves = [.x25519_MLKEM768, .x25519, .secp256r1, .secp384r1, .secp521r1]
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ecdsaSecp384R1Sha384,
            .rsaPssRsaeSha384, .rsaPkcs1Sha384, .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512,
            .rsaPkcs1Sha512, .ed25519, .rsaPkcs1Sha1,
        ]
        // The other side may not answer the end of a connection.
        configuration.shutdownTimeout = .seconds(1)
        return configuration
    }
}
