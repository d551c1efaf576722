// SPDX-License-Identifier: Apache-2.0

internal import Crypto
public import Foundation
internal import SwiftASN1
internal import X509

/// An authority that signs certificates for tests.
public struct TestAuthority: Sendable {
    /// A certificate and its private key in PEM form.
    public struct Identity: Sendable {
        public var certificate: String
        public var key: String
    }

    /// The purposes of a certificate.
    public enum Purpose: Sendable {
        case server
        case client
    }

    /// The authority's own certificate in PEM form.
    public let certificate: String
    private let name: DistinguishedName
    private let key: Certificate.PrivateKey

    public init(_ name: String = "Test CA") throws {
        self.name = try DistinguishedName { CommonName(name) }
        key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        certificate = try Certificate(
            version: .v3, serialNumber: .init(), publicKey: key.publicKey,
            notValidBefore: .now - 86_400, notValidAfter: .now + 86_400, issuer: self.name,
            subject: self.name,
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.isCertificateAuthority(maxPathLength: nil))
                Critical(KeyUsage(keyCertSign: true))
            }, issuerPrivateKey: key
        ).serializeAsPEM().pemString
    }

    /// Signs a certificate for this machine.
    ///
    /// - Parameter address: An address of the owner, such as `spiffe://test/server/one`.
    public func issue(
        _ name: String, address: String? = nil, for purposes: [Purpose] = [.server, .client],
        until end: Date = .now + 3600
    ) throws -> Identity {
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
        let certificate = try Certificate(
            version: .v3, serialNumber: .init(), publicKey: key.publicKey,
            notValidBefore: .now - 86_400, notValidAfter: end, issuer: self.name,
            subject: try DistinguishedName { CommonName(name) },
            extensions: try Certificate.Extensions {
                Critical(BasicConstraints.notCertificateAuthority)
                KeyUsage(digitalSignature: true)
                try ExtendedKeyUsage(purposes.map { $0 == .server ? .serverAuth : .clientAuth })
                SubjectAlternativeNames(
                    [
                        .dnsName("localhost"),
                        .ipAddress(ASN1OctetString(contentBytes: [127, 0, 0, 1])),
                    ] + (address.map { [.uniformResourceIdentifier($0)] } ?? []))
            }, issuerPrivateKey: self.key)
        return Identity(
            certificate: try certificate.serializeAsPEM().pemString,
            key: try key.serializeAsPEM().pemString)
    }
}

/// A folder with the files of a server, which is removed with its last reference.
public final class TestFiles: Sendable {
    private let folder: URL

    public init(_ identity: TestAuthority.Identity, clientsOf authority: TestAuthority) throws {
        folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        try write(identity)
        try write(authority.certificate, to: "ca.pem")
    }

    deinit {
        // A folder that stays behind harms no test.
        try? FileManager.default.removeItem(at: folder)
    }

    public var certificate: String { path("server.pem") }
    public var key: String { path("server-key.pem") }
    public var authorities: String { path("ca.pem") }

    /// Replaces certificate and key.
    public func write(_ identity: TestAuthority.Identity) throws {
        try write(identity.certificate, to: "server.pem")
        try write(identity.key, to: "server-key.pem")
    }

    /// Replaces a file, which only its owner may read.
    public func write(_ text: String, to name: String) throws {
        try Data(text.utf8).write(to: URL(filePath: path(name)))
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o600], ofItemAtPath: path(name))
    }

    private func path(_ name: String) -> String { folder.appending(path: name).path }
}
