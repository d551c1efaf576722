// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOEmbedded
import Testing

@testable import CordwoodClient

@Suite("The sockets of a transport")
struct ConnectAttemptsTests {
    @Test("are closed when it gives up, unless they are connected")
    func abandon() throws {
        let attempts = ConnectAttempts()
        let (connecting, connected) = (EmbeddedChannel(), EmbeddedChannel())
        var closed: [Bool] = [false, false]
        for (index, socket) in [connecting, connected].enumerated() {
            try attempts.tracking(nil)(socket).wait()
            socket.closeFuture.assumeIsolated().whenComplete { _ in closed[index] = true }
        }
        try connected.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        attempts.abandon()
        for socket in [connecting, connected] { socket.embeddedEventLoop.run() }
        #expect(closed == [true, false])
        _ = try connected.finish()
    }
}
