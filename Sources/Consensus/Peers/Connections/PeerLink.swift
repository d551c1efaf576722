// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// The connections to one wanted server.
struct PeerLink: Sendable {
    let address: PeerAddress
    let small: OutgoingLane
    let bulk: OutgoingLane
    let status: LinkStatus

    /// Creates connections that ``begin()`` opens.
    ///
    /// - Parameter queueMax: The limit for waiting frames, in bytes, of which an eighth is for small
    ///   messages.
    init(
        to address: PeerAddress, queueMax: Int, network: NetworkContext, smallLoop: any EventLoop,
        bulkLoop: any EventLoop
    ) {
        self.address = address
        status = LinkStatus(of: address.server, network: network, on: smallLoop)
        small = OutgoingLane(
            .small, to: address, queueMax: queueMax / 8, network: network, status: status,
            on: smallLoop)
        bulk = OutgoingLane(
            .bulk, to: address, queueMax: queueMax - queueMax / 8, network: network, status: status,
            on: bulkLoop)
    }

    /// Whether both connections are open, and the other server can connect back.
    var isConnected: Bool { status.isConnected }

    /// Whether the connection for small messages uses TLS, or did when it was last open.
    var isEncrypted: Bool { status.isEncrypted }

    func setQueueMax(_ size: Int) {
        small.setQueueMax(size / 8)
        bulk.setQueueMax(size - size / 8)
    }

    func begin() {
        small.begin()
        bulk.begin()
    }

    /// Connects without a pause, because the other server is up.
    func hurry() {
        small.hurry()
        bulk.hurry()
    }

    /// Closes both connections for good, because the server is at another address or not wanted.
    func giveUp() {
        status.giveUp()
        small.close()
        bulk.close()
    }

    /// Closes both connections for good; the delegate is not told.
    func close() -> [EventLoopFuture<Void>] {
        status.close()
        return [small.close(), bulk.close()]
    }
}
