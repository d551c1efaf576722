// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import Faults
internal import Logging

/// The data with which a node enters a cluster.
struct ClusterEntrance: Sendable {
    var store: ServerStore
    /// The resolved address for the other servers.
    var address: ListenAddress
    /// The resolved address for gRPC clients.
    var grpc: ListenAddress
    /// The address that others reach this machine at.
    var host: String
    /// The keys that the other servers know.
    var keys: [[UInt8]]
    /// `nil` for connections without TLS.
    var tls: ServerTLS?
    /// TLS of the port for gRPC clients; `nil` for none.
    var grpcTLS: TLSPort?
    var settings: Settings
    /// The error of the store that ``store`` is to replace; `nil` for an ordinary start.
    var damage: Fault?

    /// How a new server gets its cluster.
    enum Way: Sendable, Equatable {
        case found
        /// Found one unless a cluster misses a server at this address.
        case foundUnlessInvited
        /// Join a cluster, or found one together with the other seeds.
        case findCluster
        /// The same, unless a cluster misses a server at this address: it may be the only seed.
        case findClusterUnlessInvited
    }

    /// Decides how a new server gets its cluster; reads the disk, which blocks.
    func way(_ logger: Logger) throws(Fault) -> Way {
        let seeds = settings.gossip.seeds
        guard store.promise == nil else {
            guard seeds.isEmpty else { return .findCluster }
            throw Fault(
                .dataDirectoryUnusable,
                "\(settings.dataDirectory) belongs to a server that is waiting to join its first "
                    + "seed, but gossip.seeds is empty",
                hint: "Set gossip.seeds again, or start with an empty data directory.")
        }
        if !store.isUnused(bookTopic: settings.bookTopic) {
            if !seeds.isEmpty {
                logger.warning(
                    """
                    bootstrapping a separate cluster because this server has data; to join the \
                    cluster of gossip.seeds, start with an empty data directory
                    """)
            }
            return .found
        }
        let isReachable = address.isLoopback != true
        if seeds.isEmpty { return isReachable ? .foundUnlessInvited : .found }
        return isReachable && settings.expectedServers == 1
            ? .findClusterUnlessInvited : .findCluster
    }

    /// Discards what an unused server has written while it was alone.
    func resetStore(_ logger: Logger) async throws(Fault) {
        try await BlockingWork.run { [store, settings] () throws(Fault) in
            // A store that has made a promise was emptied before.
            guard store.isUnused(bookTopic: settings.bookTopic) else { return }
            if try store.hasTopics {
                logger.notice("this standalone server is unused; reinitializing it as a new server")
            }
            try store.reset()
        }
    }

    /// The request for admission.
    var request: Broker.Admission {
        // A port that is chosen later is published by gossip.
        let peers =
            address.port == 0
            ? nil : ServerTags.announced(address, settings.listen.peersAdvertise, host: host)
        return Broker.Admission(
            store: store.id, name: settings.nodeID,
            start: ServerStart(
                incarnation: 0, mark: 0, peersAddress: peers ?? "", grpcAddress: "",
                kafkaAddress: "", rack: settings.rack, release: Release.number,
                featureLevel: Release.featureLevel))
    }
}

extension ServerStore {
    /// Takes the place that a cluster has given to this store.
    func join(_ cluster: ClusterState) throws(Fault) {
        guard let id = cluster.clusterID,
            let server = cluster.servers.first(where: { $0.store == self.id })
        else { preconditionFailure("the cluster has a place for the store") }
        try join(id, as: server.number)
    }
}
