// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Keeps a cluster usable while some pairs of its servers cannot reach each other.
///
/// ```
///   1 ──✕── 2      Server 2 asks server 3 which partitions server 1 leads, and sends clients to 1.
///    ╲     ╱       Its own calls to 1 go through 3; see `RoutedCall`.
///       3          If server 1 is the controller, it transfers that role to 3, which reaches 1 and 2.
/// ```
final class LeaderRelay {
    private let context: ControlContext
    private let metadata: MetadataLog
    /// The servers that, according to the last poll, reach a server that is unreachable from here.
    private var relays: [UInt32] = []
    /// Whether this server is currently asking other servers about the servers that it cannot
    /// reach.
    private var isPolling = false
    /// How often this server has asked about unreachable servers.
    ///
    /// The count selects one more server to ask each time, in rotation.
    private var pollCount = 0
    /// How many times in a row another metadata voter has reported that it reaches more servers
    /// than this controller.
    private var pollsWithBetterVoter = 0
    /// For each server that is reachable only through a third server, how many polls in a row have
    /// found such a detour.
    private var pollsWithDetour: [UInt32: Int] = [:]

    /// Milliseconds for which a server must be unreachable before other servers are asked about it.
    ///
    /// If the server has crashed, the other servers have lost their connections too by then, and so
    /// do not report it as reachable.
    private static let disconnectedTimeMin: Int64 = 1000
    /// How many times in a row another metadata voter must reach more servers before the controller
    /// transfers its role.
    private static let pollsBeforeTransfer = 3
    /// How many polls in a row must find a detour before the link is logged as cut.
    ///
    /// One poll is not enough. A server that has just started or just lost its power is briefly
    /// connected to only some servers, which looks like a cut link.
    private static let pollsBeforeWarning = 3

    init(_ context: ControlContext, _ metadata: MetadataLog) {
        self.context = context
        self.metadata = metadata
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(UnreachableLeadersCall.self) { [context] call, _, completion in
            let view = context.view
            var leaderships: [UInt32: [LeaderAnnouncement]] = [:]
            for server in Set(call.servers) where view.isConnected(server) {
                leaderships[server] = view.groups(ledBy: server).map {
                    view.leaderAnnouncement(of: $0)
                }
            }
            completion(
                .success(
                    UnreachableLeadersCall.Response(
                        connected: view.reachableServers, leaderships: leaderships)))
        }
    }

    /// After the loss of a connection, polls as early as possible instead of at a later tick.
    func schedulePoll() { context.after(milliseconds: Self.disconnectedTimeMin, then: poll) }

    /// Asks other servers which Raft groups the unreachable servers lead.
    ///
    /// Each poll asks the servers in `relays`, and one more server in rotation. The controller also
    /// asks all metadata voters, because it transfers its role to a voter that reaches more
    /// servers. In a large cluster, the rotation alone would take long to find that voter.
    func poll() {
        guard !isPolling else { return }
        let view = context.view
        let now = context.now.milliseconds
        let silent = view.otherServers.filter { server in
            guard let silence = view.disconnectedTime(of: server, at: now) else { return false }
            return silence >= Self.disconnectedTimeMin
        }
        let reachable = view.reachableServers
        guard !silent.isEmpty, !reachable.isEmpty else { return updateRelays([:]) }
        pollCount += 1
        let next = reachable[pollCount % reachable.count]
        let voters = metadata.isActiveController ? view.controllers : []
        let asked = Set(relays + voters + [next]).intersection(reachable)
        isPolling = true
        context.gather(UnreachableLeadersCall(servers: silent), from: asked.sorted(), atMost: 900) {
            responses in
            self.isPolling = false
            self.updateRelays(responses)
        }
    }

    /// Records which servers reach the unreachable servers, and which Raft groups the unreachable
    /// servers lead.
    private func updateRelays(_ responses: [UInt32: UnreachableLeadersCall.Response]) {
        let hadRelays = !relays.isEmpty
        var relayed: [UInt32: ClusterView.RelayedServer] = [:]
        relays = []
        // Keep asking a metadata voter that reaches an unreachable server, even if another response
        // has the same information, because that voter may become the controller.
        let voters = context.view.controllers
        for (server, response) in responses.sorted(by: { $0.key < $1.key }) {
            let isNews = response.leaderships.keys.contains { relayed[$0] == nil }
            guard isNews || !response.leaderships.isEmpty && voters.contains(server) else {
                continue
            }
            relays.append(server)
            let reports = response.leaderships.mapValues {
                ClusterView.RelayedServer(relay: server, leaderships: $0)
            }
            relayed.merge(reports) { first, _ in first }
        }
        if hadRelays || !relays.isEmpty { context.publishViewChange(.relayedLeaders(relayed)) }
        logCutLinks()
        transferToBetterConnectedVoter(by: responses)
    }

    /// Logs each cut link once.
    ///
    /// The network logs when the servers are connected again.
    private func logCutLinks() {
        let earlier = pollsWithDetour
        pollsWithDetour = [:]
        for server in context.view.cutLinks {
            let count = earlier[server, default: 0] + 1
            pollsWithDetour[server] = count
            guard count == Self.pollsBeforeWarning else { continue }
            context.log(
                .warning, "the link to a running server is cut; calling it through a third server",
                ["server": "\(server)"])
        }
    }

    /// Transfers the controller role to a metadata voter that reaches more servers than this one.
    ///
    /// The transfer is needed because a server that cannot reach the controller learns no changes
    /// and gets no producer ids.
    private func transferToBetterConnectedVoter(
        by responses: [UInt32: UnreachableLeadersCall.Response]
    ) {
        let view = context.view
        let reached = Set(view.reachableServers + [view.localServer])
        // The successor must reach a strict superset of the servers reached from here, so that the
        // role does not move back and forth.
        let successor = relays.first { server in
            view.controllers.contains(server) && view.state.server(server)?.mode == .open
                && reached.isStrictSubset(
                    of: Set(responses[server]?.connected ?? []).union([server]))
        }
        pollsWithBetterVoter =
            successor != nil && metadata.isActiveController ? pollsWithBetterVoter + 1 : 0
        guard let successor, pollsWithBetterVoter >= Self.pollsBeforeTransfer else { return }
        pollsWithBetterVoter = 0
        context.log(
            .notice, "transferring the controller role to a server with better connectivity",
            ["server": "\(successor)"])
        // If the transfer fails, a later poll tries again.
        context.askReplicas(.transfer(.metadata, to: successor)) { _ in }
    }
}
