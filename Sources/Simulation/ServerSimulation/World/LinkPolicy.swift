// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import HostCore

/// Decides with which servers one server keeps a connection, with the production code.
struct LinkPolicy {
    private(set) var validator = PeerValidator()

    private var resolver = PeerAddressResolver()
    private let cluster: StoreID?
    /// The servers to dial, with their addresses.
    private var wanted: [PeerServer] = []

    init(_ membership: StoreMembership?, clusterName: String) {
        cluster = membership?.cluster
        validator.localServer = membership?.server
        validator.clusterName = clusterName
    }

    /// Whether the server dials a process: it has the right address for it.
    func dials(_ other: ServerProcess) -> Bool {
        other.membership?.cluster == cluster
            && wanted.contains { $0.number == other.number && $0.address == other.address }
    }

    /// Returns why to refuse a server; `nil` accepts it.
    mutating func refusal(of other: PeerValidator.Peer, at now: Int64) -> PeerValidator.Refusal? {
        validator.validate(other, at: now).map { validator.permanentRefusal(of: other) ?? $0 }
    }

    mutating func setMembers(_ members: [PeerServer], lastServer: UInt32) {
        validator.setMembers(members, lastServer: lastServer)
        resolver.setClusterMembers(members, lastServer: lastServer)
        update()
    }

    mutating func setLost(_ lost: Set<UInt32>) { validator.lost = lost }

    mutating func setGossip(_ members: [ClusterMember]) {
        resolver.setGossipMembers(members)
        update()
    }

    mutating func opened(to other: PeerValidator.Peer) {
        validator.connectionOpened(to: other)
        update()
    }

    mutating func closed(to other: PeerValidator.Peer) {
        validator.connectionClosed(to: other)
        update()
    }

    private mutating func update() {
        resolver.connectedPeers = validator.connectedPeers
        wanted = cluster.map { resolver.servers(of: $0, besides: validator.localServer) } ?? []
    }
}

extension ServerProcess {
    /// The server as it introduces itself on a connection.
    var introduction: PeerValidator.Peer {
        PeerValidator.Peer(
            server: number, store: identity.store.rawValue, start: membership?.start ?? .admission,
            lineage: membership?.lineage.starts ?? [], name: machine.name,
            clusterName: machine.clusterName, address: address)
    }

    /// The server as gossip shows it; `nil` without a cluster.
    var gossipMember: ClusterMember? {
        guard let membership else { return nil }
        typealias Name = ClusterMember.TagName
        let tags = [
            ClusterMember.Tag(Name.storeID, identity.store.text),
            ClusterMember.Tag(Name.peers, address),
            ClusterMember.Tag(Name.place, PublishedServer.place(number, in: membership.cluster)),
            ClusterMember.Tag(Name.start, "\(membership.start.incarnation)"),
        ]
        return ClusterMember(
            name: machine.name, address: address, status: .alive, since: 0, tags: tags)
    }
}
