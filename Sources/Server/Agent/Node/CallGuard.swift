// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import FoundationEssentials
internal import LogService
internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// Tells the services by which connection a gRPC call came, and refuses messages over the limit.
///
/// The services get the connection's number in the call's metadata, in place of anything that the
/// client has sent under that key.
///
/// For a message over the limit the transport would reset the stream, which the caller sees only as a
/// cancelled call. This handler comes before the transport, reads the five bytes before each message
/// (a flag and the length) and ends the call itself, with a status. It buffers nothing of a message.
///
/// Owned by the stream's event loop.
final class CallGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias InboundOut = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload

    /// How long the client may take to end the stream after the refusal.
    private static let timeout = TimeAmount.seconds(1)

    private let messageSizeMax: Int
    /// The number of the connection; `nil` once the services know it.
    private var connection: UInt64?
    /// The client, if its software is not known yet.
    private let client: ConnectedClient?
    private var messages = MessageScanner()
    private var hasSentHeaders = false
    private var hasRefused = false
    private var closing: Scheduled<Void>?

    init(connection: UInt64, client: ConnectedClient?, messageSizeMax: Int) {
        self.connection = connection
        self.client = client
        self.messageSizeMax = messageSizeMax
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasRefused else { return }
        switch unwrapInboundIn(data) {
        case .data(let frame):
            if case .byteBuffer(let buffer) = frame.data { messages.scan(buffer) }
            if messages.lengthMax > messageSizeMax { return refuse(context, messages.lengthMax) }
        case .headers(var frame):
            guard let connection else { break }
            self.connection = nil
            if let software = frame.headers.first(name: "user-agent") {
                client?.note(software: software)
            }
            frame.headers.remove(name: CallerTable.key)
            frame.headers.add(name: CallerTable.key, value: "\(connection)")
            return context.fireChannelRead(wrapInboundOut(.headers(frame)))
        default: break
        }
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !hasRefused else {
            promise?.fail(ChannelError.outputClosed)
            return
        }
        if case .headers = unwrapOutboundIn(data) { hasSentHeaders = true }
        context.write(data, promise: promise)
    }

    private func refuse(_ context: ChannelHandlerContext, _ size: Int) {
        hasRefused = true
        let fault = Fault(
            .batchTooLarge, "the message has \(size) bytes, the limit is \(messageSizeMax)")
        var headers = HPACKHeaders()
        if !hasSentHeaders {
            headers.add(name: ":status", value: "200")
            headers.add(name: "content-type", value: "application/grpc")
        }
        // INVALID_ARGUMENT, as for a record over its topic's limit: a retry cannot succeed.
        headers.add(name: "grpc-status", value: "3")
        headers.add(name: "grpc-message", value: fault.description)
        headers.add(
            name: "grpc-status-details-bin",
            value: Data(fault.statusDetails).base64EncodedString())
        let trailers = HTTP2Frame.FramePayload.headers(.init(headers: headers, endStream: true))
        context.writeAndFlush(wrapOutboundOut(trailers), promise: nil)
        // Closing resets the stream, and a reset can overtake the status in the client. A client
        // that has read the status ends the stream by itself.
        closing = context.eventLoop.assumeIsolated().scheduleTask(in: Self.timeout) {
            context.close(promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        closing?.cancel()
        context.fireChannelInactive()
    }
}
