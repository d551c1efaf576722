// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import ControlCore
internal import Coordinators
package import Faults
package import GroupCore
internal import HostCore
package import PartitionRuntime
package import Replication
internal import Threading

/// The parts of an open broker that its mirrors use.
///
/// It does not refer to the ``Broker``. Any thread may call.
package struct BrokerPort: Sendable {
    /// Passes a request to a coordinator, which refuses it once its term has ended.
    package typealias Coordinator =
        @Sendable (GroupRequest, @escaping @Sendable (GroupResponse) -> Void) -> Void

    package let replicas: ReplicaManager
    /// This server's replica of the metadata log.
    package let metadata: Partition
    package let hasPeers: Bool
    /// The upper limit of a topic's `max.message.bytes`.
    package let messageBytesLimit: Int
    /// The prefix that the name of a dead-letter topic must have.
    package let deadLetterPrefix: String

    private let view: SharedView
    private let control: ControlPlane
    private let groups: GroupCoordinator
    private let peers: PeerRouter

    init(_ broker: Broker) {
        replicas = broker.replicas
        metadata = broker.metadata
        hasPeers = broker.layout.hasPeers
        messageBytesLimit = broker.settings.messageBytesLimit
        deadLetterPrefix = broker.settings.deadLetterPrefix
        view = broker.view
        control = broker.control
        groups = broker.groups
        peers = broker.peers
    }

    /// This server's number.
    package var own: UInt32 { view.own }
    /// The cluster's state, as far as this server has applied it.
    package var state: ClusterState { view.read { $0.state } }

    package func leader(of group: RaftGroupID) -> ClusterView.Leader? {
        view.read { $0.leader(of: group) }
    }

    /// The current coordinator of a log of groups; `nil` unless it runs on this server.
    package func coordinator(ofPart part: Int) -> Coordinator? { groups.port(ofPart: part) }

    /// Runs an operation of the control plane, and replies once, on any thread.
    package func request(
        _ operation: @escaping ControlNode.Operation,
        then reply: @escaping @Sendable (Result<Void, Fault>) -> Void
    ) {
        let isQueued = control.queue.push(.request { $0.request(operation, reply: reply) })
        if !isQueued { reply(.failure(.stopping)) }
    }

    /// Sets the handler of a kind of call between servers.
    package func register(
        _ kind: PeerCallKind,
        _ handler: @escaping @Sendable ([UInt8]) async throws(Fault) -> [UInt8]
    ) {
        peers.register(kind, handler)
    }

    /// Calls a server, which may be this one.
    package func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration
    ) async -> Result<[UInt8], Fault> {
        await peers.call(server, kind, payload, timeout: timeout)
    }
}
