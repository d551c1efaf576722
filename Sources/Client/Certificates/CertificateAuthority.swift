// SPDX-License-Identifier: Apache-2.0

internal import Crypto
public import Faults
internal import FoundationEssentials
public import Records
internal import SwiftASN1
internal import X509

/// A certificate with its private key, both in PEM.
public struct IssuedCertificate: Sendable {
    public var certificate: String
    public var key: String
}

/// A certificate authority (CA): issues certificates that all who trust it accept.
public struct CertificateAuthority: Sendable {
    private let certificate: Certificate
    private let key: Certificate.PrivateKey

    /// The longest time for which a certificate can be issued, in days.
    public static let daysMax = 36_500
    /// The most characters of a certificate's name (RFC 5280).
    private static let nameLengthMax = 64
    /// Certificates begin earlier than now, for servers whose clocks are behind.
    private static let clockDifference = Int64(5 * 60 * 1000)
    private static let day = Int64(24 * 60 * 60 * 1000)

    /// Creates an authority from its certificate and key in PEM.
    ///
    /// - Throws: ``Faults/ErrorCode/inputUnreadable`` if they are unreadable or do not fit together.
    public init(certificate: String, key: String) throws(Fault) {
        do {
            self.certificate = try Certificate(pemEncoded: certificate)
        } catch {
            throw Fault(.inputUnreadable, "cannot parse the CA certificate: \(error)")
        }
        do {
            self.key = try Certificate.PrivateKey(pemEncoded: key)
        } catch {
            // The parser's error could quote the key.
            throw Fault(
                .inputUnreadable, "cannot parse the CA key: it must be unencrypted PEM")
        }
        guard self.key.publicKey == self.certificate.publicKey else {
            throw Fault(.inputUnreadable, "the CA certificate does not match the key")
        }
        guard case .isCertificateAuthority? = try? self.certificate.extensions.basicConstraints
        else {
            throw Fault(.inputUnreadable, "the certificate is not a CA certificate")
        }
    }

    /// Creates the certificate and key of a new authority.
    public static func create(
        name: String, days: Int, now: Timestamp
    ) throws(Fault) -> IssuedCertificate {
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let subject = try distinguishedName(name)
        let (start, end) = try validity(days: days, now: now)
        return try encoding { () throws in
            let certificate = try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key.publicKey,
                notValidBefore: start, notValidAfter: end, issuer: subject, subject: subject,
                signatureAlgorithm: .ecdsaWithSHA256,
                extensions: try Certificate.Extensions {
                    Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
                    Critical(KeyUsage(keyCertSign: true, cRLSign: true))
                    SubjectKeyIdentifier(hash: key.publicKey)
                },
                issuerPrivateKey: key)
            return (certificate, key)
        }
    }

    /// Issues a certificate; it ends with the authority's own at the latest.
    public func issue(
        _ request: CertificateRequest, now: Timestamp
    ) throws(Fault) -> IssuedCertificate {
        let subject = try Self.distinguishedName(request.name)
        let names = try request.alternativeNames()
        let (start, end) = try Self.validity(days: request.days, now: now)
        guard start < certificate.notValidAfter else {
            throw Fault(
                .invalidArgument, "the CA's certificate has expired",
                hint: "Create a new CA: cordwood cert ca --replace")
        }
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        return try Self.encoding { () throws in
            let identifier = try certificate.extensions.subjectKeyIdentifier?.keyIdentifier
            let issued = try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: key.publicKey,
                notValidBefore: start, notValidAfter: min(end, certificate.notValidAfter),
                issuer: certificate.subject, subject: subject,
                extensions: try Certificate.Extensions {
                    Critical(BasicConstraints.notCertificateAuthority)
                    Critical(KeyUsage(digitalSignature: true))
                    try ExtendedKeyUsage(
                        request.isForServer ? [.serverAuth, .clientAuth] : [.clientAuth])
                    SubjectKeyIdentifier(hash: key.publicKey)
                    if let identifier { AuthorityKeyIdentifier(keyIdentifier: identifier) }
                    if !names.isEmpty { SubjectAlternativeNames(names) }
                },
                issuerPrivateKey: self.key)
            return (issued, key)
        }
    }

    private static func distinguishedName(_ name: String) throws(Fault) -> DistinguishedName {
        guard (1...nameLengthMax).contains(name.count),
            !name.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
        else {
            throw Fault(
                .invalidArgument,
                "a certificate name must be 1 to \(nameLengthMax) characters on one line")
        }
        do {
            return try DistinguishedName { CommonName(name) }
        } catch {
            throw Fault(.invalidArgument, "invalid certificate name: \(error)")
        }
    }

    private static func validity(
        days: Int, now: Timestamp
    ) throws(Fault) -> (start: Date, end: Date) {
        guard (1...daysMax).contains(days) else {
            throw Fault(
                .invalidArgument, "certificate validity must be 1 to \(daysMax) days, not \(days)")
        }
        return (
            now.advanced(by: -clockDifference).date, now.advanced(by: Int64(days) * day).date
        )
    }

    private static func encoding(
        _ body: () throws -> (Certificate, Certificate.PrivateKey)
    ) throws(Fault) -> IssuedCertificate {
        do {
            let (certificate, key) = try body()
            return IssuedCertificate(
                certificate: try certificate.serializeAsPEM().pemString + "\n",
                key: try key.serializeAsPEM().pemString + "\n")
        } catch {
            throw Fault(.internalError, "cannot create the certificate: \(error)")
        }
    }
}

extension Timestamp {
    /// The time for the packages that need it so.
    var date: Date { Date(timeIntervalSince1970: Double(rawValue) / 1000) }
}
