// SPDX-License-Identifier: Apache-2.0

public import NIOCore
internal import NIOSSL

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// TLS of the connections to servers.
public struct TLSClient: Sendable {
    private let contexts: TLSContexts
    private let name: TLSProtocol

    /// TLS with contexts that were made for ``TLSSide/client``.
    public init(_ contexts: TLSContexts) { self.init(contexts, speaking: .grpc) }

    /// TLS for another protocol than gRPC.
    package init(_ contexts: TLSContexts, speaking name: TLSProtocol) {
        (self.contexts, self.name) = (contexts, name)
    }

    /// A function that adds TLS to a new connection, in front of its other handlers.
    ///
    /// - Parameters:
    ///   - host: The name that the server's certificate must have; `nil` for the IP address that
    ///     the connection leads to.
    ///   - report: Called with the reason if the two do not agree on TLS, and with `nil` when the
    ///     server sends its first bytes.
    public func connector(
        to host: String?, report: @escaping @Sendable (String?) -> Void
    ) -> @Sendable (any Channel) -> EventLoopFuture<Void> {
        { [contexts, name] connection in
            connection.eventLoop.makeCompletedFuture {
                let tls = try NIOSSLClientHandler(
                    context: contexts.context(for: name), serverHostname: host)
                try connection.pipeline.syncOperations.addHandlers(
                    [tls, TLSReport(certificateEnd: contexts.certificateEnd, report)],
                    position: .first)
                // Released gRPC clients take their own CA's certificate for the server's IP address.
                guard name == .kafka || contexts.trustsSystem, let host else { return }
                try HostNameCheck.add(to: connection, of: host)
            }
        }
    }
}

/// Reports whether client and server agree on TLS, and goes away.
///
/// Owned by the connection's event loop.
private final class TLSReport: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let report: @Sendable (String?) -> Void

    /// The end of the client's certificate, in seconds since 1970.
    private let certificateEnd: Int?

    init(certificateEnd: Int?, _ report: @escaping @Sendable (String?) -> Void) {
        self.certificateEnd = certificateEnd
        self.report = report
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        report(nil)
        context.fireChannelRead(data)
        // Fails only if the connection has ended and taken its handlers along.
        context.pipeline.syncOperations.removeHandler(self).whenFailure { _ in }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let reason = error.serverTLSFailure {
            // The server's alert does not say why it refuses a certificate.
            let hasExpired = error.isUnknownCertificateAlert && (certificateEnd ?? .max) < time(nil)
            report(hasExpired ? "the client's certificate has expired" : reason)
        }
        context.fireErrorCaught(error)
    }
}
