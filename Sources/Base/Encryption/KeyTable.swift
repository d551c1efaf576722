// SPDX-License-Identifier: Apache-2.0

public import NIOCore
internal import NIOSSL
internal import NIOTLS
internal import Synchronization

/// The refused keys, and the open connections whose other side has shown a certificate.
///
///     the cluster's state ──refused keys──▶ KeyTable ──closes──▶ open connections
///     handshake ──KeyCheck──certificate────────┘
///
/// Keys are given by their ``KeyFingerprint``. Any thread may call.
public final class KeyTable: Sendable {
    /// A connection that is closed because of its key.
    public struct Refusal: Sendable, Equatable {
        public var fingerprint: [UInt8]
        /// The owner of the certificate; `nil` if it has no name or several.
        public var name: String?
        /// The address of the other side.
        public var remote: SocketAddress?
    }

    private struct State {
        var refused: Set<[UInt8]> = []
        var connections: [ObjectIdentifier: (channel: any Channel, key: [UInt8])] = [:]
        var report: @Sendable (Refusal) -> Void = { _ in }
    }

    private let state = Mutex(State())

    init() {}

    /// Sets what is called for each connection that is closed, on its event loop.
    public func setReport(_ report: @escaping @Sendable (Refusal) -> Void) {
        state.withLock { $0.report = report }
    }

    /// Sets the refused keys, and closes the open connections with them.
    public func refuse(_ keys: some Sequence<[UInt8]>) {
        let closing = state.withLock { state in
            state.refused = Set(keys)
            return state.connections.values.filter { state.refused.contains($0.key) }
        }
        for (channel, key) in closing { close(channel, becauseOf: key) }
    }

    /// Whether a key is refused.
    func isRefused(_ key: [UInt8]) -> Bool { state.withLock { $0.refused.contains(key) } }

    /// The key that the other side of an open connection has shown; `nil` without one.
    func key(of connection: any Channel) -> [UInt8]? {
        state.withLock { $0.connections[ObjectIdentifier(connection)]?.key }
    }

    /// Adds a connection until it closes, or closes it if its key is refused.
    ///
    /// - Returns: Whether the connection stays open.
    fileprivate func admit(_ connection: any Channel, _ key: [UInt8]) -> Bool {
        let id = ObjectIdentifier(connection)
        let isAdmitted = state.withLock { state in
            guard !state.refused.contains(key) else { return false }
            state.connections[id] = (connection, key)
            return true
        }
        if isAdmitted {
            connection.closeFuture.whenComplete { _ in
                self.state.withLock { _ = $0.connections.removeValue(forKey: id) }
            }
        } else {
            close(connection, becauseOf: key)
        }
        return isAdmitted
    }

    private func close(_ connection: any Channel, becauseOf key: [UInt8]) {
        let report = state.withLock { $0.report }
        connection.eventLoop.execute {
            let pipeline = connection.pipeline.syncOperations
            guard let tls = try? pipeline.context(handlerType: NIOSSLHandler.self) else {
                // It has closed meanwhile.
                return
            }
            report(
                Refusal(
                    fingerprint: key, name: CertificateOwner(of: pipeline)?.name,
                    remote: connection.remoteAddress))
            // In front of TLS, which would wait for the other side's answer.
            tls.close(promise: nil)
        }
    }
}

/// Checks the key of a connection once, at the end of the TLS handshake, and goes away.
///
/// Owned by the connection's event loop.
final class KeyCheck: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let keys: KeyTable
    private var isRefused = false

    init(_ keys: KeyTable) { self.keys = keys }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .handshakeCompleted? = event as? TLSUserEvent else {
            return context.fireUserInboundEventTriggered(event)
        }
        guard admits(context) else {
            isRefused = true
            return
        }
        context.fireUserInboundEventTriggered(event)
        // Fails only if the handler is removed already, by the end of the connection.
        context.pipeline.syncOperations.removeHandler(self).whenFailure { _ in }
    }

    /// Drops what a refused client has sent right behind the handshake.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !isRefused { context.fireChannelRead(data) }
    }

    private func admits(_ context: ChannelHandlerContext) -> Bool {
        do {
            let pipeline = context.pipeline.syncOperations
            guard let certificate = try pipeline.nioSSL_peerCertificate() else { return true }
            return keys.admit(context.channel, try KeyFingerprint.of(certificate))
        } catch {
            // The handshake has used the key, so this is a lack of memory.
            context.close(promise: nil)
            return false
        }
    }
}
