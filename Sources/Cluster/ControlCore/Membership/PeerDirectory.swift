// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication

/// Tracks which servers this server connects to or refuses, and stores the history of its own
/// starts.
final class PeerDirectory {
    /// Milliseconds for which a removed server stays connected, so that it learns of its removal;
    /// the operator may have sent the request to that server.
    static let partingPause: Int64 = 3000

    private let context: ControlContext
    private var membership: StoreMembership?
    /// When to end the connections to removed servers.
    private var disconnectTime: Int64?

    init(_ context: ControlContext) throws(Fault) {
        self.context = context
        membership = context.settings.layout.hasPeers ? try context.directory.readMembership() : nil
        refuse(try context.directory.readLostServers())
    }

    var lost: Set<UInt32> { context.view.lost }

    private func refuse(_ servers: Set<UInt32>) {
        context.publish(.lost(servers))
        context.command(.refuse(servers))
    }

    /// Throws unless `store.id` and `cluster.id` belong to the server that wrote the metadata log.
    ///
    /// With a wrong number, this server would open another server's replicas empty, and remove its
    /// own.
    func checkIdentity() throws(Fault) {
        let state = context.state
        let identity = context.settings.identity
        // A member's directory may be opened without its cluster.
        if membership == nil, try context.directory.readMembership() != nil { return }
        guard identity.contradicts(state, asMemberOf: membership?.cluster) else { return }
        throw Fault(
            .dataLoss,
            "store.id or cluster.id in \(context.directory.path) was damaged or missing: "
                + "according to the metadata log, this is not server \(identity.server) of its "
                + "cluster")
    }

    /// Whether a removed server is still connected.
    var isParting: Bool { disconnectTime != nil }

    /// Applies the events that change servers; returns whether there were any.
    func follow(_ events: [ClusterEvent]) -> Bool {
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
        if isRemoval { disconnectTime = context.now.milliseconds + Self.partingPause }
        if haveServersChanged { connect() }
        return haveServersChanged || isRemoval
    }

    func tick() {
        guard let time = disconnectTime, context.now.milliseconds >= time else { return }
        disconnectTime = nil
        connect()
    }

    /// Tells the network to connect to the servers in the state.
    func connect() {
        // Until a new server finds its own admission in the log, it keeps the peers that admitted it.
        guard let own = context.state.server(context.own) else { return }
        if let start = own.start {
            // A failed write is harmless: the file only keeps old starts that it could have
            // dropped.
            try? changeLineage { $0.lineage.confirm(start.id) }
        }
        let peers = context.state.peers(of: context.settings.identity.store)
            .filter { !lost.contains($0.number) }
        context.outputs.append(.peers(peers, lost: lost, lastServer: context.state.lastServer))
    }

    /// Adds this server's start to its lineage file, before the cluster is asked to record the
    /// start.
    func noteRecording(of event: ClusterEvent) throws(Fault) {
        guard case .server(.start(context.own, _)) = event else { return }
        try changeLineage { $0.lineage.add($0.start) }
    }

    private func changeLineage(_ change: (inout StoreMembership) -> Void) throws(Fault) {
        guard var changed = membership else { return }
        change(&changed)
        guard changed != membership else { return }
        try context.directory.write(changed)
        membership = changed
        context.outputs.append(.membership(changed))
    }

    /// Refuses all messages from and to these servers, also after a restart.
    func giveUp(_ servers: Set<UInt32>) throws(Fault) {
        guard !servers.isSubset(of: lost) else { return }
        try context.directory.writeLostServers(lost.union(servers))
        refuse(lost.union(servers))
        connect()
    }
}
