// SPDX-License-Identifier: Apache-2.0

public import Sasl

/// The settings of the Kafka listener.
public struct KafkaSettings: Sendable {
    /// The cluster id for clients: 22 characters of base64, as Kafka encodes a UUID.
    public var clusterID = ""
    /// The rack of this server; empty if it has none.
    package var rack = ""
    /// The address for clients to connect to; `nil` for the address that each client has used
    /// already.
    ///
    /// Needed only if addresses are translated on the way. In a cluster of several servers, clients
    /// are told the registered address of each one instead.
    public var advertised: Address?
    /// The listener's name, which selects the addresses of all servers; `nil` for the default one.
    public var listenerName: String?
    /// Whether a request for an unknown topic creates it.
    public var autoCreateTopics = true

    /// The ways in which clients can log in; empty for a listener that takes all clients.
    public var saslMechanisms: [SaslMechanism] = []
    /// The time after which a client has to log in again, in milliseconds; 0 for none.
    public var saslSessionMax: Int64 = 0
    /// Whether a client whose certificate names no principal is refused, unless it can log in.
    public var requiresAuthentication = false

    /// The limit for one request, in bytes: 1 KiB to 1 GiB.
    public var requestBytesMax = 100 << 20
    /// The limit for one fetch response, in bytes; a larger first batch is returned whole.
    public var fetchBytesMax = 16 << 20
    /// The limit for the wait of a fetch, in milliseconds.
    public var fetchWaitMax: Int64 = 60_000
    /// The limit for requests under way on one connection, in bytes; above it reading pauses.
    public var connectionBytesMax = 16 << 20
    /// The limit for requests under way on all connections, in bytes.
    public var serverBytesMax = 512 << 20
    /// The time after which a connection without requests is closed, in milliseconds.
    public var idleMax: Int64 = 600_000
    /// The time limit for the first request of a connection, for the login, and for receiving any
    /// request, in milliseconds.
    ///
    /// Receiving may take longer if at least 32 KiB a second arrive.
    public var requestTimeMax: Int64 = 30_000
    /// The limit for connections from one client address.
    ///
    /// Only reported by `DescribeConfigs`; the owner of the listener enforces it.
    public var connectionsPerAddressMax = 10_000
    /// The limit for all connections; reported and enforced in the same way.
    public var connectionsMax = 10_000

    /// The address of a node for clients.
    public struct Address: Sendable, Equatable {
        public var host: String
        public var port: Int32

        /// Creates an address.
        public init(host: String, port: Int32) {
            self.host = host
            self.port = port
        }
    }

    /// The listener's name as Kafka's tools show it.
    var listenerLabel: String { listenerName?.uppercased() ?? "PLAINTEXT" }

    /// Creates the default settings.
    public init() {}
}
