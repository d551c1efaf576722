// SPDX-License-Identifier: Apache-2.0

/// A start of a server, with the properties that it has until the next one.
public struct ServerStart: Sendable, Equatable {
    /// The number of the start: a counter in the store, which is raised before anything else.
    public var incarnation: UInt64
    /// A random number for this start, by which two copies of one store differ.
    public var mark: UInt64
    /// The address for other servers, as `host:port`.
    public var peersAddress: String
    /// The address for gRPC clients, as `host:port`.
    public var grpcAddress: String
    /// The address for Kafka clients, as `host:port`; empty without a listener.
    public var kafkaAddress: String
    /// The named Kafka listeners; they need ``ClusterState/listenersLevel``.
    public var namedListeners: [NamedListener] = []
    /// `node.rack`; empty if it is not set.
    public var rack: String
    /// The release that the server runs.
    public var release: String
    /// The highest feature level that this release knows.
    public var featureLevel: UInt16

    /// A start with these values.
    public init(
        incarnation: UInt64, mark: UInt64, peersAddress: String, grpcAddress: String,
        kafkaAddress: String, rack: String, release: String, featureLevel: UInt16
    ) {
        self.incarnation = incarnation
        self.mark = mark
        self.peersAddress = peersAddress
        self.grpcAddress = grpcAddress
        self.kafkaAddress = kafkaAddress
        self.rack = rack
        self.release = release
        self.featureLevel = featureLevel
    }

    /// The start's identity.
    public var id: StartID { StartID(incarnation: incarnation, mark: mark) }
}

/// Whether a server takes new replicas.
public enum ServerMode: UInt8, Sendable, Equatable, CaseIterable {
    /// The server takes new replicas.
    case open = 0
    /// An operator works on the server: it keeps its replicas and gets no new ones.
    case maintenance = 1
    /// The server's replicas are moved to others, so that it can be removed.
    case draining = 2
}
