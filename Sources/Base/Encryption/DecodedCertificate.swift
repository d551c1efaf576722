// SPDX-License-Identifier: Apache-2.0

internal import CX509
internal import NIOSSL
internal import SwiftASN1
package import X509

/// The fields of a certificate (RFC 5280 4.1), whatever its key and signature algorithms.
///
/// `X509.Certificate` cannot decode every certificate that TLS accepts, such as one that is signed
/// with RSA-PSS.
package struct DecodedCertificate: Sendable {
    /// The bytes are not a certificate.
    package struct Malformed: Error {}

    package let der: [UInt8]
    package let subject: SubjectName
    package let issuer: SubjectName
    /// The validity period, in seconds since 1970.
    package let notBefore: Int
    package let notAfter: Int
    package let extensions: Certificate.Extensions
    /// The key's algorithm, followed by its curve if it has one.
    private let keyType: [ASN1ObjectIdentifier]

    /// Decodes a certificate in DER.
    package init(der: [UInt8]) throws {
        try self.init(try NIOSSLCertificate(bytes: der, format: .der))
    }

    init(_ certificate: NIOSSLCertificate) throws {
        der = try certificate.toDERBytes()
        notBefore = Int(certificate.notValidBefore)
        notAfter = Int(certificate.notValidAfter)
        let all = try DER.parse(der).children.first?.children ?? []
        // Serial number, signature, issuer, validity, subject, key; the other fields are tagged.
        let fields = all.filter { $0.identifier.tagClass == .universal }
        guard fields.count == 6 else { throw Malformed() }
        issuer = try SubjectName(fields[2])
        subject = try SubjectName(fields[4])
        // Parameters other than a named curve are not needed.
        keyType = (fields[5].children.first?.children ?? []).compactMap {
            try? ASN1ObjectIdentifier(derEncoded: $0)
        }
        let tag = ASN1Identifier(tagWithNumber: 3, tagClass: .contextSpecific)
        let list = all.first { $0.identifier == tag }?.children.first?.children ?? []
        // Only standard extensions are read, so one with an unusual encoding can be skipped.
        extensions = try Certificate.Extensions(
            list.map(\.children).compactMap { try? Self.decodeExtension($0) })
    }

    /// Decodes the certificates of a PEM file, which may also contain keys and other text.
    package static func all(inPEM bytes: [UInt8]) throws -> [DecodedCertificate] {
        try NIOSSLCertificate.fromPEMBytes(bytes).map { try DecodedCertificate($0) }
    }

    /// Reads the CA certificates that the system trusts, which blocks.
    package static func ofSystem() -> [DecodedCertificate] {
        // The bundles of Debian and Fedora, which NIOSSL reads too. At most one of them exists.
        let bundle = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"]
            .lazy.compactMap { try? NIOSSLCertificate.fromPEMFile($0) }.first
        // A certificate that cannot be decoded is not trusted.
        return (bundle ?? []).compactMap { try? DecodedCertificate($0) }
    }

    private static func decodeExtension(_ parts: [ASN1Node]) throws -> Certificate.Extension {
        guard let id = parts.first, let value = parts.last else { throw Malformed() }
        return Certificate.Extension(
            oid: try ASN1ObjectIdentifier(derEncoded: id),
            critical: parts.count == 3 && parts[1].encodedBytes.last != 0,
            value: try ASN1OctetString(derEncoded: value).bytes)
    }

    // MARK: Names

    /// The subject alternative names; `nil` if the extension cannot be decoded.
    package var alternativeNames: [GeneralName]? {
        // The caller decides what an unreadable extension means.
        try? Array(extensions.subjectAlternativeNames ?? SubjectAlternativeNames())
    }

    /// The host names that the certificate is for, in lower case.
    var hostNames: [String] {
        (alternativeNames ?? []).compactMap {
            if case .dnsName(let name) = $0 { name.lowercased() } else { nil }
        }
    }

    /// The name of the owner: the one `spiffe://` URI, else the one common name; `nil` if there are
    /// several, or none.
    var name: String? {
        guard let alternativeNames else { return nil }
        let uris = alternativeNames.compactMap { name in
            if case .uniformResourceIdentifier(let text) = name, text.hasPrefix("spiffe://") {
                text
            } else {
                nil
            }
        }
        let found = uris.isEmpty ? subject.commonNames : uris
        guard found.count == 1, let name = found.first, !name.isEmpty, !name.utf8.contains(0) else {
            return nil
        }
        return name
    }

    /// Whether a client that connects to a host name or an IP address accepts the certificate's names.
    package func matches(host: String) -> Bool { cordwood_x509_matches_host(der, der.count, host) }

    // MARK: Usage

    /// Whether the basic constraints mark the certificate as that of a CA.
    package var isAuthority: Bool {
        // An extension that cannot be decoded allows nothing.
        guard case .isCertificateAuthority? = try? extensions.basicConstraints else { return false }
        return true
    }

    /// Whether the key usage allows the signature of a handshake.
    var maySign: Bool {
        // The verifier reports an extension that cannot be decoded.
        (try? extensions.keyUsage)?.digitalSignature ?? true
    }

    /// The size of the public key in bits; 0 if the TLS library cannot decode the key.
    var keyBits: Int { Int(cordwood_x509_key_bits(der, der.count)) }

    /// Whether the key is an RSA key.
    var hasRSAKey: Bool { keyType.first == .AlgorithmIdentifier.rsaEncryption }

    /// The name of the key's type if TLS cannot use it; `nil` otherwise.
    var unsupportedKeyType: String? {
        let curves: [ASN1ObjectIdentifier] = [
            .NamedCurves.secp256r1, .NamedCurves.secp384r1, .NamedCurves.secp521r1,
        ]
        let names: [ASN1ObjectIdentifier: String] = [
            .AlgorithmIdentifier.rsaPSS: "RSA-PSS", [1, 2, 840, 10_040, 4, 1]: "DSA",
            [1, 3, 101, 113]: "Ed448", [1, 3, 132, 0, 10]: "ECDSA secp256k1",
            [1, 3, 132, 0, 33]: "ECDSA P-224", .AlgorithmIdentifier.idEcPublicKey: "ECDSA",
        ]
        guard let type = keyType.last else { return "unknown" }
        if let name = names[type] { return name }
        if keyType.count > 1, !curves.contains(type) { return "ECDSA with the curve \(type)" }
        return keyBits == 0 ? "\(type)" : nil
    }
}

extension ASN1Node {
    /// The nodes in a sequence or a set; none for a primitive value.
    var children: [ASN1Node] {
        if case .constructed(let nodes) = content { Array(nodes) } else { [] }
    }
}
