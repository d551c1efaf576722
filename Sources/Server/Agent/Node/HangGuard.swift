// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import NIOCore

/// Closes a client's connection when the server begins to stand aside for a hang.
///
/// The requests on the connection may wait for the hung thread, and may still be carried out. A closed
/// connection tells clients of every protocol that the outcome is unknown, and to try another server.
///
/// Owned by the connection's event loop.
final class HangGuard: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// The treatment of a connection that opens while the server stands aside.
    enum NewConnections {
        case close
        /// The port serves probes and the cluster's status, and refuses other requests itself.
        case accept
    }

    private let state: SharedHangState
    private let newConnections: NewConnections
    private var handlerID: UInt64?

    init(_ state: SharedHangState, newConnections: NewConnections) {
        self.state = state
        self.newConnections = newConnections
    }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        handlerID = state.addHandler { channel.close(promise: nil) }
        // Later handlers must see the connection open before they see it close.
        context.fireChannelActive()
        if newConnections == .close, state.value.isStandingAside { channel.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        if let handlerID { state.removeHandler(handlerID) }
    }
}
