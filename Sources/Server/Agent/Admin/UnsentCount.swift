// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import NIOCore

/// Counts the large writes of a connection in budgets, until the socket has taken them.
final class UnsentCount: ChannelOutboundHandler {
    typealias OutboundIn = IOData

    private static let bytesFree = 16 << 10

    private let budgets: [MemoryBudget]

    init(in budgets: [MemoryBudget]) { self.budgets = budgets }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let size = unwrapOutboundIn(data).readableBytes
        guard size > Self.bytesFree else { return context.write(data, promise: promise) }
        let written = promise ?? context.eventLoop.makePromise()
        let held = budgets.map { Reservation(counting: size, in: $0) }
        written.futureResult.whenComplete { _ in withExtendedLifetime(held) {} }
        context.write(data, promise: written)
    }
}
