// SPDX-License-Identifier: Apache-2.0

public import AccessCore

/// A server's report on its clients.
public struct ClientReport: Sendable, Equatable {
    /// The protocol that a client speaks.
    public enum Language: UInt8, Sendable, Equatable {
        case kafka = 0
        case grpc = 1
    }

    /// The open connection of a client.
    public struct Connection: Sendable, Equatable {
        public var language: Language
        /// The address that the client connects from, as `host:port`.
        public var address: String
        public var principal: Principal
        /// The version of TLS, such as `1.3`; empty for plaintext.
        public var tlsVersion: String
        /// The name and the version of the client's software; empty if it does not tell.
        public var software: String
        /// The time when the client connected, in milliseconds since the Unix epoch.
        public var start: Int64
        /// The bytes that came from the client, without those of TLS.
        public var receivedBytes: UInt64
        /// The bytes that went to the client, without those of TLS.
        public var sentBytes: UInt64
        /// The end of the client's certificate, in milliseconds since the Unix epoch; 0 without one.
        public var certificateEnd: Int64
        /// The `client.id` of a Kafka client's latest request; empty without one.
        package var clientID = ""

        /// A connection with these values.
        public init(
            _ language: Language, from address: String, of principal: Principal,
            tlsVersion: String = "", software: String = "", start: Int64,
            receivedBytes: UInt64 = 0, sentBytes: UInt64 = 0, certificateEnd: Int64 = 0
        ) {
            self.language = language
            self.address = address
            self.principal = principal
            self.tlsVersion = tlsVersion
            self.software = software
            self.start = start
            self.receivedBytes = receivedBytes
            self.sentBytes = sentBytes
            self.certificateEnd = certificateEnd
        }
    }

    /// Something that a client was refused, once or several times.
    public struct Refusal: Sendable, Equatable {
        /// The client's IP address.
        public var host: String
        /// The client's name.
        public var principal: String
        public var reason: String
        public var count: UInt64
        /// The latest time, in milliseconds since the Unix epoch.
        public var time: Int64

        /// A refusal with these values.
        public init(host: String, principal: String, reason: String, count: UInt64, time: Int64) {
            self.host = host
            self.principal = principal
            self.reason = reason
            self.count = count
            self.time = time
        }
    }

    /// The open connections, the oldest first.
    public var connections: [Connection]
    /// The refusals of the last hour, the latest last.
    public var refusals: [Refusal]

    /// A report with these values.
    public init(connections: [Connection] = [], refusals: [Refusal] = []) {
        self.connections = connections
        self.refusals = refusals
    }
}
