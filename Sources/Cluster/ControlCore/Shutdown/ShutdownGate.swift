// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
package import Completions
internal import Faults
internal import Replication

/// Delays a server's shutdown until every Raft group has an in-sync majority without the server.
///
/// ```
/// serving ─▶ checking ─▶ leaving      To check, a server asks the other servers for their
///             ▲    ▼                  shutdown phases, and then for their status reports.
///            waiting
/// ```
///
/// Two servers must not both stop, each relying on the other. So a server enters `checking` before
/// it asks the others, and it treats other servers in `checking` or `leaving` as already stopped.
/// If two servers check at once, at least one of them sees that the other is stopping.
///
/// Each server stores only its own shutdown phase. The controller keeps no state for shutdowns, so
/// a change of controller loses nothing.
package final class ShutdownGate {
    /// The reason why the wait before a shutdown has ended.
    package enum Outcome: Sendable {
        case safe, allStopping, noController, timedOut
        /// The server began to stop before the wait ended.
        case overridden
    }

    /// Milliseconds without a controller after which the cluster counts as down.
    private static let controllerTimeout: Int64 = 10_000
    /// Milliseconds in which the servers have to answer a call.
    private static let responseTimeout = Int64(ShutdownPhaseCall.timeout / .milliseconds(1))
    /// The minimum delay between two checks of whether the server may stop, in milliseconds.
    private static let checkDelayMin: Int64 = 400
    /// The minimum time between two "shutdown delayed" log lines, in milliseconds.
    ///
    /// `changed` applies if the reason for the delay has changed, and `same` if it has not.
    private static let logIntervals: (changed: Int64, same: Int64) = (2000, 30_000)

    private let context: ControlContext
    private var phase = ShutdownPhase.serving
    /// Why the wait before the shutdown has ended; `nil` until it ends.
    private var outcome: Outcome?
    /// The latest reason why the server may not stop yet.
    private var reasonToWait = "the other servers have not responded yet"
    /// The last logged reason for delaying the shutdown, and when it was logged.
    private var logged: (reasonToWait: String, time: Int64)?
    /// When a shutdown check first found no controller; `nil` if the latest check found one.
    private var controllerLossTime: Int64?

    init(_ context: ControlContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(ShutdownPhaseCall.self) { [self] _, _, completion in
            completion(.success(phase))
        }
    }

    /// Calls `completion` when this server should stop.
    ///
    /// From then on, other servers that want to stop treat this server as already stopped.
    package func wait(atMost milliseconds: Int64, then completion: @escaping Completion<Outcome>) {
        if phase == .serving { checkWhetherSafe() }
        context.wait(atMost: milliseconds) { [self] in
            outcome != nil
        } then: { [self] _ in
            let result = outcome ?? .timedOut
            endWait(with: result)
            completion(.success(result))
        }
    }

    /// Records that the server stops now, whether or not it has waited for a safe moment.
    func interruptWait() { endWait(with: .overridden) }

    /// Checks that the shutdown phase is `leaving` if and only if the wait before the shutdown has
    /// ended.
    func checkInvariants() {
        precondition(
            (phase == .leaving) == (outcome != nil),
            "the phase is \(phase), and the outcome is \(String(describing: outcome))")
    }

    // MARK: Checks

    /// Asks the other servers for their shutdown phases and status reports, and decides whether
    /// this server may stop.
    private func checkWhetherSafe() {
        guard outcome == nil else { return }
        phase = .checking
        let start = context.now.milliseconds
        askForPhases { [self] phases in
            let view = context.view
            let running = view.callableServers
            guard running.contains(where: { phases[$0, default: .serving] == .serving }) else {
                return endWait(with: .allStopping)
            }
            // Fetch the status reports after the shutdown phases: an older report could show a
            // server as in sync although it has restarted since.
            let servers = phases.keys.sorted() + [view.localServer]
            context.gatherResults(StatusReportCall(), from: servers, atMost: Self.responseTimeout) {
                [self] answers in
                let reports = answers.mapValues { $0.map(\.report) }
                handleCheck(
                    ShutdownCheck(context.view, phases: phases, reports: reports), begun: start)
            }
        }
    }

    private func askForPhases(then resume: @escaping ([UInt32: ShutdownPhase]) -> Void) {
        let servers = context.view.reachableServers
        context.gatherResults(ShutdownPhaseCall(), from: servers, atMost: Self.responseTimeout) {
            results in
            resume(
                results.compactMapValues { result -> ShutdownPhase? in
                    switch result {
                    case .success(let phase): return phase
                    // A server on an earlier release does not know the call, and counts as serving.
                    case .failure(let fault): return fault.code == .invalidArgument ? .serving : nil
                    }
                })
        }
    }

    /// Lets this server stop, or schedules another check if a Raft group still needs the server.
    ///
    /// - Parameter start: When the completed check began.
    private func handleCheck(_ result: ShutdownCheck, begun start: Int64) {
        guard outcome == nil else { return }
        guard let found = result.reasonToWait else { return endWait(with: .safe) }
        let now = context.now.milliseconds
        reasonToWait = found
        controllerLossTime = result.hasController ? nil : controllerLossTime ?? now
        if let controllerLossTime, now - controllerLossTime >= Self.controllerTimeout {
            return endWait(with: .noController)
        }
        phase = .waiting
        logReasonToWait(at: now)
        // Wait for a random time, so that two servers that delay each other's shutdown do not check
        // at the same moment again. The longer this check took, the wider the range of the delay.
        let spread = UInt64(Self.checkDelayMin + 4 * min(now - start, Self.responseTimeout))
        context.after(
            milliseconds: Self.checkDelayMin + Int64(context.random.next() % spread),
            then: checkWhetherSafe)
    }

    private func logReasonToWait(at now: Int64) {
        if let logged {
            let interval =
                logged.reasonToWait == reasonToWait
                ? Self.logIntervals.same : Self.logIntervals.changed
            guard now - logged.time >= interval else { return }
        }
        logged = (reasonToWait, now)
        context.log(.notice, "shutdown delayed", ["reason": reasonToWait])
    }

    /// Ends the wait before the shutdown and logs the reason, unless the wait has already ended.
    private func endWait(with result: Outcome) {
        guard outcome == nil else { return }
        let hasWaited = phase != .serving
        phase = .leaving
        outcome = result
        guard hasWaited, !context.view.otherServers.isEmpty else { return }
        switch result {
        case .safe: context.log(.notice, "shutting down: no majority depends on this server")
        case .allStopping: context.log(.notice, "shutting down: no connected server remains")
        case .noController:
            context.log(.warning, "shutting down: there is no controller", ["risk": reasonToWait])
        case .timedOut:
            context.log(
                .warning, "shutting down: shutdown.wait has expired", ["risk": reasonToWait])
        case .overridden:
            context.log(.warning, "shutting down: the wait was interrupted", ["risk": reasonToWait])
        }
    }
}
