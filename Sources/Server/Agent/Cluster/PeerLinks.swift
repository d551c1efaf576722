// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Peers
internal import Replication
internal import Synchronization

/// Connects a broker to the other servers of its cluster, and finds their present addresses.
///
/// Any thread may call.
final class PeerLinks: ClusterLink {
    private struct State {
        var resolver = PeerAddressResolver()
        /// The addresses that the network has.
        var present: [PeerAddress] = []
        var isOpen = false
    }

    private let network: PeerNetwork
    private let gate: PeerGate
    private let state = Mutex(State())

    init(_ network: PeerNetwork, gate: PeerGate) {
        self.network = network
        self.gate = gate
        gate.setOnConnection { [weak self] hasRivals in
            self?.change { _ in }
            if hasRivals { self?.network.judgeAgain() }
        }
    }

    /// Connects to the servers that are known, and from now on to those that become known.
    ///
    /// Called once the broker can take their messages.
    func open() { change { $0.isOpen = true } }

    func setPeers(_ peers: [PeerServer]) {
        setPeers(peers, lastServer: peers.map(\.number).max() ?? 0)
    }

    func setPeers(_ peers: [PeerServer], lastServer: UInt32) {
        gate.setMembers(peers, lastServer: lastServer)
        change { $0.resolver.setClusterMembers(peers, lastServer: lastServer) }
        // The state may name a start that a connected server lacks.
        network.judgeAgain()
    }

    func refuse(_ lost: Set<UInt32>) { gate.setLost(lost) }

    var refusedCopies: [ServerReport.Refusal] { gate.refusedCopies }

    /// Takes the members that gossip shows.
    func setMembers(_ members: [ClusterMember]) {
        change { $0.resolver.setGossipMembers(members) }
    }

    /// The last addresses of servers that cannot be reached.
    var lost: [PeerAddress] {
        let connected = network.connected
        return state.withLock { $0.present }.filter { !connected.contains($0.server) }
    }

    /// The faults of the links to servers that run.
    var faults: LinkFaults {
        let (present, resolver) = state.withLock { ($0.present, $0.resolver) }
        var faults = LinkFaults()
        for address in present {
            let server = address.server
            switch network.fault(ofLinkTo: server) {
            case .losesLargePackets: faults.lossy.append(server)
            // Gossip has small packets, and a frozen server would not answer them either.
            case .stallsTLSHandshakes
            where resolver.isAliveInGossip(StoreID(rawValue: address.store)):
                faults.lossy.append(server)
            case .inboundOnly: faults.inboundOnly.append(server)
            case .outboundOnly: faults.outboundOnly.append(server)
            case .stallsTLSHandshakes, nil: break
            }
        }
        return faults
    }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            body(&state)
            let own = gate.identity
            guard state.isOpen, let cluster = own.cluster else { return }
            state.resolver.connectedPeers = gate.connectedPeers
            let addresses = state.resolver.servers(
                of: StoreID(rawValue: cluster), besides: own.server
            )
            .compactMap { server in
                ListenAddress(server.address).map {
                    PeerAddress(
                        server: server.number, store: server.store, host: $0.host, port: $0.port
                    )
                }
            }
            guard addresses != state.present else { return }
            state.present = addresses
            // Under the lock, so that the network gets changes in their order. It calls only the
            // gate, which has a lock of its own.
            network.setPeers(addresses)
        }
    }

    /// Whether the connections to a server use TLS.
    func isEncrypted(_ server: UInt32) -> Bool { network.isEncrypted(server) }

    func send(_ message: NodeMessage) { network.send(message) }

    func waitingSize(for server: UInt32) -> Int { network.load(of: server)?.waitingSize ?? 0 }

    func tell(_ server: UInt32, kind: UInt16, payload: [UInt8]) {
        network.tell(server, kind: kind, payload: payload)
    }

    func call(
        _ server: UInt32, kind: UInt16, payload: [UInt8], timeout: Duration
    ) async throws(Fault) -> [UInt8] {
        try await network.call(.server(server), kind: kind, payload: payload, timeout: timeout)
    }
}
