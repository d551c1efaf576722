// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Crypto
internal import Encryption
public import Faults
public import Records
internal import SwiftASN1
internal import X509

/// The content of a certificate.
public struct CertificateDetails: Sendable, Equatable {
    /// The subject's common name, or its whole name if it has none.
    public var name: String
    /// The same of the issuer.
    public var issuer: String
    /// The host names, IP addresses and URIs of the subject.
    public var names: [String]
    /// The purposes that it names: `server`, `client`, or an object identifier; none means any.
    public var purposes: [String]
    /// Whether the subject issues certificates itself.
    public var isAuthority: Bool
    public var notBefore: Timestamp
    public var notAfter: Timestamp
    /// The SHA-256 of the certificate, in hexadecimal digits.
    public var fingerprint: String

    /// The days until a certificate's end; negative after it.
    public func daysLeft(at now: Timestamp) -> Int {
        let left = notAfter.milliseconds(since: now)
        return Int((Double(left) / (24 * 60 * 60 * 1000)).rounded(.down))
    }

    /// Reads the certificates of a file's text.
    ///
    /// - Throws: ``Faults/ErrorCode/inputUnreadable`` if there are none, or one is malformed.
    public static func read(pem text: String) throws(Fault) -> [CertificateDetails] {
        try DecodedCertificate.all(in: text).map(CertificateDetails.init)
    }

    init(_ certificate: DecodedCertificate) {
        name = certificate.subject.commonName
        issuer = certificate.issuer.commonName
        names = (certificate.alternativeNames ?? []).compactMap(\.text)
        purposes = ((try? certificate.extensions.extendedKeyUsage) ?? nil)?.map(\.text) ?? []
        isAuthority = certificate.isAuthority
        notBefore = Timestamp(milliseconds: Int64(certificate.notBefore) * 1000)
        notAfter = Timestamp(milliseconds: Int64(certificate.notAfter) * 1000)
        fingerprint = Hexadecimal.text(SHA256.hash(data: certificate.der))
    }
}

extension DecodedCertificate {
    /// The certificates of a file's text; it may have keys and other parts as well.
    static func all(in text: String) throws(Fault) -> [DecodedCertificate] {
        guard text.contains("-----BEGIN CERTIFICATE-----") else {
            throw Fault(
                .inputUnreadable, "no PEM certificate found",
                hint: "Convert a DER file with: openssl x509 -inform der -in FILE")
        }
        do {
            return try all(inPEM: Array(text.utf8))
        } catch {
            throw Fault(.inputUnreadable, "a certificate is malformed: \(error)")
        }
    }
}

extension SubjectName {
    /// The common name, or all parts if there is none.
    var commonName: String { commonNames.first { !$0.isEmpty } ?? text }
}

extension GeneralName {
    /// The name as people write it; `nil` for kinds that servers and clients do not use.
    fileprivate var text: String? {
        switch self {
        case .dnsName(let name), .uniformResourceIdentifier(let name), .rfc822Name(let name): name
        case .ipAddress(let address): IPAddress.text(address.bytes)
        default: nil
        }
    }
}

extension ExtendedKeyUsage.Usage {
    fileprivate var text: String {
        switch self {
        case .serverAuth: "server"
        case .clientAuth: "client"
        case .any: "any"
        default: "\(self)"
        }
    }
}
