// SPDX-License-Identifier: Apache-2.0

public import Records

/// The clients of all servers of a cluster.
public struct ConnectedClients: Sendable, Hashable {
    /// The open connection of a client.
    public struct Connection: Sendable, Hashable {
        /// The number of the server.
        public let server: Int
        /// The protocol: `kafka` or `grpc`.
        public let protocolName: String
        /// The address that the client connects from, as `host:port`.
        public let address: String
        /// The name of the client; `ANONYMOUS` if it has proven none.
        public let principal: String
        /// The way in which the name was proven, such as `certificate`; `nil` if it was not.
        public let proof: String?
        /// The version of TLS, such as `1.3`; `nil` for plaintext.
        public let tlsVersion: String?
        /// The name and the version of the client's software; `nil` if it does not tell.
        public let software: String?
        /// The time when the client connected.
        public let connectTime: Timestamp
        /// The bytes that the client has sent, without those of TLS.
        public let receivedBytes: UInt64
        /// The bytes that were sent to the client, without those of TLS.
        public let sentBytes: UInt64
        /// The end of the client's certificate; `nil` without one.
        public let certificateEnd: Timestamp?
        /// The `client.id` of a Kafka client; `nil` for gRPC, and from a server of an earlier release.
        package var clientID: String?
    }

    /// Something that a client was refused, once or several times.
    public struct Refusal: Sendable, Hashable {
        /// The number of the server.
        public let server: Int
        /// The client's IP address.
        public let host: String
        /// The name of the client; `ANONYMOUS` if it has proven none.
        public let principal: String
        /// The reason, as text.
        public let reason: String
        /// The number of times.
        public let count: UInt64
        /// The latest time.
        public let lastTime: Timestamp
    }

    /// The open connections, by server and then by age.
    public let connections: [Connection]
    /// The refusals of the last hour, by server, the latest last.
    public let refusals: [Refusal]
    /// The numbers of the servers whose clients are missing, since they did not respond, with the
    /// reasons.
    public let missingServers: [Int: String]
}
