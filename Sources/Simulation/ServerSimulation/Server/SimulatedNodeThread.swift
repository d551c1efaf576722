// SPDX-License-Identifier: Apache-2.0

internal import Replication

/// The owner of a pure node that a ``SimulatedNodeThread`` runs.
protocol SimulatedNodeHost: AnyObject {
    /// Whether the thread queues new steps; it drops them otherwise.
    var acceptsSteps: Bool { get }
    /// The monotonic time of the node's next timer; `nil` if none runs.
    var nextDeadline: Int64? { get }

    /// Prepares a turn; returns `false` to skip it and keep its steps queued.
    func beginTurn() -> Bool
    func endTurn()
}

/// The simulated `NodeThread`: runs queued steps in turns, after the delay of waking a thread.
final class SimulatedNodeThread {
    private unowned let host: any SimulatedNodeHost
    private unowned let process: ServerProcess
    /// Whether a timer also wakes the thread with a delay.
    private let delaysTimers: Bool
    private let waker: Alarm
    private let timer: Alarm
    private var steps: [() -> Void] = []

    init(of host: any SimulatedNodeHost, in process: ServerProcess, delaysTimers: Bool) {
        self.host = host
        self.process = process
        self.delaysTimers = delaysTimers
        waker = Alarm(process)
        timer = Alarm(process)
    }

    /// Runs a step in a later turn.
    func submit(_ step: @escaping () -> Void) {
        guard host.acceptsSteps else { return }
        steps.append(step)
        waker.set(after: process.wakeTime()) { [self] in turn() }
    }

    /// A callback that runs a completion in a later turn.
    func returning<Value>(_ completion: @escaping (Value) -> Void) -> (Value) -> Void {
        { [self] value in submit { completion(value) } }
    }

    /// Drops the queued steps.
    func stop() { steps = [] }

    private func turn() {
        guard host.beginTurn() else { return }
        for step in exchange(&steps, with: []) { step() }
        host.endTurn()
        guard let deadline = host.nextDeadline else { return }
        timer.set(after: max(0, deadline - process.time.milliseconds)) { [self] in
            if delaysTimers { submit {} } else { turn() }
        }
    }
}
