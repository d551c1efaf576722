// SPDX-License-Identifier: Apache-2.0

internal import Encryption
public import Faults
public import Records

/// The judgement of a client on the certificates that a server shows.
///
/// Each aspect is judged by itself, so that all problems are found at once.
public struct CertificateReview: Sendable {
    /// The aspects that are judged.
    public enum Aspect: String, Sendable, CaseIterable {
        /// The times of validity, of all certificates.
        case time
        /// Whether the certificate is for the host that the client asked for.
        case name
        /// Whether the certificate may be used by a server.
        case purpose
        /// Whether a trusted CA has issued it.
        case chain
    }

    /// A reason for clients to refuse the certificate.
    public struct Problem: Sendable, Equatable {
        public var aspect: Aspect
        public var message: String
        public var remedy: String
    }

    /// The server's own certificate.
    public let certificate: CertificateDetails
    public private(set) var problems: [Problem] = []

    /// The server's certificates, its own first.
    private let chain: [DecodedCertificate]

    /// Judges certificates as a client does that connects to a host.
    ///
    /// - Parameters:
    ///   - server: The certificates that the server has shown.
    ///   - authorities: The certificates of the trusted CAs in PEM; `nil` for those of the system.
    public init(
        of server: ServerCertificates, authorities: String?, now: Timestamp
    ) async throws(Fault) {
        do {
            chain = try server.encoded.map { try DecodedCertificate(der: $0) }
        } catch {
            throw Fault(.unexpectedAnswer, "the server's certificate is malformed: \(error)")
        }
        guard let leaf = chain.first else {
            throw Fault(.unexpectedAnswer, "the server presented no certificate")
        }
        certificate = CertificateDetails(leaf)
        let trusted: [DecodedCertificate] =
            if let authorities { try DecodedCertificate.all(in: authorities) } else {
                DecodedCertificate.ofSystem()
            }
        let verifier = CertificateVerifier(trusting: trusted)
        judgeTime(verifier, Int(now.rawValue / 1000))
        judgeName(of: leaf, server.host)
        judgePurpose(verifier)
        judgeChain(verifier, isOfSystem: authorities == nil)
    }

    private mutating func judgeTime(_ verifier: CertificateVerifier, _ now: Int) {
        let clock = "check the clocks of this machine and of the issuing machine"
        for certificate in chain {
            let name = certificate.subject.commonName
            if now > certificate.notAfter {
                add(.time, "the certificate of \(name) has expired", "issue a new certificate")
            } else if now < certificate.notBefore {
                add(.time, "the certificate of \(name) is not valid yet", clock)
            }
        }
        // The server need not send the trusted certificates.
        guard problems.isEmpty,
            let failure = verifier.failure(of: chain.map(\.der), for: nil, at: now),
            failure.kind == .expired || failure.kind == .notYetValid
        else { return }
        add(
            .time, failure.text(about: "the certificate"),
            failure.kind == .expired ? "renew the CA's certificate" : clock)
    }

    private mutating func judgeName(of leaf: DecodedCertificate, _ host: String) {
        guard !leaf.matches(host: host) else { return }
        let names =
            certificate.names.isEmpty ? "no host" : certificate.names.joined(separator: ", ")
        add(
            .name, "the certificate is not valid for \(host); it is valid for \(names)",
            "connect using a name in the certificate, or reissue it to include \(host)")
    }

    private mutating func judgePurpose(_ verifier: CertificateVerifier) {
        // An untrusted chain is still checked as far as the server has sent it.
        let failure = [verifier, CertificateVerifier(trusting: chain)]
            .compactMap { $0.failure(of: chain.map(\.der), for: .server, at: nil) }
            .first { $0.kind == .notForServers }
        guard let failure else { return }
        let purposes = certificate.purposes
        let isOfLeaf = failure.authority == nil && !purposes.isEmpty && !purposes.contains("server")
        add(
            .purpose,
            failure.text(about: "the certificate")
                + (isOfLeaf ? ", only for: \(purposes.joined(separator: ", "))" : ""),
            failure.authority == nil
                ? "issue one with the purpose 'server auth'"
                : "issue one from a CA that has the purpose 'server auth'")
    }

    private mutating func judgeChain(_ verifier: CertificateVerifier, isOfSystem: Bool) {
        guard let failure = verifier.failure(of: chain.map(\.der), for: nil, at: nil) else {
            return
        }
        guard failure.kind == .untrusted else {
            return add(.chain, failure.text(about: "the certificate"), "issue a new certificate")
        }
        let issuer = chain.last?.issuer.commonName ?? certificate.issuer
        add(
            .chain, "the certificate was issued by an untrusted CA: \(issuer)",
            isOfSystem
                ? "specify the CA certificate with --ca, and in the client configuration"
                : """
                use the issuing CA's certificate, or configure the server to send the \
                intermediate certificates
                """
        )
    }

    private mutating func add(_ aspect: Aspect, _ message: String, _ remedy: String) {
        problems.append(Problem(aspect: aspect, message: message, remedy: remedy))
    }
}
