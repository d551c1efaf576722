// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Logging
import NIOCore
import NIOEmbedded
import NIOHTTP2
import Testing

@testable import LogService

@Suite("The meter of a gRPC stream")
struct StreamMeterTests {
    /// Becomes unwritable within a write, as an HTTP/2 stream does.
    private final class Stream: ChannelOutboundHandler {
        typealias OutboundIn = HTTP2Frame.FramePayload

        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            context.write(data, promise: promise)
            guard let channel = context.channel as? EmbeddedChannel, channel.isWritable else {
                return
            }
            channel.isWritable = false
            context.fireChannelWritabilityChanged()
        }
    }

    /// Flushes a unary response only when the stream becomes unwritable, as the transport does.
    private final class Transport: ChannelInboundHandler {
        typealias InboundIn = HTTP2Frame.FramePayload

        func channelWritabilityChanged(context: ChannelHandlerContext) { context.flush() }
    }

    @Test("lets the transport flush only after the last piece of a message")
    func flushing() throws {
        let memory = ServerMemory()
        let meter = StreamMeter(
            MessageIntake(in: memory.grpcRequests), memory: memory, flows: Handles(),
            logger: Logger(label: "test"))
        let channel = EmbeddedChannel(handlers: [Stream(), meter, Transport()])
        defer { _ = try? channel.finish() }
        let bytes = ByteBuffer(repeating: 0, count: 1 << 20)
        channel.pipeline.syncOperations.write(
            NIOAny(HTTP2Frame.FramePayload.data(.init(data: .byteBuffer(bytes)))), promise: nil)
        var sizes: [Int] = []
        while case .data(let frame)? = try channel.readOutbound(as: HTTP2Frame.FramePayload.self) {
            sizes.append(frame.data.readableBytes)
        }
        #expect(sizes.count > 1 && sizes.reduce(0, +) == bytes.readableBytes)
    }
}
