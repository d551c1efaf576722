// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Keeps a cluster usable while single links between its servers are cut.
///
/// ```
///   1 ──✕── 2      2 asks 3 which groups 1 leads, and sends clients there.
///    ╲     ╱       If 1 is the controller, it hands that over to 3, which reaches both.
///       3
/// ```
final class LeaderRelay {
    private let context: ControlContext
    private let metadata: MetadataLog
    /// The servers that could reach an unreachable server in the last round.
    private var relays: [UInt32] = []
    private var isAsking = false
    private var round = 0
    /// The consecutive rounds in which another voter reached more servers than this controller.
    private var roundsWithBetterVoter = 0

    /// Milliseconds of silence before other servers are asked; by then they would have noticed a
    /// crash too.
    private static let silenceMin: Int64 = 1000
    /// The rounds after which the controller hands over.
    private static let roundsBeforeHandOver = 3

    init(_ context: ControlContext, _ metadata: MetadataLog) {
        self.context = context
        self.metadata = metadata
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(LeadersCall.self) { [context] call, _, completion in
            let view = context.view
            var led: [UInt32: [LeaderNote]] = [:]
            for server in Set(call.servers) where view.isConnected(server) {
                led[server] = view.groups(ledBy: server).map { view.note(of: $0) }
            }
            completion(.success(LeadersCall.Response(connected: view.reachable, led: led)))
        }
    }

    /// Asks the last relays, and one more server in rotation, about the unreachable servers.
    func tick() {
        guard !isAsking else { return }
        let view = context.view
        let now = context.now.milliseconds
        let silent = view.others.filter { view.silence(of: $0, at: now) ?? 0 >= Self.silenceMin }
        let reachable = view.reachable
        guard !silent.isEmpty, !reachable.isEmpty else { return updateRelays([:]) }
        round += 1
        let asked = Set(relays + [reachable[round % reachable.count]]).intersection(reachable)
        isAsking = true
        context.gather(LeadersCall(servers: silent), from: asked.sorted(), atMost: 900) {
            responses in
            self.isAsking = false
            self.updateRelays(responses)
        }
    }

    private func updateRelays(_ responses: [UInt32: LeadersCall.Response]) {
        let hadRelays = !relays.isEmpty
        var led: [UInt32: [LeaderNote]] = [:]
        relays = []
        // A voter that reaches a silent server is kept, since it may become the controller.
        let voters = context.view.controllers
        for (server, response) in responses.sorted(by: { $0.key < $1.key }) {
            let isNews = response.led.keys.contains { led[$0] == nil }
            guard isNews || !response.led.isEmpty && voters.contains(server) else { continue }
            relays.append(server)
            led.merge(response.led) { first, _ in first }
        }
        if hadRelays || !relays.isEmpty { context.publish(.relayed(led)) }
        handOverToBetterConnectedVoter(by: responses)
    }

    /// Transfers the controller role to a voter that reaches more servers: a server that cannot
    /// reach the controller learns no changes and gets no producer ids.
    private func handOverToBetterConnectedVoter(by responses: [UInt32: LeadersCall.Response]) {
        let view = context.view
        let reached = Set(view.reachable + [view.own])
        // Require a strict superset of the reached servers, so that the role does not move back and
        // forth.
        let successor = relays.first { server in
            view.controllers.contains(server) && view.state.server(server)?.mode == .open
                && reached.isStrictSubset(
                    of: Set(responses[server]?.connected ?? []).union([server]))
        }
        roundsWithBetterVoter =
            successor != nil && metadata.isControlling ? roundsWithBetterVoter + 1 : 0
        guard let successor, roundsWithBetterVoter >= Self.roundsBeforeHandOver else { return }
        roundsWithBetterVoter = 0
        context.log(
            .notice, "transferring the controller role to a server with better connectivity",
            ["server": "\(successor)"])
        // A later round tries again.
        context.ask(.transfer(.metadata, to: successor)) { _ in }
    }
}
