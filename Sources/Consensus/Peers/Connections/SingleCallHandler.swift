// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Encryption
internal import Faults
internal import NIOCore

/// Makes one call over a connection of its own, then closes it.
///
/// Owned by the connection's event loop.
final class SingleCallHandler: ChannelInboundHandler {
    typealias InboundIn = Frame
    typealias OutboundOut = ByteBuffer

    private let call: OutgoingCall
    private let address: String
    private let repeatPlain: (() -> Void)?
    private var hasOpened = false
    private var reason = "connection closed by peer"

    /// - Parameter repeatPlain: Makes the call without TLS, if the other server may have none.
    init(_ call: OutgoingCall, address: String, repeatPlain: (() -> Void)?) {
        self.call = call
        self.address = address
        self.repeatPlain = repeatPlain
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event is FrameHandler.Opened else {
            return context.fireUserInboundEventTriggered(event)
        }
        hasOpened = true
        let request = Call(id: 0, kind: call.kind, payload: call.payload)
        context.writeAndFlush(
            wrapOutboundOut(.frame(.call, request.head, request.payload)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        do throws(FrameFlaw) {
            switch frame.kind {
            // Close the connection once the caller has given up.
            case .pong where !call.isFinished: return
            case .pong: break
            case .answer: call.finish(try Answer(decoding: frame.payload).result)
            default: throw .unexpected(frame.kind)
            }
        } catch {
            reason = error.description
        }
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = "\(error)"
        if !(error is ConnectionFlaw) { context.close(promise: nil) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        if !hasOpened, let repeatPlain { return repeatPlain() }
        call.fail(.unreachable, "no response from \(address): \(reason)")
    }
}

extension NetworkContext {
    /// Makes a call to any server at an address.
    ///
    /// - Parameter isPlain: Whether to do without TLS.
    func make(
        _ call: OutgoingCall, host: String, port: Int, on loop: any EventLoop, isPlain: Bool = false
    ) {
        let address = HostPort.text(host, port)
        connect(host: host, port: port, on: loop).whenComplete { result in
            do {
                let channel = try result.get()
                let repeatPlain = {
                    self.make(call, host: host, port: port, on: loop, isPlain: true)
                }
                let mayRepeat = self.tls?.isOptional == true && !isPlain
                try self.shake(
                    self.dialling(to: nil), on: channel, address: address, isPlain: isPlain,
                    then: SingleCallHandler(
                        call, address: address, repeatPlain: mayRepeat ? repeatPlain : nil))
            } catch {
                call.fail(.unreachable, "cannot connect to \(address): \(error.connectionFailure)")
            }
        }
    }
}
