// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication

/// Tracks which servers this server connects to or refuses.
///
/// The tracker also stores the ids of this server's recent startups. The cluster state records the
/// id of each server's latest startup, and an old copy of a data directory lacks that id. So the
/// stored ids prove to other servers that this data directory is not an old copy.
final class PeerTracker {
    /// Milliseconds for which a removed server stays connected, so that it learns of its removal.
    ///
    /// The operator may have sent the removal request to that very server, which can reply only
    /// once it has applied the removal.
    static let removalGracePeriod: Int64 = 3000

    private let context: ControlContext
    /// The contents of this server's membership file; `nil` on a standalone server.
    private var membership: StoreMembership?
    /// When to end the connections to removed servers.
    private var disconnectTime: Int64?

    init(_ context: ControlContext) throws(Fault) {
        self.context = context
        membership = context.settings.layout.hasPeers ? try context.directory.readMembership() : nil
        publishLostServers(try context.directory.readLostServers())
    }

    /// The servers that were declared permanently lost.
    var lostServers: Set<UInt32> { context.view.lostServers }

    /// Publishes the set of lost servers, and tells the local replicas to refuse their messages.
    private func publishLostServers(_ servers: Set<UInt32>) {
        context.publishViewChange(.lost(servers))
        context.tellReplicas(.refuseServers(servers))
    }

    /// Throws unless the files `store.id` and `cluster.id` belong to the server that wrote the
    /// metadata log.
    ///
    /// With a wrong server number, this server would create empty copies of another server's
    /// replicas, and remove its own replicas.
    func checkIdentity() throws(Fault) {
        let state = context.state
        let identity = context.settings.identity
        // Skip the check if a cluster member's data directory is opened by a standalone server,
        // because that server does not know the member's number.
        if membership == nil, try context.directory.readMembership() != nil { return }
        guard identity.contradicts(state, asMemberOf: membership?.cluster) else { return }
        throw Fault(
            .dataLoss,
            "store.id or cluster.id in \(context.directory.path) was damaged or missing: "
                + "according to the metadata log, this is not server \(identity.server) of its "
                + "cluster", hint: "See docs/durability.md#damage.")
    }

    /// Whether a removed server is still connected.
    var isRemovedServerConnected: Bool { disconnectTime != nil }

    /// Updates the connections if the given metadata events add, change or remove servers.
    ///
    /// - Returns: Whether any of the events does so.
    func updateConnections(after events: [ClusterEvent]) -> Bool {
        var haveServersChanged = false
        var isRemoval = false
        for event in events {
            switch event {
            case .server(.filesAreGone), .server(.takeProducerIDs): break
            case .server(.remove): isRemoval = true
            case .server, .state: haveServersChanged = true
            default: break
            }
        }
        if isRemoval { disconnectTime = context.now.milliseconds + Self.removalGracePeriod }
        if haveServersChanged { connectToMembers() }
        return haveServersChanged || isRemoval
    }

    /// Disconnects removed servers once they have had time to learn of their removal.
    func tick() {
        guard let time = disconnectTime, context.now.milliseconds >= time else { return }
        disconnectTime = nil
        connectToMembers()
    }

    /// Tells the network to connect to the servers that the cluster state lists.
    func connectToMembers() {
        // Until a new server finds its own admission in the metadata log, it stays connected to the
        // peers that admitted it.
        guard let server = context.state.server(context.localServer) else { return }
        if let start = server.start {
            // Forget the ids of earlier startups. A failed write is harmless: the membership file
            // then only keeps some ids that are no longer needed.
            try? changeStartIDs { $0.lineage.confirm(start.id) }
        }
        let peers = context.state.peers(of: context.settings.identity.store)
            .filter { !lostServers.contains($0.number) }
        context.outputs.append(
            .peers(peers, lost: lostServers, lastServer: context.state.lastServer))
    }

    /// If `event` is this server's `start` event, adds the id of this startup to the membership
    /// file.
    ///
    /// Call this before the event is proposed.
    func storeStartID(before event: ClusterEvent) throws(Fault) {
        guard case .server(.start(context.localServer, _)) = event else { return }
        try changeStartIDs { $0.lineage.add($0.start) }
    }

    /// Changes the stored ids of this server's startups, and writes the membership file if they
    /// have changed.
    private func changeStartIDs(_ change: (inout StoreMembership) -> Void) throws(Fault) {
        guard var changed = membership else { return }
        change(&changed)
        guard changed != membership else { return }
        try context.directory.write(changed)
        membership = changed
        context.outputs.append(.membership(changed))
    }

    /// Permanently refuses all messages from and to the given servers, even after a restart.
    func fence(_ servers: Set<UInt32>) throws(Fault) {
        guard !servers.isSubset(of: lostServers) else { return }
        try context.directory.writeLostServers(lostServers.union(servers))
        publishLostServers(lostServers.union(servers))
        connectToMembers()
    }
}
