// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Encryption
public import Faults
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// The certificates that a server shows to clients, its own first.
public struct ServerCertificates: Sendable {
    /// The host as the client names it.
    public var host: String
    /// The certificates in DER.
    public var encoded: [[UInt8]]

    public init(host: String, encoded: [[UInt8]]) {
        self.host = host
        self.encoded = encoded
    }

    /// Begins a TLS connection and closes it once the server has shown its certificates.
    ///
    /// They are not judged.
    public static func get(
        host: String, port: Int, timeout: Duration
    ) async throws(Fault) -> ServerCertificates {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let shown = eventLoop.makePromise(of: [[UInt8]].self)
        let limit = TimeAmount(timeout)
        do {
            let context = try NIOSSLContext(configuration: .base(legacyCiphers: true))
            let channel = try await ClientBootstrap(group: eventLoop).connectTimeout(limit)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let show: NIOSSLCustomVerificationCallback = { certificates, verdict in
                            shown.completeWith(
                                Result { try certificates.map { try $0.toDERBytes() } })
                            verdict.succeed(.failed)
                        }
                        let handler = try NIOSSLClientHandler(
                            context: context,
                            // Server names are no IP addresses (RFC 6066).
                            serverHostname: IPAddress.bytes(host) == nil ? host : nil,
                            customVerificationCallback: show)
                        try channel.pipeline.syncOperations.addHandlers(
                            handler, EndHandler(shown))
                    }
                }
                .connect(host: host, port: port).get()
            let timer = eventLoop.scheduleTask(in: limit) {
                shown.fail(
                    Fault(
                        .deadlineExceeded,
                        "the connection to \(HostPort.text(host, port)) timed out"))
            }
            defer {
                timer.cancel()
                channel.close(promise: nil)
            }
            return try await withTaskCancellationHandler {
                ServerCertificates(host: host, encoded: try await shown.futureResult.get())
            } onCancel: {
                shown.fail(Fault(.cancelled, "the check was cancelled"))
            }
        } catch let fault as Fault {
            throw fault
        } catch {
            shown.fail(error)
            throw Fault(
                .unreachable, "\(HostPort.text(host, port)) cannot be reached: \(reason(error))")
        }
    }

    private static func reason(_ error: any Error) -> String {
        guard let error = error as? NIOConnectionError else { return "\(error)" }
        guard let first = error.connectionErrors.first?.error else {
            return "cannot resolve the host name"
        }
        return (first as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(first)"
    }
}

/// Notices that a connection ends before the server has shown a certificate.
private final class EndHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let shown: EventLoopPromise<[[UInt8]]>

    init(_ shown: EventLoopPromise<[[UInt8]]>) { self.shown = shown }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end()
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { end() }

    /// Has no effect once the certificates are there.
    private func end() {
        shown.fail(
            Fault(
                .unexpectedAnswer, "the server does not accept TLS on this port",
                hint: "See `tls.mode` in its settings, or use the port of another protocol"))
    }
}
