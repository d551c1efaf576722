// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication

/// The servers that this one connects to or refuses, and the record of its own starts.
final class PeerDirectory {
    /// Milliseconds for which a removed server stays connected, to learn of its removal: the operator
    /// may have asked it.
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

    /// Throws if `store.id` and `cluster.id` are not those of the server that wrote the metadata log.
    ///
    /// Under another number it would open that server's replicas empty, and remove its own.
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

    /// Follows the changes of servers among events; returns whether there were any.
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

    /// Has the network connect to the servers of the state.
    func connect() {
        // Until a new server finds its own admission in the log, it keeps the peers that admitted it.
        guard let own = context.state.server(context.own) else { return }
        if let start = own.start {
            // If the disk takes no write, the store keeps starts that it could forget.
            try? changeLineage { $0.lineage.confirm(start.id) }
        }
        let peers = context.state.peers(of: context.settings.identity.store)
            .filter { !lost.contains($0.number) }
        context.outputs.append(.peers(peers, lost: lost, lastServer: context.state.lastServer))
    }

    /// Writes down that the cluster may record this server's start, before it is asked to.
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

    /// Exchanges no more messages with servers, also after a restart.
    func giveUp(_ servers: Set<UInt32>) throws(Fault) {
        guard !servers.isSubset(of: lost) else { return }
        try context.directory.writeLostServers(lost.union(servers))
        refuse(lost.union(servers))
        connect()
    }
}
