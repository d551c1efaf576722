// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import NIOSSL

/// The protocol behind TLS, which the handshake names (ALPN).
public enum TLSProtocol: Sendable, CaseIterable {
    case grpc
    case kafka
    /// HTTP on the admin port, where people may come with a password in place of a certificate.
    case admin
    /// The connections between servers, of which some carry gRPC.
    case servers

    /// The names for ALPN; Kafka has none.
    fileprivate var names: [String] {
        switch self {
        case .grpc, .servers: ["h2"]
        case .kafka: []
        case .admin: ["http/1.1"]
        }
    }
}

/// The certificates that a port asks its clients for.
public enum ClientCertificates: Sendable {
    /// A client without a certificate is refused.
    case required
    /// A client may have none; one that it shows must be valid.
    case optional
    /// No certificate is asked for.
    case none
}

/// The ports that share a context, and so accept each other's session tickets.
struct ContextUse: Hashable, Sendable {
    var name: TLSProtocol
    /// The certificates that a named Kafka listener asks for; `nil` for those of the ``TLSSide``.
    var clients: ClientCertificates?
}

/// The side of a connection.
public enum TLSSide: Sendable {
    /// The Kafka port may ask for others than the gRPC port.
    case server(asking: ClientCertificates, ofKafka: ClientCertificates? = nil)
    case client

    /// The check of the other side's certificate on a port.
    fileprivate func verification(
        for use: ContextUse, _ options: TLSOptions
    ) -> CertificateVerification {
        let port = use.name
        // Servers always show each other certificates, which `CertificateCheck` checks.
        if port == .servers { return .noHostnameVerification }
        guard case .server(let clients, let kafka) = self else { return .fullVerification }
        if port == .admin {
            // It accepts the certificates of the other ports, and also passwords.
            let isUnused = options.namedKafkaClients.union([clients, kafka ?? clients]).allSatisfy {
                $0 == .none
            }
            return isUnused ? .none : .optionalVerification
        }
        switch use.clients ?? (port == .kafka ? kafka ?? clients : clients) {
        case .required: return .noHostnameVerification
        case .optional: return .optionalVerification
        case .none: return .none
        }
    }
}

extension TLSContent {
    /// Makes a context for each protocol, and those of the named Kafka listeners.
    ///
    /// - Parameter files: The paths, for error messages.
    /// - Throws: ``Faults/ErrorCode/certificateUnusable`` if a file cannot be decoded or the key is
    ///   not that of the certificate.
    func contexts(
        of files: TLSFiles, for side: TLSSide, _ options: TLSOptions
    ) throws(Fault) -> [ContextUse: NIOSSLContext] {
        var configuration = TLSConfiguration.base()
        if !files.certificate.isEmpty {
            configuration.certificateChain = try Self.certificates(
                in: certificate, files.certificate
            )
            .map { .certificate($0) }
            configuration.privateKey = .privateKey(try privateKey(files.key))
        }
        if !files.authorities.isEmpty {
            configuration.trustRoots = .certificates(
                try Self.certificates(in: authorities, files.authorities))
        }
        var contexts: [ContextUse: NIOSSLContext] = [:]
        let uses =
            TLSProtocol.allCases.map { ContextUse(name: $0) }
            + options.namedKafkaClients.map { ContextUse(name: .kafka, clients: $0) }
        for use in uses {
            let name = use.name
            let isLegacy = options.offersLegacyCiphers && name != .servers
            configuration.cipherSuites = TLSConfiguration.base(legacyCiphers: isLegacy).cipherSuites
            configuration.applicationProtocols = name.names
            configuration.certificateVerification = side.verification(for: use, options)
            do {
                contexts[use] = try NIOSSLContext(configuration: configuration)
            } catch NIOSSLError.failedToLoadPrivateKey {
                throw Fault(
                    .certificateUnusable,
                    "the key in \(files.key) does not match the certificate in "
                        + "\(files.certificate)"
                )
            } catch {
                throw Fault(
                    .certificateUnusable,
                    "TLS cannot use \(files.certificate) and \(files.key): \(error)")
            }
        }
        return contexts
    }

    /// Decodes a PEM file that must have at least one certificate.
    static func certificates(
        in bytes: [UInt8], _ path: String
    ) throws(Fault) -> [NIOSSLCertificate] {
        do {
            let certificates = try NIOSSLCertificate.fromPEMBytes(bytes)
            if !certificates.isEmpty { return certificates }
        } catch {
            // The library's error says no more than the message below.
        }
        throw Fault(.certificateUnusable, "\(path) contains no PEM certificate")
    }

    private func privateKey(_ path: String) throws(Fault) -> NIOSSLPrivateKey {
        do {
            return try NIOSSLPrivateKey(bytes: key, format: .pem)
        } catch {
            let isEncrypted = String(decoding: key, as: UTF8.self).contains("ENCRYPTED")
            throw Fault(
                .certificateUnusable,
                isEncrypted
                    ? "the key in \(path) is encrypted with a password"
                    : "\(path) contains no PEM private key",
                hint: isEncrypted
                    ? "Decrypt it with `openssl pkey -in FILE -out NEW`, and restrict access to the file."
                    : nil
            )
        }
    }
}
