// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHTTP2

/// Notes whether the server has sent GOAWAY on a connection.
///
/// Owned by the connection's event loop.
final class GoAwayWatch: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame

    private(set) var isReceived = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .goAway = unwrapInboundIn(data).payload { isReceived = true }
        context.fireChannelRead(data)
    }
}
