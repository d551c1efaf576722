// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Logging
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// Counts the messages of an accepted gRPC stream in the server's budgets, and ends a stalled stream.
///
/// A request counts until a response is written or, except in a produce stream, until the next one has
/// arrived. A consumer's messages count in its ``ResponseFlow``, and other large responses once they are
/// written.
///
/// Owned by the stream's event loop.
final class StreamMeter: ChannelDuplexHandler {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias InboundOut = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload

    /// The bytes that a client has to take at a time to show progress.
    private static let pieceSize = 128 << 10
    /// The size up to which responses without a flow are not counted.
    private static let bytesFree = 16 << 10

    private let memory: ServerMemory
    private let flows: Handles<ResponseFlow>
    private let intake: MessageIntake
    let gate: ReadGate
    private let logger: Logger
    private var flow: (value: ResponseFlow, number: String)?
    private var hasHeaders = false
    private var isProducer = false
    private var responses = MessageScanner()
    private var unsentCount = 0
    /// Whether the pieces of a frame are being written.
    private var isCutting = false
    /// The checks since the client last made progress, which run only while the stream waits for it.
    private var idleChecks = 0
    private var timer: Scheduled<Void>?

    init(
        _ intake: MessageIntake, memory: ServerMemory, flows: Handles<ResponseFlow>, logger: Logger
    ) {
        self.intake = intake
        gate = ReadGate(intake)
        self.memory = memory
        self.flows = flows
        self.logger = logger
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasHeaders, case .headers(var frame) = unwrapInboundIn(data) else {
            // Requests are no excuse for not reading the responses.
            if unsentCount == 0 { idleChecks = 0 }
            if !isProducer, intake.count > 1 { _ = intake.take(intake.count - 1) }
            return context.fireChannelRead(data)
        }
        hasHeaders = true
        let path = frame.headers.first(name: ":path") ?? ""
        isProducer = path.hasSuffix("/ProduceStream")
        gate.pausesBetweenMessages = isProducer
        frame.headers.remove(name: Handles<ResponseFlow>.key)
        if path == "/cordwood.v1.LogService/Consume" || path == "/log.v1.Log/ConsumeStream" {
            let value = ResponseFlow(in: memory.responses, isMetered: true)
            let number = flows.add(value)
            flow = (value, number)
            frame.headers.add(name: Handles<ResponseFlow>.key, value: number)
        }
        context.fireChannelRead(wrapInboundOut(.headers(frame)))
    }

    func read(context: ChannelHandlerContext) {
        context.read()
        if intake.bytes.isExpecting || intake.bytes.isWaiting { watch(context) }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        // The transport flushes and writes at this event, which must not come between two pieces.
        guard !isCutting else { return }
        if !context.channel.isWritable { watch(context) }
        context.fireChannelWritabilityChanged()
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard case .data(let frame) = unwrapOutboundIn(data),
            case .byteBuffer(var bytes) = frame.data
        else { return context.write(data, promise: promise) }
        if flow == nil {
            _ = intake.take(countEnds(in: bytes))
            guard bytes.readableBytes > Self.bytesFree else {
                return context.write(data, promise: promise)
            }
        }
        watch(context)
        let wasWritable = context.channel.isWritable
        isCutting = true
        repeat {
            let piece = bytes.readSlice(length: min(bytes.readableBytes, Self.pieceSize)) ?? bytes
            let isLast = bytes.readableBytes == 0
            let written = (isLast ? promise : nil) ?? context.eventLoop.makePromise()
            count(piece, until: written.futureResult)
            let payload = HTTP2Frame.FramePayload.Data(
                data: .byteBuffer(piece), endStream: isLast && frame.endStream)
            context.write(wrapOutboundOut(.data(payload)), promise: written)
        } while bytes.readableBytes > 0
        isCutting = false
        if context.channel.isWritable != wasWritable { channelWritabilityChanged(context: context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timer?.cancel()
        intake.bytes.close()
        guard let (value, number) = flow else { return }
        flows.remove(number)
        value.close()
    }

    private func countEnds(in bytes: ByteBuffer) -> Int {
        var count = 0
        responses.scan(bytes) { _ in count += 1 }
        return count
    }

    private func count(_ piece: ByteBuffer, until written: EventLoopFuture<Void>) {
        let (size, endCount) = flow == nil ? (piece.readableBytes, 0) : (0, countEnds(in: piece))
        if size > 0 { memory.responses.take(size) }
        unsentCount += 1
        written.assumeIsolated().whenComplete { [self] _ in
            unsentCount -= 1
            idleChecks = 0
            memory.responses.giveBack(size)
            if endCount > 0 { flow?.value.noteSent(endCount) }
        }
    }

    // MARK: Stalls

    private func watch(_ context: ChannelHandlerContext) {
        guard timer == nil else { return }
        let interval = TimeAmount(memory.settings.stallMax / Self.checkCount)
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: interval) {
            self.check(context)
        }
    }

    /// The checks within the time that a stream may stall.
    private static let checkCount = 8

    private func check(_ context: ChannelHandlerContext) {
        timer = nil
        let waitsForClient =
            unsentCount > 0 || intake.bytes.isExpecting || isProducer && !context.channel.isWritable
        idleChecks = waitsForClient ? idleChecks + 1 : 0
        if waitsForClient || intake.bytes.isWaiting { watch(context) }
        let budgets =
            flow == nil
            ? [memory.responses, memory.grpcRequests] : [memory.responses, memory.forwarded]
        guard idleChecks > Self.checkCount, budgets.contains(where: { $0.waitingCount > 0 }),
            // A connection that takes nothing is left to its `StallWatch`.
            context.channel.parent?.isWritable == true
        else { return }
        logger.info(
            "ended a call that held memory without progress",
            metadata: [
                "client": "\(context.channel.parent?.remoteAddress?.ipAddress ?? "unknown")",
                "setting": "limits.connection.stall",
            ])
        timer?.cancel()
        // A status would have to wait behind the unsent messages.
        context.close(promise: nil)
    }
}
