// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOEmbedded
import Testing

@testable import Peers

@Suite("A connection on which nothing arrives")
struct SilenceWatchTests {
    /// A channel that is watched with a limit of 5 s.
    private struct Watched {
        let channel = EmbeddedChannel()

        init(asks: Bool, openedAt start: TimeAmount = .zero) throws {
            channel.embeddedEventLoop.advanceTime(by: start)
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
            let watch = SilenceWatch(silenceMax: .seconds(5), asks: asks)
            try channel.pipeline.syncOperations.addHandler(watch)
        }

        var isOpen: Bool { channel.isActive }

        func pass(seconds: Int64) { channel.embeddedEventLoop.advanceTime(by: .seconds(seconds)) }

        /// Returns the number of requests for a sign of life since the last call.
        func pings() throws -> Int {
            var count = 0
            while let sent = try channel.readOutbound(as: ByteBuffer.self) {
                #expect(sent == .frame(.ping))
                count += 1
            }
            return count
        }
    }

    @Test("is closed after the limit, and before that asked for a sign of life each second")
    func silent() throws {
        let watched = try Watched(asks: true)
        watched.pass(seconds: 5)
        #expect(watched.isOpen)
        #expect(try watched.pings() == 5)
        watched.pass(seconds: 1)
        #expect(!watched.isOpen)
        #expect(throws: ConnectionFlaw.self) { try watched.channel.throwIfErrorCaught() }
    }

    @Test("is asked at full seconds, like all other connections")
    func alignedChecks() throws {
        let watched = try Watched(asks: true, openedAt: .milliseconds(300))
        watched.channel.embeddedEventLoop.advanceTime(by: .milliseconds(699))
        #expect(try watched.pings() == 0)
        watched.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
        #expect(try watched.pings() == 1)
    }

    @Test("stays open while there are signs of life")
    func alive() throws {
        let watched = try Watched(asks: true)
        for _ in 0..<20 {
            watched.pass(seconds: 4)
            try watched.channel.writeInbound(ByteBuffer.frame(.pong))
        }
        #expect(watched.isOpen)
        #expect(try watched.pings() == 80)
    }

    @Test("gives signs of life unasked, and expects none, while it is not read")
    func paused() throws {
        let watched = try Watched(asks: false)
        func pause(_ isOn: Bool) throws {
            try watched.channel.triggerUserOutboundEvent(SilenceWatch.Pause(isOn: isOn)).wait()
        }
        try pause(true)
        watched.pass(seconds: 60)
        #expect(watched.isOpen)
        for _ in 0..<60 {
            #expect(try watched.channel.readOutbound(as: ByteBuffer.self) == .frame(.pong))
        }
        try pause(false)
        watched.pass(seconds: 16)
        #expect(!watched.isOpen)
    }

    @Test("stays open while a long write makes progress")
    func progress() throws {
        let watched = try Watched(asks: true)
        for _ in 0..<20 {
            // The flush takes the bytes of the turn before.
            watched.channel.flush()
            watched.channel.write(ByteBuffer(repeating: 1, count: 1000), promise: nil)
            watched.pass(seconds: 1)
        }
        #expect(watched.isOpen)
        // Without progress, waiting bytes are no sign of life.
        watched.pass(seconds: 10)
        #expect(!watched.isOpen)
    }

    @Test("is closed later by the server that accepted it")
    func accepted() throws {
        let watched = try Watched(asks: false)
        watched.pass(seconds: 15)
        #expect(watched.isOpen)
        #expect(try watched.pings() == 0)
        watched.pass(seconds: 1)
        #expect(!watched.isOpen)
    }
}
