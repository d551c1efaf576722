// SPDX-License-Identifier: Apache-2.0

// Only servers use it, and TCP_INFO is Linux's.
#if canImport(Glibc)
    internal import Glibc
    package import Logging
    package import NIOCore

    /// Closes a TCP connection whose client does not read, once others wait for the memory that it holds.
    ///
    /// The kernel tells when it last sent data, so a client that reads slowly is never taken for stalled.
    ///
    /// Owned by the connection's event loop.
    package final class StallWatch: ChannelOutboundHandler {
        package typealias OutboundIn = NIOAny

        private let limit: TimeAmount
        private let isMemoryWanted: () -> Bool
        private let logger: Logger
        private var timer: Scheduled<Void>?

        /// Creates a watch that allows a time without progress.
        package init(limit: Duration, logger: Logger, isMemoryWanted: @escaping () -> Bool) {
            self.limit = TimeAmount(limit)
            self.logger = logger
            self.isMemoryWanted = isMemoryWanted
        }

        package func flush(context: ChannelHandlerContext) {
            if timer == nil { check(in: limit, context) }
            context.flush()
        }

        package func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

        private func check(in delay: TimeAmount, _ context: ChannelHandlerContext) {
            timer = context.eventLoop.assumeIsolated().scheduleTask(in: delay) {
                self.check(context)
            }
        }

        private func check(_ context: ChannelHandlerContext) {
            timer = nil
            // A channel that has closed holds nothing.
            let unsent = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
            guard let unsent, unsent > 0, let socket = context.channel as? any SocketOptionProvider
            else { return }
            check(in: min(limit, .seconds(1)), context)
            guard isMemoryWanted() else { return }
            socket.getTCPInfo().assumeIsolated().whenSuccess { info in
                guard TimeAmount.milliseconds(Int64(info.tcpi_last_data_sent)) >= self.limit else {
                    return
                }
                self.timer?.cancel()
                self.logger.info(
                    "closed a connection that held memory without reading",
                    metadata: [
                        "client": "\(context.remoteAddress?.hostAndZone ?? "unknown")",
                        "setting": "limits.connection.stall",
                    ])
                context.close(promise: nil)
            }
        }
    }
#endif
