// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// Decides which servers to connect to, and at which addresses.
///
/// A server connects to the members that its cluster state lists. That state may be out of date,
/// and only the controller can supply a newer one. The controller may be a server that was admitted
/// later, so a server also connects to all such servers that it hears of.
///
/// A server's address is the first known value in this list:
///
/// 1. the address that it sent on a connection that is still open;
/// 2. its address in gossip, if gossip shows the server as alive, and the cluster state records no
///    later startup than gossip does;
/// 3. the address that the cluster state records for its latest startup;
/// 4. any other address that gossip shows.
package struct PeerAddressResolver: Sendable {
    /// The connected servers that have sent their addresses.
    package var connectedPeers: [PeerServer] = []
    /// The other members in the cluster's state.
    private var members: [PeerServer] = []
    /// The highest server number that the cluster had assigned when `members` was set.
    private var lastServer: UInt32 = 0
    /// The servers that gossip shows as alive.
    ///
    /// If two entries have the same data directory id, the later entry is used.
    private var aliveInGossip: [PublishedServer] = []
    /// The servers that gossip knows but does not show as alive.
    private var goneInGossip: [PublishedServer] = []

    package init() {}

    /// Sets the other members that the cluster state lists, and the highest server number that the
    /// cluster has assigned.
    package mutating func setClusterMembers(_ members: [PeerServer], lastServer: UInt32) {
        self.members = members
        self.lastServer = lastServer
    }

    /// Sets the members that gossip shows.
    package mutating func setGossipMembers(_ members: [ClusterMember]) {
        aliveInGossip = members.filter { $0.status == .alive }.compactMap(PublishedServer.init)
        goneInGossip = members.filter { $0.status != .alive }.compactMap(PublishedServer.init)
    }

    /// Whether gossip shows the server with a data directory as alive.
    package func isAliveInGossip(_ store: StoreID) -> Bool {
        aliveInGossip.contains { $0.store == store }
    }

    /// The servers to connect to, ascending by number, as far as their addresses are known.
    ///
    /// - Parameters:
    ///   - cluster: The id of this server's cluster.
    ///   - localServer: This server's number; `nil` before its admission.
    package func servers(of cluster: StoreID, besides localServer: UInt32?) -> [PeerServer] {
        let aliveInGossip = aliveInGossip.filter { $0.cluster == cluster && !$0.address.isEmpty }
        let published =
            goneInGossip.filter { $0.cluster == cluster && !$0.address.isEmpty } + aliveInGossip
        var wanted = members
        let found = published.reversed().map {
            PeerServer(number: $0.number, store: $0.store.rawValue, address: "")
        }
        for server in connectedPeers + found
        where server.number > lastServer && !wanted.contains(where: { $0.number == server.number })
        {
            wanted.append(server)
        }
        return wanted.filter { $0.number != localServer }.sorted { $0.number < $1.number }
            .compactMap {
                server in
                address(of: server, aliveInGossip: aliveInGossip, published: published).map {
                    PeerServer(number: server.number, store: server.store, address: $0)
                }
            }
    }

    /// The best known address of a server, in the order of preference that ``PeerAddressResolver``
    /// describes.
    private func address(
        of server: PeerServer, aliveInGossip: [PublishedServer], published: [PublishedServer]
    ) -> String? {
        if let told = connectedPeers.first(where: { $0.store == server.store }) {
            return told.address
        }
        let member = aliveInGossip.last { member in
            guard member.store.rawValue == server.store else { return false }
            guard let incarnation = member.incarnation, let recorded = server.start else {
                return true
            }
            return incarnation >= recorded.incarnation
        }
        if let member { return member.address }
        if !server.address.isEmpty { return server.address }
        return published.last { $0.store.rawValue == server.store }?.address
    }
}
