// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Peers
internal import Replication
internal import Synchronization

/// Tells the other servers who this one is, and passes their messages to the broker.
///
/// Any thread may call.
final class PeerGate: PeerNetworkDelegate {
    private struct State {
        var identity: PeerIdentity
        var validator = PeerValidator()
        /// The servers that have accepted this one and are connected.
        var connected: Set<UInt32> = []
        /// `nil` before the broker is open and after it has closed.
        var broker: Broker?
        /// Why another server has told this one to stop.
        var dismissal: Fault?
        /// Stops the node.
        var stop: (@Sendable (Fault) -> Void)?
        /// Takes invitations while the server decides whether to found a cluster.
        var invitations: AsyncStream<Broker.Invitation>.Continuation?
        /// Called after a connection has opened or closed.
        var onConnection: (@Sendable (_ hasRivals: Bool) -> Void)?
    }

    private let state: Mutex<State>
    private let clock = BrokerClock.system

    init(_ identity: PeerIdentity) {
        state = Mutex(State(identity: identity))
        setIdentity(identity)
    }

    func setIdentity(_ identity: PeerIdentity) {
        state.withLock { state in
            state.identity = identity
            state.validator.localServer = identity.admittedServer
            state.validator.clusterName = identity.clusterName
        }
    }

    /// Sets what is called after a connection has opened or closed, and told whether two starts of
    /// one server are connected.
    func setOnConnection(_ body: @escaping @Sendable (_ hasRivals: Bool) -> Void) {
        state.withLock { $0.onConnection = body }
    }

    /// Sets the receiver of all messages; `nil` drops them.
    func setBroker(_ broker: Broker?) { state.withLock { $0.broker = broker } }

    /// Sets the receiver of invitations; `nil` refuses them.
    func setInvitations(_ invitations: AsyncStream<Broker.Invitation>.Continuation?) {
        state.withLock { $0.invitations = invitations }
    }

    /// Sets the other members of the cluster, and the highest number that it has given.
    func setMembers(_ members: [PeerServer], lastServer: UInt32) {
        state.withLock { state in
            let known = state.validator.memberNumbers
            state.validator.setMembers(members, lastServer: lastServer)
            // The broker tells changes to members only, so one that connected before it was known
            // may have missed some. Under the lock, so that a loss of the connection comes later.
            for member in members
            where !known.contains(member.number) && state.connected.contains(member.number) {
                state.broker?.connected(to: member.number)
            }
        }
    }

    /// The connected servers that have told their addresses.
    var connectedPeers: [PeerServer] { state.withLock { $0.validator.connectedPeers } }

    /// The copies of members that were refused lately.
    var refusedCopies: [ServerReport.Refusal] {
        state.withLock { $0.validator.refusedCopies(at: clock.monotonic()) }
    }

    /// Sets the servers that were given up.
    func setLost(_ lost: Set<UInt32>) { state.withLock { $0.validator.lost = lost } }

    /// Sets what stops the node when another server asks for that, or has done so already.
    func setStop(_ stop: @escaping @Sendable (Fault) -> Void) {
        let dismissal = state.withLock { state in
            state.stop = stop
            return state.dismissal
        }
        if let dismissal { stop(dismissal) }
    }

    private var broker: Broker? { state.withLock { $0.broker } }

    // MARK: Calls of the network

    var identity: PeerIdentity { state.withLock { $0.identity } }

    func judge(_ other: PeerIdentity) -> String? {
        state.withLock { $0.validator.validate(.init(other), at: clock.monotonic()) }?.reason
    }

    func opened(to other: PeerIdentity) {
        let (hasRivals, onConnection) = state.withLock { state in
            (state.validator.connectionOpened(to: .init(other)), state.onConnection)
        }
        onConnection?(hasRivals)
    }

    func closed(to other: PeerIdentity) {
        let onConnection = state.withLock { state in
            state.validator.connectionClosed(to: .init(other))
            return state.onConnection
        }
        onConnection?(false)
    }

    func dismisses(_ other: PeerIdentity) -> Bool {
        let (refusal, isOldCopy) = state.withLock { state in
            (
                state.validator.permanentRefusal(of: .init(other)),
                state.validator.isOldCopy(.init(other))
            )
        }
        if isOldCopy { broker?.noteOldCopy(of: other.server) }
        return refusal != nil
    }

    /// The fault with which a server has to stop; `nil` if it may go on.
    private func dismissal(of other: PeerIdentity) -> Fault? {
        state.withLock { $0.validator.permanentRefusal(of: .init(other)) }.map {
            Self.dismissal(because: $0.reason)
        }
    }

    /// The fault with which this server stops.
    static func dismissal(because reason: String) -> Fault {
        Fault(
            .dataDirectoryUnusable, reason,
            hint: "Start this server with an empty data directory: it rejoins as a new server. "
                + "Keep the old directory until you are sure that no data is missing. "
                + ClusterProblem.restoreHint)
    }

    /// Whether a server has stopped because its cluster refuses it.
    static func isDismissal(_ fault: Fault) -> Bool { fault == dismissal(because: fault.message) }

    func dismissed(_ reason: String) {
        let fault = Self.dismissal(because: reason)
        let (stop, broker) = state.withLock { state in
            state.dismissal = fault
            return (state.stop, state.broker)
        }
        broker?.retire(because: fault)
        stop?(fault)
    }

    func received(_ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void) {
        guard let broker else { return whenProcessed() }
        broker.receive(message, whenProcessed: whenProcessed)
    }

    func told(from server: UInt32, kind: UInt16, payload: [UInt8]) {
        broker?.receive(kind: kind, payload: payload, from: server)
    }

    func answer(_ call: IncomingCall) async -> Result<[UInt8], Fault> {
        guard call.from.admittedServer != nil || call.kind == Broker.Admission.kind else {
            return .failure(Fault(.invalidArgument, "a new server can only request admission"))
        }
        if call.kind == Broker.Invitation.kind, let invitation = Broker.Invitation(call.payload),
            let invitations = state.withLock({ $0.invitations })
        {
            invitations.yield(invitation)
            return .success([])
        }
        guard let broker else {
            return .failure(Fault(.unreachable, "the server is starting or stopping"))
        }
        return await broker.answer(kind: call.kind, payload: call.payload) {
            self.dismissal(of: call.from)
        }
    }

    func connected(_ server: UInt32) {
        let (broker, isAccepted) = state.withLock { state in
            state.connected.insert(server)
            return (state.broker, state.validator.memberNumbers.isSubset(of: state.connected))
        }
        broker?.connected(to: server)
        if isAccepted { broker?.release() }
    }

    func lost(_ server: UInt32) {
        state.withLock { _ = $0.connected.remove(server) }
        broker?.disconnected(from: server)
    }
}

extension PeerIdentity {
    /// The server's number; `nil` before its admission, when the handshake carries the number 0.
    fileprivate var admittedServer: UInt32? { server == 0 ? nil : server }
}

extension PeerValidator.Peer {
    fileprivate init(_ identity: PeerIdentity) {
        func id(_ start: PeerIdentity.Start) -> StartID {
            StartID(incarnation: start.incarnation, mark: start.mark)
        }
        self.init(
            server: identity.admittedServer, store: identity.store, start: id(identity.start),
            lineage: identity.lineage.map(id), name: identity.name,
            clusterName: identity.clusterName, address: identity.address)
    }
}
