// SPDX-License-Identifier: Apache-2.0

import GRPCNIOTransportHTTP2Posix
import GoAway
import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2
import Synchronization
import Testing

@Suite("Streams that begin around GOAWAY")
struct LateStreamTests {
    private final class Resets: ChannelInboundHandler, Sendable {
        typealias InboundIn = HTTP2Frame.FramePayload

        private let received = Mutex<[HTTP2ErrorCode]>([])

        var codes: [HTTP2ErrorCode] { received.withLock { $0 } }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard case .rstStream(let code) = unwrapInboundIn(data) else { return }
            received.withLock { $0.append(code) }
        }
    }

    private let connection = EmbeddedChannel()
    private let multiplexer: NIOHTTP2Handler.StreamMultiplexer
    private var callbacks = HTTP2ClientTransport.Config.ChannelDebuggingCallbacks.defaults

    init() throws {
        multiplexer = try connection.pipeline.syncOperations.configureHTTP2Pipeline(
            mode: .client, connectionConfiguration: .init(), streamConfiguration: .init()
        ) { $0.eventLoop.makeSucceededVoidFuture() }
        callbacks.refuseLateStreams()
        try callbacks.onCreateTCPConnection?(connection).wait()
        try connection.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        let settings: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
        try connection.writeInbound(ByteBuffer(bytes: settings))
    }

    /// Opens a stream, and writes its headers without a flush.
    private func begin() throws -> (channel: any Channel, resets: Resets) {
        let opening = multiplexer.createStreamChannel(try #require(callbacks.onCreateHTTP2Stream))
        connection.embeddedEventLoop.run()
        let (stream, resets) = (try opening.wait(), Resets())
        try stream.pipeline.syncOperations.addHandler(resets)
        let headers = HTTP2Frame.FramePayload.Headers(
            headers: [":method": "POST", ":scheme": "http", ":path": "/"])
        stream.pipeline.syncOperations.write(
            NIOAny(HTTP2Frame.FramePayload.headers(headers)), promise: nil)
        return (stream, resets)
    }

    private func receiveGoAway() throws {
        let goAway: [UInt8] = [0, 0, 8, 7, 0, 0, 0, 0, 0, 127, 255, 255, 255, 0, 0, 0, 0]
        try connection.writeInbound(ByteBuffer(bytes: goAway))
    }

    @Test("a late stream is refused without a connection error")
    func late() throws {
        let (running, late) = try (begin(), begin())
        running.channel.flush()
        try receiveGoAway()
        late.channel.flush()
        running.channel.flush()
        connection.embeddedEventLoop.run()
        #expect(late.resets.codes == [.refusedStream])
        #expect(!late.channel.isActive)
        #expect(running.channel.isActive)
        #expect(throws: Never.self) { try connection.throwIfErrorCaught() }
        _ = try connection.finish()
    }

    @Test("at the end of a connection only unsent streams are refused", arguments: [true, false])
    func closed(afterGoAway: Bool) throws {
        let (sent, unsent) = try (begin(), begin())
        sent.channel.flush()
        if afterGoAway { try receiveGoAway() }
        _ = try connection.finish()
        #expect(sent.resets.codes.isEmpty)
        #expect(unsent.resets.codes == (afterGoAway ? [.refusedStream] : []))
    }
}
