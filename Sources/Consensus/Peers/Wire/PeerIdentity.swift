// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The facts by which servers recognize each other.
public struct PeerIdentity: Sendable, Equatable {
    /// The versions of the protocol between servers that this release speaks.
    public static let spokenVersions: ClosedRange<UInt16> = 1...1

    /// One start of a server.
    public struct Start: Sendable, Equatable {
        /// Incremented with each start of the server.
        public var incarnation: UInt64
        /// A random number for this start, which reveals copies of a store.
        public var mark: UInt64

        /// A start with these values.
        public init(incarnation: UInt64, mark: UInt64) {
            self.incarnation = incarnation
            self.mark = mark
        }
    }

    /// The limit of ``lineage``.
    public static let lineageMax = 64

    /// The id of the cluster; `nil` for a server that belongs to none yet.
    public var cluster: UInt128?
    /// The number given at admission; 0 for a server that was not admitted yet.
    public var server: UInt32
    /// The id of the store.
    public var store: UInt128
    /// The present start.
    public var start: Start
    /// The earlier starts that the cluster may have recorded last, at most ``lineageMax``; empty for
    /// releases that do not send them.
    public var lineage: [Start]
    /// The name for people; at most 64 bytes are sent.
    public var name: String
    /// The release of the software; at most 64 bytes are sent.
    public var release: String
    /// The versions of the protocol that the server speaks.
    public var versions: ClosedRange<UInt16>
    /// `cluster.name`; empty for releases that do not send it.
    ///
    /// Only the server that opens a connection sends it. So a cluster refuses its renamed copies
    /// itself, and knows of them.
    public var clusterName = ""
    /// The server's address for other servers, as `host:port`; sent with ``clusterName``.
    public var address = ""

    /// Creates an identity.
    public init(
        cluster: UInt128?, server: UInt32, store: UInt128, start: Start, lineage: [Start] = [],
        name: String, release: String, versions: ClosedRange<UInt16> = Self.spokenVersions
    ) {
        precondition(lineage.count <= Self.lineageMax, "a lineage of \(lineage.count) starts")
        self.cluster = cluster
        self.server = server
        self.store = store
        self.start = start
        self.lineage = lineage
        self.name = name
        self.release = release
        self.versions = versions
    }

    /// The server in log lines, such as `server 3 (cordwood-a1b2c3)`.
    var title: String {
        server == 0 ? "the new server \(name)" : "server \(server) (\(name))"
    }

    /// An id as 32 hexadecimal digits.
    static func text(_ id: UInt128) -> String { Hexadecimal.text(id, digits: 32) }
}
