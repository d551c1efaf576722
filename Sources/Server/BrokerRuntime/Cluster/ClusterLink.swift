// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
public import Faults
public import Replication

/// The connections to the other servers, as a broker uses them.
///
/// No method but ``call(_:kind:payload:timeout:)`` waits.
public protocol ClusterLink: Sendable {
    /// Sets the servers to be connected to.
    func setPeers(_ peers: [PeerServer])
    /// Sets the servers to be connected to, and the highest number that the cluster has given: other
    /// servers up to it were removed, and those above it are newer than this server's state.
    func setPeers(_ peers: [PeerServer], lastServer: UInt32)
    /// The copies of members that were refused lately.
    var refusedCopies: [ServerReport.Refusal] { get }
    /// Sets the servers to be refused, since they were given up as lost for good.
    func refuse(_ lost: Set<UInt32>)
    /// Sends a message between replicas; drops it if its server cannot be reached.
    func send(_ message: NodeMessage)
    /// The size of the messages that wait for a server's connections, in bytes.
    func waitingSize(for server: UInt32) -> Int
    /// Sends a one-way message to a server.
    func tell(_ server: UInt32, kind: UInt16, payload: [UInt8])
    /// Asks a server, and returns its answer.
    func call(
        _ server: UInt32, kind: UInt16, payload: [UInt8], timeout: Duration
    ) async throws(Fault) -> [UInt8]
}

extension ClusterLink {
    public func setPeers(_ peers: [PeerServer], lastServer: UInt32) { setPeers(peers) }
    public var refusedCopies: [ServerReport.Refusal] { [] }
    public func refuse(_ lost: Set<UInt32>) {}
    public func waitingSize(for server: UInt32) -> Int { 0 }
}

/// A server to be connected to.
public struct PeerServer: Sendable, Equatable {
    public var number: UInt32
    /// The id of its store.
    public var store: UInt128
    /// Its address for other servers, as `host:port`.
    public var address: String
    /// The latest start that is recorded in this server's state of the cluster; `nil` if none is.
    public var start: StartID?

    /// A server with these values.
    public init(number: UInt32, store: UInt128, address: String, start: StartID? = nil) {
        self.number = number
        self.store = store
        self.address = address
        self.start = start
    }
}

extension ClusterState {
    /// The servers to which a store's server connects.
    public func peers(of store: StoreID) -> [PeerServer] {
        servers.filter { $0.store != store }.map { server in
            PeerServer(
                number: server.number, store: server.store.rawValue,
                address: server.start?.peersAddress ?? "", start: server.start?.id)
        }
    }
}
