// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Logging

/// The cluster that a server has founded while it was alone, and gives up for that of its seeds if
/// nobody has used it.
struct LoneCluster {
    let entrance: ClusterEntrance
    let gossip: NodeGossip
    let logger: Logger

    /// Empties the store if its server is to join another cluster; contacts the seeds to decide.
    func giveUpIfUnused() async throws(Fault) {
        let (store, settings) = (entrance.store, entrance.settings)
        guard store.membership != nil, !settings.gossip.seeds.isEmpty else { return }
        let isUnused = try await BlockingWork.run { () throws(Fault) in
            store.isUnused(bookTopic: settings.bookTopic)
        }
        guard isUnused else { return }
        _ = try await gossip.publish(ServerTags.ofNewServer(settings))
        let seeds = SeedList(seeds: settings.gossip.seeds, count: settings.expectedServers)
        let founding = Founding(
            seeds: settings.gossip.seeds.map(\.description), list: seeds.hash,
            position: try await seeds.position(of: gossip), store: store.id)
        let others = await gossip.meet(founding.seeds).filter {
            $0.cluster == settings.clusterName && $0.name != gossip.name
        }
        let isGivenUp = founding.givesUpUnusedCluster(
            others.map(Founding.Sighting.init), seedsFound: settings.expectedServers > 0)
        if isGivenUp { try await entrance.resetStore(logger) }
    }
}
