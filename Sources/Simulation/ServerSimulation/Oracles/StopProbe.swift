// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import HostCore
internal import RaftCore
internal import Replication
internal import SimulationCore

/// Checks what `shutdown.wait` promises: servers that are asked to stop together take turns, unless
/// all of them are asked.
final class StopProbe {
    private let world: World
    private var pendingCount = 0
    /// The processes whose wait has ended.
    private var leaving: [ServerProcess] = []

    /// The value of `shutdown.wait` in milliseconds, which no server may reach.
    private static let limit: Int64 = 90_000

    init(world: World) { self.world = world }

    private var timeline: Timeline { world.timeline }

    /// Restarts all servers but one, of which the first may have crashed instead.
    func restartAllButOne() {
        var processes = world.running.shuffled(using: &world.random).dropLast()
        if world.random.happens(percent: 40), let victim = processes.popFirst() {
            let crash: Machine.Crash = world.random.pick([.kill, .powerCut])
            world.crash(victim.machine, crash, downFor: world.random.time(500...3000))
        }
        signal(Array(processes)) { [self] process, outcome in
            if outcome != .safe { timeline.fail("\(process.name) stops unsafely: \(outcome)") }
            checkMajorities(without: process)
            // A slow stop keeps its connections, and stays in sync for a while.
            process.after(world.random.pick([0, 0, 1500])) { [world] in
                process.stop(downFor: world.random.time(10...1500))
            }
        }
        timeline.mark(.stopsTookTurns)
    }

    /// Stops all servers for good.
    func stopAll() {
        signal(world.running) { [self] process, outcome in
            if outcome == .timedOut { timeline.fail("\(process.name) waits for stopped servers") }
            process.machine.isWanted = false
            process.stop(downFor: 0)
        }
    }

    private func signal(
        _ processes: [ServerProcess],
        then stop: @escaping (ServerProcess, ShutdownGate.Outcome) -> Void
    ) {
        pendingCount = processes.count
        let spread: Int64 = world.random.pick([0, 10, 1000])
        for process in processes {
            process.after(world.random.time(0...spread)) { [self] in
                process.trace("is asked to stop")
                process.control.request("wait to stop") { node, done in
                    node.shutdown.wait(atMost: Self.limit, then: done)
                } reply: { [self] (result: Result<ShutdownGate.Outcome, Fault>) in
                    guard case .success(let outcome) = result else { return }
                    pendingCount -= 1
                    leaving.append(process)
                    stop(process, outcome)
                }
            }
        }
        let deadline = timeline.now + 2 * Self.limit
        while timeline.failure == nil, pendingCount > 0 || leaving.contains(where: \.isAlive) {
            timeline.run(until: timeline.now + 100)
            if timeline.now >= deadline { timeline.fail("a stop does not end") }
        }
    }

    private func checkMajorities(without process: ServerProcess) {
        let staying = world.running.filter { other in !leaving.contains { $0 === other } }
            .map(\.number)
        for replica in process.shards.replicas {
            let voters = replica.raft.configuration.voters.map(\.server)
            guard voters.count >= 3, voters.contains(process.number),
                2 * voters.count(where: staying.contains) <= voters.count
            else { continue }
            timeline.fail("the stop of \(process.name) takes the majority of \(replica.name)")
        }
    }
}
