// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHTTP2

/// Refuses a stream that has sent nothing before GOAWAY, as the server would (RFC 9113 8.7).
///
/// A stream's frames reach the connection when they are flushed.
///
/// Owned by the stream's event loop.
final class LateStreamGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias InboundOut = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload

    private enum Phase { case idle, written, sent, refused }

    private let goAway: GoAwayWatch
    private var phase = Phase.idle

    init(_ goAway: GoAwayWatch) { self.goAway = goAway }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if phase == .idle { phase = .written }
        context.write(data, promise: promise)
    }

    func flush(context: ChannelHandlerContext) {
        refuseIfLate(context)
        if phase == .refused { return context.close(promise: nil) }
        if phase == .written { phase = .sent }
        context.flush()
    }

    func channelInactive(context: ChannelHandlerContext) {
        refuseIfLate(context)
        context.fireChannelInactive()
    }

    private func refuseIfLate(_ context: ChannelHandlerContext) {
        guard phase == .idle || phase == .written, goAway.isReceived else { return }
        phase = .refused
        context.fireChannelRead(wrapInboundOut(.rstStream(.refusedStream)))
        context.fireChannelReadComplete()
    }
}
