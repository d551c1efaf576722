// SPDX-License-Identifier: Apache-2.0

public import BrokerRuntime

/// The gossip of a node.
extension Node {
    /// Stands in for gossip where the settings turn it off.
    static func absentGossip(_ settings: Settings) -> any ServerGossip {
        AbsentGossip(name: settings.nodeID, cluster: settings.clusterName)
    }

    /// The status of the node's gossip.
    public var gossipStatus: GossipStatus? { gossip?.status }
}

extension ServerTags {
    /// The tags of a node, given the addresses that it listens on.
    init(_ addresses: Addresses, _ parts: NodeParts) {
        let settings = parts.settings
        self.init(
            storeID: parts.broker.storeID, cluster: settings.clusterName, grpc: addresses.grpc,
            grpcAdvertise: settings.listen.grpcAdvertise, kafka: addresses.kafka,
            kafkaAdvertise: settings.listen.kafkaAdvertise, peers: addresses.peers,
            peersAdvertise: settings.listen.peersAdvertise,
            membership: parts.cluster?.membership,
            expectedServers: max(settings.expectedServers, settings.foundingServers))
    }
}
