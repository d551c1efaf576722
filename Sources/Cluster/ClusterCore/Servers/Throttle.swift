// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A limit for copies that a Kafka tool has set for a server, such as `kafka-reassign-partitions`.
///
/// ```
/// throttle: u32 server, u8 kind, u8 1 and u64 bytes a second, or u8 0 for no limit
/// ```
public struct Throttle: Sendable, Equatable {
    /// Kafka's dynamic broker settings for throttles.
    public enum Kind: UInt8, Sendable, CaseIterable {
        /// Replaces the server's setting of the same name.
        case leader = 1
        /// No effect: the sender limits a copy.
        case follower = 2
        /// No effect: a server has one data directory.
        case directories = 3

        /// The name of Kafka's setting.
        public var name: String {
            switch self {
            case .leader: "leader.replication.throttled.rate"
            case .follower: "follower.replication.throttled.rate"
            case .directories: "replica.alter.log.dirs.io.max.bytes.per.second"
            }
        }
    }

    /// Stands for the servers that have no throttle of their own.
    public static let allServers: UInt32 = 0

    /// The server's number, or ``allServers``.
    public var server: UInt32
    public var kind: Kind
    /// The limit; `nil` in a change that removes it.
    public var bytesPerSecond: UInt64?

    /// A throttle with these values.
    public init(server: UInt32, kind: Kind, bytesPerSecond: UInt64?) {
        self.server = server
        self.kind = kind
        self.bytesPerSecond = bytesPerSecond
    }

    func precedes(_ other: Throttle) -> Bool {
        (server, kind.rawValue) < (other.server, other.kind.rawValue)
    }
}

extension Throttle.Kind: ByteCodable {}

extension Throttle: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        server = try reader.read()
        kind = try reader.read()
        bytesPerSecond = try reader.readStrictOptional()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(server)
        bytes.write(kind)
        bytes.write(bytesPerSecond)
    }
}

extension ClusterState {
    /// The limit that is set for exactly this server, or for ``Throttle/allServers``.
    public func throttle(_ kind: Throttle.Kind, of server: UInt32) -> UInt64? {
        throttles.first { $0.server == server && $0.kind == kind }?.bytesPerSecond
    }
}
