// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore

/// The source of the tags that a server publishes to the other members.
struct ServerTags: Sendable {
    /// The id of the data directory.
    var storeID: String
    /// The name of the cluster.
    var cluster: String
    /// The address that gRPC listens on.
    var grpc: ListenAddress
    /// The address to publish for gRPC instead; empty for none.
    var grpcAdvertise: String
    /// The address that Kafka's clients connect to, if they are served.
    var kafka: ListenAddress?
    /// The address to publish for Kafka's clients instead; empty for none.
    var kafkaAdvertise: String
    /// The address that other servers connect to, if the server replicates.
    var peers: ListenAddress?
    /// The address to publish for other servers instead; empty for none.
    var peersAdvertise = ""
    /// The server's number, cluster and start, if it replicates.
    var membership: StoreMembership?
    /// `cluster.expect`, or the servers of a development cluster.
    var expectedServers = 0

    /// Returns the tags.
    ///
    /// Administration over HTTP has no tag, since it does not exist yet.
    ///
    /// - Parameter host: The address at which others reach this machine. It is published for
    ///   services that listen on all addresses. A service on loopback is published only if `host`
    ///   is a loopback address too.
    func tags(host: String) -> [String: String] {
        var tags = [
            ClusterMember.TagName.storeID: storeID, ClusterMember.TagName.cluster: cluster,
            ClusterMember.TagName.version: Release.number,
        ]
        tags[ClusterMember.TagName.grpc] = Self.announced(grpc, grpcAdvertise, host: host)
        tags[ClusterMember.TagName.kafka] = kafka.flatMap {
            Self.announced($0, kafkaAdvertise, host: host)
        }
        tags[ClusterMember.TagName.peers] = peers.flatMap {
            Self.announced($0, peersAdvertise, host: host)
        }
        guard let membership else { return tags }
        tags[ClusterMember.TagName.place] = PublishedServer.place(
            membership.server, in: membership.cluster)
        tags[ClusterMember.TagName.start] = String(membership.start.incarnation)
        if membership.server == ClusterState.founder, expectedServers > 1 {
            tags[ClusterMember.TagName.expect] = String(expectedServers)
        }
        return tags
    }

    /// The tags of a server that waits to be admitted, and serves nothing yet.
    static func ofNewServer(_ settings: Settings) -> [String: String] {
        [
            ClusterMember.TagName.cluster: settings.clusterName,
            ClusterMember.TagName.version: Release.number,
        ]
    }

    /// The address to publish for a service; `nil` if others cannot reach it.
    static func announced(
        _ bound: ListenAddress, _ advertised: String, host: String
    ) -> String? {
        if !advertised.isEmpty { return advertised }
        let here = ListenAddress(host: host, port: bound.port)
        if bound.isUnspecified { return here.description }
        if bound.isLoopback == true, here.isLoopback != true { return nil }
        return bound.description
    }
}
