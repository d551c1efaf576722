// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
public import Records

/// A server of the cluster, as clients see it.
public struct ServerDescription: Sendable, Equatable {
    /// The server's number: Kafka's broker id.
    public var number: UInt32
    /// The server's display name, from `node.id`.
    public var name: String
    /// The server's rack, from `node.rack`; empty if it is not set.
    public var rack: String
    /// The address for gRPC clients, as `host:port`; empty if it is not known.
    public var grpcAddress: String
    /// The address for Kafka clients, as `host:port`; empty without a listener.
    public var kafkaAddress: String
    /// Whether the local server is connected to the described server; always `true` for itself.
    public var isConnected: Bool
    /// Whether the local server reaches the described server, or is connected to a server that
    /// does.
    ///
    /// If so, clients may reach the described server too.
    public var isReachable: Bool
    /// The named Kafka listeners.
    public var namedListeners: [NamedListener] = []
    /// The number of a third server that reaches the described server, if the local server does not.
    package var detour: UInt32?

    /// The address of a named Kafka listener, or of the default one; empty if the server lacks it.
    public func kafkaAddress(ofListener name: String?) -> String {
        guard let name else { return kafkaAddress }
        return namedListeners.first { $0.name == name }?.address ?? ""
    }
}

/// The leader of a partition and the servers with its replicas.
public struct PartitionLeadership: Sendable, Equatable {
    /// The server that leads the partition; `nil` if there is no leader at the moment.
    public var leader: UInt32?
    /// The leader's term: the leader epoch of Kafka's clients.
    public var term: Term
    /// The servers with a replica, the preferred leader first.
    public var replicas: [UInt32]
    /// The replicas that are reachable, are voters, and have nearly all of the leader's records.
    public var inSync: [UInt32]
}
