// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import Synchronization

/// The sockets of one transport, so that a client that closes does not wait for them to connect.
///
/// The transport's shutdown waits for a connect in progress, which takes ten seconds to time out if
/// the address drops packets.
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

    /// Closes the sockets that are not connected yet.
    func closeConnecting() {
        for socket in sockets.withLock({ Array($0.values) }) {
            socket.eventLoop.execute { if !socket.isActive { socket.close(promise: nil) } }
        }
    }
}
