// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOSSL
internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// Decides during a handshake whether the other side's certificate is accepted, on every port.
///
/// The TLS library would verify the certificate of the side that connects for the purpose "client",
/// which a server's certificate may lack. Here a server is verified as a server on both sides, and
/// must have the name of one.
struct CertificateCheck: Sendable {
    /// The certificates that are accepted.
    enum Owner {
        case client
        case server
        case clientOrServer
    }

    var verifier: CertificateVerifier
    var names: ServerNames
    var owner: Owner

    /// Checks a chain of certificates in DER, the owner's first.
    ///
    /// - Returns: The server whose certificate it is; `nil` for a client.
    func match(_ chain: [[UInt8]]) throws(VerificationFailure) -> ServerNames.Match? {
        let now = time(nil)
        if owner != .client {
            // A certificate that cannot be decoded has no name.
            let name = chain.first.flatMap { try? DecodedCertificate(der: $0) }?.name
            let match = name.flatMap(names.match)
            if match != nil || owner == .server {
                let failure = verifier.failure(of: chain, for: .server, at: now)
                if failure == nil, let match { return match }
                if owner == .server {
                    throw failure ?? VerificationFailure(kind: .unknownServer(name: name))
                }
            }
        }
        if let failure = verifier.failure(of: chain, for: .client, at: now) { throw failure }
        return nil
    }

    /// A callback for a connection's handshake, which notes the result.
    func callback(
        noting result: PeerCertificate
    ) -> NIOSSLCustomVerificationCallbackWithMetadata {
        { certificates, promise in
            do {
                result.note(try match(try certificates.map { try $0.toDERBytes() }))
                promise.succeed(.certificateVerified(VerificationMetadata(nil)))
            } catch {
                result.refuse(
                    error as? VerificationFailure ?? VerificationFailure(kind: .invalid("\(error)"))
                )
                promise.succeed(.failed)
            }
        }
    }
}

/// The certificate of the other side of a connection, once it is checked.
public final class PeerCertificate: Sendable {
    private struct State {
        var match: ServerNames.Match?
        var failure: VerificationFailure?
        var isAwaited = false
    }

    private let state = Mutex(State())

    /// The node that the certificate names; `nil` if it is good for all servers.
    public var node: String? {
        if case .node(let id) = state.withLock({ $0.match }) { id } else { nil }
    }

    /// Why the certificate is refused.
    public var refusal: String? { failure?.text(about: "its certificate") }

    /// Whether the other side uses TLS and has shown no certificate, since it resumed a session.
    ///
    /// Such a session proves that a certificate was shown before, but not which.
    public var isMissing: Bool { state.withLock { $0.isAwaited } }

    /// Whether this handshake verified the certificate as that of a server of the cluster.
    var isServer: Bool { state.withLock { $0.match != nil } }

    var failure: VerificationFailure? { state.withLock { $0.failure } }

    /// Notes that the connection uses TLS.
    func expect() { state.withLock { $0.isAwaited = true } }

    func note(_ match: ServerNames.Match?) {
        state.withLock { ($0.match, $0.isAwaited) = (match, false) }
    }

    func refuse(_ failure: VerificationFailure) { state.withLock { $0.failure = failure } }
}
