// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
package import Completions
internal import Faults
internal import Replication

/// Delays a server's stop until every Raft group has an in-sync majority without it.
///
/// ```
/// serving ─▶ checking ─▶ leaving      a check: ask the others for their phases, then for their reports
///             ▲    ▼
///            waiting
/// ```
///
/// A server enters `checking` before it asks, and counts other servers in `checking` or `leaving`
/// as absent. If two servers check at once, at least one therefore sees the other. Each server
/// keeps only its own phase, so a change of controller loses nothing.
package final class StopGate {
    /// The reason why a wait has ended.
    package enum Outcome: Sendable {
        case safe, allStopping, noController, timedOut
        /// The server began to stop before the wait ended.
        case overridden
    }

    /// Milliseconds without a controller after which the cluster counts as down.
    private static let controllerTimeout: Int64 = 10_000
    /// Milliseconds in which the servers have to answer a call.
    private static let responseTimeout = Int64(StopPhaseCall.timeout / .milliseconds(1))
    /// The shortest pause between two checks, in milliseconds.
    private static let pauseMin: Int64 = 400
    /// The minimum milliseconds between two log lines, if the reason has changed and if it is the
    /// same.
    private static let logPauses: (changed: Int64, same: Int64) = (2000, 30_000)

    private let context: ControlContext
    private var phase = StopPhase.serving
    private var outcome: Outcome?
    private var obstacle = "the other servers have not responded yet"
    private var logged: (obstacle: String, time: Int64)?
    /// The time since which every check has found no controller.
    private var controllerLossTime: Int64?

    init(_ context: ControlContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(StopPhaseCall.self) { [self] _, _, completion in completion(.success(phase)) }
    }

    /// Continues when the server should stop; other servers count it as absent from then on.
    package func wait(atMost milliseconds: Int64, then completion: @escaping Completion<Outcome>) {
        if phase == .serving { check() }
        context.wait(atMost: milliseconds) { [self] in
            outcome != nil
        } then: { [self] _ in
            let result = outcome ?? .timedOut
            finish(result)
            completion(.success(result))
        }
    }

    /// Notes that the server stops now, whether or not it has waited.
    func leave() { finish(.overridden) }

    /// Checks that the other servers are told `leaving` exactly when the wait has ended.
    func checkInvariants() {
        precondition(
            (phase == .leaving) == (outcome != nil),
            "the phase is \(phase), and the outcome is \(String(describing: outcome))")
    }

    // MARK: Checks

    private func check() {
        guard outcome == nil else { return }
        phase = .checking
        let start = context.now.milliseconds
        askForPhases { [self] phases in
            let view = context.view
            let running = view.others.filter { view.isConnected($0) || view.isRelayed($0) }
            guard running.contains(where: { phases[$0, default: .serving] == .serving }) else {
                return finish(.allStopping)
            }
            // Fetch the reports after the phases: an older report could show a server as in sync
            // that has restarted since.
            let servers = phases.keys.sorted() + [view.own]
            context.gather(ReportCall(), from: servers, atMost: Self.responseTimeout) {
                [self] answers in
                let reports = answers.mapValues { $0.report }
                decide(by: StopCheck(context.view, phases: phases, reports: reports), begun: start)
            }
        }
    }

    private func askForPhases(then resume: @escaping ([UInt32: StopPhase]) -> Void) {
        let servers = context.view.reachable
        context.gatherResults(StopPhaseCall(), from: servers, atMost: Self.responseTimeout) {
            results in
            resume(
                results.compactMapValues { result -> StopPhase? in
                    switch result {
                    case .success(let phase): return phase
                    // Earlier releases do not know the call.
                    case .failure(let fault): return fault.code == .invalidArgument ? .serving : nil
                    }
                })
        }
    }

    private func decide(by result: StopCheck, begun start: Int64) {
        guard outcome == nil else { return }
        guard let found = result.obstacle else { return finish(.safe) }
        let now = context.now.milliseconds
        obstacle = found
        controllerLossTime = result.hasController ? nil : controllerLossTime ?? now
        if let controllerLossTime, now - controllerLossTime >= Self.controllerTimeout {
            return finish(.noController)
        }
        phase = .waiting
        logObstacle(at: now)
        // A random pause that grows with the time of a check separates servers that block each other.
        let spread = UInt64(Self.pauseMin + 4 * min(now - start, Self.responseTimeout))
        context.after(
            milliseconds: Self.pauseMin + Int64(context.random.next() % spread), then: check)
    }

    private func logObstacle(at now: Int64) {
        if let logged {
            let pause = logged.obstacle == obstacle ? Self.logPauses.same : Self.logPauses.changed
            guard now - logged.time >= pause else { return }
        }
        logged = (obstacle, now)
        context.log(.notice, "shutdown delayed", ["reason": obstacle])
    }

    private func finish(_ result: Outcome) {
        guard outcome == nil else { return }
        let hasWaited = phase != .serving
        phase = .leaving
        outcome = result
        guard hasWaited, !context.view.others.isEmpty else { return }
        switch result {
        case .safe: context.log(.notice, "shutting down: no majority depends on this server")
        case .allStopping: context.log(.notice, "shutting down: no connected server remains")
        case .noController:
            context.log(.warning, "shutting down: there is no controller", ["risk": obstacle])
        case .timedOut:
            context.log(.warning, "shutting down: shutdown.wait has expired", ["risk": obstacle])
        case .overridden:
            context.log(.warning, "shutting down: the wait was interrupted", ["risk": obstacle])
        }
    }
}
