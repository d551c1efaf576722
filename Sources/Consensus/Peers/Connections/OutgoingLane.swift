// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Encryption
internal import Faults
internal import Logging
internal import NIOCore
internal import Synchronization

/// One of the two connections to a wanted server.
enum Lane: CaseIterable {
    /// For votes, heartbeats, acknowledgements, notes and calls.
    case small
    /// For messages with entries.
    case bulk
}

/// A connection to a wanted server, which is opened again whenever it closes.
///
/// After a timeout, a new connection counts as open only once a probe has crossed it. A link that loses
/// large packets therefore stays closed, like a cut one, although handshakes and heartbeats would pass.
///
/// Any thread adds to the queue. The event loop owns everything else.
final class OutgoingLane: Sendable {
    private let address: PeerAddress
    private let lane: Lane
    private let network: NetworkContext
    private let status: LinkStatus
    private let loop: any EventLoop
    private let queue: Mutex<SendQueue>
    private let state: NIOLoopBoundBox<State>

    private struct State {
        var handler: OutgoingHandler?
        var channel: (any Channel)?
        /// The pause before the next attempt to connect.
        var pause: Duration
        /// The next attempt, while it is awaited.
        var retry: Scheduled<Void>?
        var isClosed = false
        /// Whether the present or next attempt does without TLS, since one with TLS has failed.
        var isPlain = false
        /// Whether a connection has timed out, and none has opened since.
        var needsProbe = false
    }

    /// Creates a connection that ``begin()`` opens.
    ///
    /// - Parameter queueMax: The limit for waiting frames, in bytes.
    init(
        _ lane: Lane, to address: PeerAddress, queueMax: Int, network: NetworkContext,
        status: LinkStatus, on loop: any EventLoop
    ) {
        self.status = status
        self.lane = lane
        self.address = address
        self.network = network
        self.loop = loop
        queue = Mutex(SendQueue(sizeMax: queueMax))
        state = .makeBoxSendingValue(
            State(pause: network.settings.retryPauseMin), eventLoop: loop)
    }

    // MARK: Any thread

    /// The size of the waiting frames in bytes, and the number of dropped ones.
    var load: (size: Int, droppedCount: Int) { queue.withLock { ($0.size, $0.droppedCount) } }

    func setQueueMax(_ size: Int) { queue.withLock { $0.sizeMax = size } }

    /// Adds a frame without waiting.
    func send(_ item: SendQueue.Item) {
        let outcome = queue.withLock { $0.add(item) }
        switch (outcome, item) {
        case (.taken, _): announce()
        case (.closed, .call(let call)):
            call.fail(.unreachable, "server \(address.server) is not connected")
        case (.full, .call(let call)):
            call.fail(.overloaded, "the send queue for server \(address.server) is full")
        // The other server has missed a change of state, so it must be told everything again.
        case (.full, _): loop.execute { self.state.value.channel?.close(promise: nil) }
        case (.closed, _): break
        }
    }

    /// Asks the event loop to send what waits.
    func announce() {
        if queue.withLock({ $0.announce() }) { loop.execute { self.sendQueue() } }
    }

    /// Waits for the answer to a call.
    func answer(to call: OutgoingCall, within limit: Duration) async throws(Fault) -> [UInt8] {
        send(.call(call))
        return try await call.answer(within: limit, on: loop)
    }

    func begin() { loop.execute { self.connect() } }

    /// Ends a pause between attempts, because the other server is up.
    func hurry() {
        loop.execute {
            // If an attempt that has begun too early fails, the next one follows at once.
            self.state.value.pause = .zero
            guard let retry = self.state.value.retry else { return }
            retry.cancel()
            self.connect()
        }
    }

    /// Closes the connection for good; the delegate is not told.
    @discardableResult
    func close() -> EventLoopFuture<Void> {
        loop.submit {
            self.state.value.isClosed = true
            self.state.value.retry?.cancel()
            self.closeQueue()
            self.state.value.channel?.close(promise: nil)
        }
    }

    // MARK: The event loop

    private func connect() {
        state.value.retry = nil
        guard !state.value.isClosed else { return }
        network.connect(host: address.host, port: address.port, on: loop)
            .assumeIsolated().whenComplete { result in
                switch result {
                case .success(let channel): self.begin(on: channel)
                case .failure(let error):
                    self.network.refusals.note(
                        "cannot connect to peer", server: self.peerText,
                        reason: error.connectionFailure, level: .info)
                    self.closed(because: error.connectionFailure)
                }
            }
    }

    /// The other server in log lines.
    private var peerText: String {
        "server \(address.server) at \(HostPort.text(address.host, address.port))"
    }

    private func begin(on channel: any Channel) {
        guard !state.value.isClosed else { return channel.close(promise: nil) }
        let handler = OutgoingHandler(lane: self, beginsWithProbe: state.value.needsProbe)
        state.value.handler = handler
        state.value.channel = channel
        do {
            try network.shake(
                network.dialling(to: address), on: channel, address: peerText,
                isPlain: state.value.isPlain, then: handler)
        } catch {
            closed(because: "\(error)")
        }
    }

    func opened() {
        state.value.needsProbe = false
        state.value.pause = network.settings.retryPauseMin
        queue.withLock { $0.open() }
        if lane == .small { status.noteEncryption(network.tls != nil && !state.value.isPlain) }
        status.note(lane, isOpen: true)
    }

    /// Whether this connection sends regular probes, and learns about the other direction.
    var watchesLink: Bool { lane == .small }

    func noteOtherDirection(isBlocked: Bool) { status.noteOtherDirection(isBlocked: isBlocked) }

    func next() -> SendQueue.Item? { queue.withLock { $0.next() } }

    private func sendQueue() {
        queue.withLock { $0.startSending() }
        state.value.handler?.send()
    }

    /// Connects again after a pause.
    ///
    /// - Parameter phase: The phase in which the connection has timed out, if it has.
    func closed(because reason: String, timedOutIn phase: OutgoingHandler.Phase? = nil) {
        state.value.handler = nil
        state.value.channel = nil
        guard !state.value.isClosed else { return }
        noteTimeout(in: phase)
        let wasOpen = closeQueue()
        if wasOpen { status.note(lane, isOpen: false, because: reason) }
        // A server that has no TLS yet is tried without it in turn.
        let isOptional = network.tls?.isOptional ?? false
        state.value.isPlain = isOptional && !wasOpen && !state.value.isPlain
        let pause = state.value.pause
        let settings = network.settings
        state.value.pause = max(settings.retryPauseMin, min(pause * 2, settings.retryPauseMax))
        state.value.retry = loop.assumeIsolated().scheduleTask(in: TimeAmount(pause)) {
            self.connect()
        }
    }

    private func noteTimeout(in phase: OutgoingHandler.Phase?) {
        if phase != nil { state.value.needsProbe = true }
        switch phase {
        case .probing:
            network.refusals.note(
                "the link to a running server loses large packets; check the MTU", server: peerText,
                reason: "the handshake has succeeded, and \(Pong.probeSize) bytes have not arrived")
            status.noteStall(.losesLargePackets, of: lane)
        case .handshake where network.tls != nil: status.noteStall(.stallsTLSHandshakes, of: lane)
        default: status.noteStall(nil, of: lane)
        }
    }

    /// Fails the waiting calls, and returns whether the connection was open.
    @discardableResult
    private func closeQueue() -> Bool {
        let (wasOpen, calls) = queue.withLock { ($0.isOpen, $0.close()) }
        for call in calls {
            call.fail(.unreachable, "the connection to server \(address.server) closed")
        }
        return wasOpen
    }
}
