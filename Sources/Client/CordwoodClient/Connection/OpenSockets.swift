// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import Synchronization

/// The sockets of one transport, which offers no way to close them.
final class OpenSockets: Sendable {
    typealias Initializer = @Sendable (any Channel) -> EventLoopFuture<Void>

    private let sockets = Mutex<[ObjectIdentifier: any Channel]>([:])

    /// Returns an initializer that notes each new socket until it closes, and then runs another.
    func tracking(_ next: Initializer?) -> Initializer {
        { [self] socket in
            let id = ObjectIdentifier(socket)
            sockets.withLock { $0[id] = socket }
            socket.closeFuture.whenComplete { _ in self.sockets.withLock { $0[id] = nil } }
            return next?(socket) ?? socket.eventLoop.makeSucceededVoidFuture()
        }
    }

    /// Closes all sockets.
    func closeAll() {
        for socket in sockets.withLock({ Array($0.values) }) {
            socket.eventLoop.execute {
                // Fails only for a socket that is closed already.
                try? socket.pipeline.syncOperations.addHandler(ImmediateClose(), position: .first)
            }
        }
    }

    /// Closes the sockets that are not connected yet.
    ///
    /// The transport's shutdown waits for a connect in progress, which takes ten seconds to time
    /// out if the address drops packets.
    func closeConnecting() {
        for socket in sockets.withLock({ Array($0.values) }) {
            socket.eventLoop.execute { if !socket.isActive { socket.close(promise: nil) } }
        }
    }
}

/// Closes its socket below the TLS handler, which would wait for the server to confirm the close.
private final class ImmediateClose: ChannelOutboundHandler {
    typealias OutboundIn = NIOAny

    func handlerAdded(context: ChannelHandlerContext) { context.close(promise: nil) }
}
