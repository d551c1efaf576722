// SPDX-License-Identifier: Apache-2.0

/// A server of a cluster, as its tags tell the members of gossip.
///
/// Gossip only helps to find servers: they prove who they are when they are connected.
public struct PublishedServer: Sendable, Equatable {
    /// The server's number in its cluster.
    public var number: UInt32
    /// The id of its cluster.
    public var cluster: StoreID
    public var store: StoreID
    /// The address for other servers, as `host:port`; empty if they cannot reach it.
    public var address: String
    /// The incarnation of the start that published the tags; `nil` from an earlier release.
    public var incarnation: UInt64?

    /// Reads the tags of a member; `nil` for one that takes no part in replication.
    public init?(_ member: ClusterMember) {
        let place = (member.tag(ClusterMember.TagName.place) ?? "").split(separator: "/")
        guard place.count == 2, let number = UInt32(place[0]), number > 0,
            let cluster = StoreID(text: String(place[1])),
            let store = StoreID(text: member.storeID ?? "")
        else { return nil }
        self.number = number
        self.cluster = cluster
        self.store = store
        address = member.tag(ClusterMember.TagName.peers) ?? ""
        incarnation = member.tag(ClusterMember.TagName.start).flatMap { UInt64($0) }
    }

    /// The tag with a server's number and cluster, such as `2/` and 32 digits.
    public static func place(_ number: UInt32, in cluster: StoreID) -> String {
        "\(number)/\(cluster.text)"
    }
}

extension ClusterMember.TagName {
    /// The address for other servers, as `host:port`.
    public static let peers = "peers"
    /// The server's number and the id of its cluster.
    public static let place = "place"
    /// The incarnation of the server's present start.
    public static let start = "start"
    /// The `cluster.expect` of a cluster's founder, if it is above 1.
    public static let expect = "expect"
    /// The ``SeedNotice`` of a new server.
    public static let seed = "seed"
}
