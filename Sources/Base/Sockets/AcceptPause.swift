// SPDX-License-Identifier: Apache-2.0

public import Logging
public import NIOCore

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// Pauses accepting connections while the system has no file descriptors or memory for another one.
///
/// A connection that cannot be accepted keeps its listener readable. Without a pause, the event
/// loop would retry endlessly and take every freed descriptor from the files that need it. NIO's
/// `AcceptBackoffHandler` does not help: it delays the next read, but the listener has not finished
/// the last one and stays registered.
///
/// Owned by the listener's event loop.
public final class AcceptPause: ChannelInboundHandler {
    public typealias InboundIn = any Channel

    /// The length of a pause: short for waiting clients, but long for an event loop.
    private static let length = TimeAmount.milliseconds(500)
    /// Temporary errors that affect all connections.
    private static let shortages = [EMFILE, ENFILE, ENOBUFS, ENOMEM]

    private let logger: Logger
    /// Whether no connection was accepted since the last pause.
    private var isShort = false

    private init(logger: Logger) { self.logger = logger }

    /// Adds the handler to a listener as the first one.
    ///
    /// - Parameter logger: Logs the start of each shortage.
    public static func add(
        to listener: any Channel, logger: Logger
    ) -> EventLoopFuture<Void> {
        listener.eventLoop.makeCompletedFuture {
            try listener.pipeline.syncOperations.addHandler(
                AcceptPause(logger: logger), position: .first)
        }
    }

    public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isShort = false
        context.fireChannelRead(data)
    }

    public func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let code = (error as? IOError)?.errnoCode, Self.shortages.contains(code) else {
            return context.fireErrorCaught(error)
        }
        if !isShort {
            logger.warning(
                "cannot accept connections; retrying",
                metadata: [
                    "listener": "\(context.localAddress?.description ?? "unknown")",
                    "reason": "\(String(cString: strerror(code)))",
                ])
        }
        isShort = true
        let listener = context.channel
        // Both calls fail only if the listener is closed, and then no pause is needed.
        listener.setOption(.autoRead, value: false).whenFailure { _ in }
        context.eventLoop.scheduleTask(in: Self.length) {
            listener.setOption(.autoRead, value: true).whenFailure { _ in }
        }
    }
}
