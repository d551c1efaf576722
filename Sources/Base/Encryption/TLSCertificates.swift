// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import X509

/// The decoded certificates of ``TLSFiles``, and the reasons why handshakes with them would fail.
struct TLSCertificates: Sendable {
    /// A reason for handshakes to fail although the files can be loaded.
    struct Problem {
        enum Kind: Hashable {
            case verification(VerificationFailure.Kind, isOfLeaf: Bool)
            case weakKey
            case keyUsage
            case serverName
            case host(String)
            case authorities
        }

        var kind: Kind
        var message: String
    }

    /// OpenSSL's security level 2, the default of most distributions, refuses smaller RSA keys.
    private static let rsaBitsMin = 2048

    /// The own certificate, followed by its intermediates; empty for a client without one.
    let chain: [DecodedCertificate]
    /// Verifies the certificates of the other side.
    let verifier: CertificateVerifier
    /// The names of servers like this one, by its own certificate; `nil` if that has no name.
    let ownNames: ServerNames?
    private let authorities: [DecodedCertificate]
    private let files: TLSFiles

    /// - Throws: ``Faults/ErrorCode/certificateUnusable`` if a file cannot be decoded, or if TLS does
    ///   not support the type of the own key.
    init(_ content: TLSContent, of files: TLSFiles) throws(Fault) {
        self.files = files
        chain = try Self.decode(content.certificate, files.certificate)
        authorities = try Self.decode(content.authorities, files.authorities)
        verifier = CertificateVerifier(trusting: authorities)
        ownNames = chain.first.flatMap { ServerNames(like: $0) }
        if let type = chain.first?.unsupportedKeyType {
            throw Fault(
                .certificateUnusable,
                "the certificate in \(files.certificate) has an unsupported key type: \(type)",
                hint: "Use RSA, ECDSA with P-256, P-384 or P-521, or Ed25519.")
        }
        // Only an RSA key has another use in TLS, the key exchange of the legacy cipher suites.
        if let own = chain.first, !own.hasRSAKey, !own.maySign {
            throw Fault(.certificateUnusable, keyUsageProblem.message)
        }
    }

    private static func decode(
        _ bytes: [UInt8], _ path: String
    ) throws(Fault) -> [DecodedCertificate] {
        guard !path.isEmpty else { return [] }
        let certificates = try TLSContent.certificates(in: bytes, path)
        do {
            return try certificates.map { try DecodedCertificate($0) }
        } catch {
            throw Fault(.certificateUnusable, "a certificate in \(path) is malformed: \(error)")
        }
    }

    /// All problems at a time, in seconds since 1970.
    func problems(for side: TLSSide, _ options: TLSOptions, at now: Int) -> [Problem] {
        var problems: [Problem] = []
        if let own = chain.first {
            problems += chainProblems(for: side, isInCluster: options.servers != nil, at: now)
            problems += keyProblems(of: own) + nameProblems(of: own, options)
        }
        let hasAuthority = authorities.contains {
            ($0.isAuthority || $0.subject == $0.issuer) && $0.notBefore <= now && now <= $0.notAfter
        }
        if !authorities.isEmpty, !hasAuthority {
            problems.append(
                Problem(
                    kind: .authorities,
                    message: "\(files.authorities) has no CA certificate that is valid now"))
        }
        return problems
    }

    private func chainProblems(for side: TLSSide, isInCluster: Bool, at now: Int) -> [Problem] {
        let purpose: CertificateVerifier.Purpose =
            if case .client = side { .client } else { .server }
        // Only the servers of a cluster are known to trust tls.ca. Otherwise the other side's
        // authorities are unknown, and the chain is verified as far as the file goes.
        let verifier = isInCluster ? verifier : CertificateVerifier(trusting: chain)
        let der = chain.map(\.der)
        // Verification stops at the first failure, so one must not hide another.
        let failures = [
            CertificateVerifier(trusting: Array(chain.prefix(1)))
                .failure(of: Array(der.prefix(1)), for: nil, at: now),
            verifier.failure(of: der, for: nil, at: now),
            verifier.failure(of: der, for: purpose, at: nil),
        ]
        var seen: Set<VerificationFailure> = []
        return failures.compactMap { $0 }.filter { seen.insert($0).inserted }.map { failure in
            let certificate = "the certificate in \(files.certificate)"
            return Problem(
                kind: .verification(failure.kind, isOfLeaf: failure.authority == nil),
                message: failure.kind == .untrusted && !isInCluster
                    ? "\(certificate) is not signed by the CA certificate that follows it"
                    : failure.text(about: certificate))
        }
    }

    private func keyProblems(of own: DecodedCertificate) -> [Problem] {
        var problems: [Problem] = []
        if own.hasRSAKey, own.keyBits < Self.rsaBitsMin {
            problems.append(
                problem(.weakKey, "has an RSA key of fewer than \(Self.rsaBitsMin) bits"))
        }
        if !own.maySign { problems.append(keyUsageProblem) }
        return problems
    }

    private var keyUsageProblem: Problem {
        problem(.keyUsage, "lacks the key usage digitalSignature")
    }

    private func nameProblems(of own: DecodedCertificate, _ options: TLSOptions) -> [Problem] {
        var problems = options.advertisedHosts.filter { !own.matches(host: $0) }.map {
            problem(.host($0), "is not valid for the advertised host \($0)")
        }
        guard let servers = options.servers else { return problems }
        guard let name = own.name else {
            return problems + [problem(.serverName, "does not have exactly one name")]
        }
        switch (servers.isEmpty ? ownNames ?? servers : servers).match(name) {
        case nil:
            problems.append(problem(.serverName, "identifies \(name), which is not in tls.servers"))
        case .node(let id) where id != options.node:
            problems.append(
                problem(.serverName, "identifies server \(id), not \(options.node)"))
        default: break
        }
        return problems
    }

    private func problem(_ kind: Problem.Kind, _ predicate: String) -> Problem {
        Problem(kind: kind, message: "the certificate in \(files.certificate) \(predicate)")
    }
}
