// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import NIOCore

/// Counts the large writes of a connection in a budget, until the socket has taken them.
final class UnsentCount: ChannelOutboundHandler {
    typealias OutboundIn = IOData

    private static let bytesFree = 16 << 10

    private let budget: MemoryBudget

    init(in budget: MemoryBudget) { self.budget = budget }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let size = unwrapOutboundIn(data).readableBytes
        guard size > Self.bytesFree else { return context.write(data, promise: promise) }
        let written = promise ?? context.eventLoop.makePromise()
        budget.take(size)
        written.futureResult.whenComplete { [budget] _ in budget.giveBack(size) }
        context.write(data, promise: written)
    }
}
