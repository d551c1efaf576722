// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
public import ControlCore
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
