// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOEmbedded
import Testing

@testable import CordwoodClient

@Suite("The sockets of a transport")
struct OpenSocketsTests {
    @Test("are closed when it gives up, unless they are connected")
    func closeConnecting() throws {
        let sockets = OpenSockets()
        let (connecting, connected) = (EmbeddedChannel(), EmbeddedChannel())
        var closed: [Bool] = [false, false]
        for (index, socket) in [connecting, connected].enumerated() {
            try sockets.tracking(nil)(socket).wait()
            socket.closeFuture.assumeIsolated().whenComplete { _ in closed[index] = true }
        }
        try connected.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        sockets.closeConnecting()
        for socket in [connecting, connected] { socket.embeddedEventLoop.run() }
        #expect(closed == [true, false])
        _ = try connected.finish()
    }
}
