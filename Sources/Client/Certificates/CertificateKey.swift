// SPDX-License-Identifier: Apache-2.0

internal import Encryption
public import Faults
internal import SwiftASN1
internal import X509

/// The public key of a client or a server, by which a cluster refuses it.
public struct CertificateKey: Sendable, Equatable {
    /// The SHA-256 of the public key: 32 bytes.
    public var fingerprint: [UInt8]
    /// The name in the certificate; empty for a key without one.
    public var name: String

    init(fingerprint: [UInt8], name: String) {
        self.fingerprint = fingerprint
        self.name = name
    }

    /// Reads a file's text, with a certificate or a public key in PEM.
    ///
    /// Of several certificates, the first one counts: the others are those of authorities.
    ///
    /// - Throws: ``Faults/ErrorCode/inputUnreadable`` for other text, and for the certificate of an
    ///   authority.
    public init(pem text: String) throws(Fault) {
        do {
            let keys = try PEMDocument.parseMultiple(pemString: text).filter {
                $0.discriminator == "PUBLIC KEY"
            }
            if let key = keys.first {
                _ = try Certificate.PublicKey(pemDocument: key)
                fingerprint = KeyFingerprint.ofKey(key.derBytes)
                name = ""
                return
            }
        } catch {
            throw Fault(.inputUnreadable, "the public key is malformed: \(error)")
        }
        let certificate = try DecodedCertificate.all(in: text)[0]
        let details = CertificateDetails(certificate)
        guard !details.isAuthority else {
            throw Fault(
                .inputUnreadable,
                "this is a CA certificate; no client or server uses its key",
                hint: "To reject all certificates that it issued, remove it from the tls.ca files.")
        }
        name = details.name
        do {
            fingerprint = try KeyFingerprint.ofCertificate(certificate.der)
        } catch {
            throw Fault(.inputUnreadable, "the certificate has an unsupported key type")
        }
    }
}
