// SPDX-License-Identifier: Apache-2.0

package import Records
package import Replication
internal import Synchronization

/// The time that a server stores and deletes by: that of its cluster, as ``Replication/PeerClocks`` finds it.
///
/// Any thread may call. While the machine's clock is right, a reading takes no lock.
package final class ClusterClock: Sendable {
    private struct State {
        var clocks: PeerClocks
        /// The ``Replication/NodeTime/machineOrigin`` at the last comparison.
        var origin: Timestamp
    }

    /// Milliseconds for which a comparison that found the machine's clock right holds.
    private static let trustTime: Int64 = 1000

    /// The machine's own clocks.
    package let machine: BrokerClock
    private let onStep: @Sendable () -> Void
    private let state: Mutex<State>
    /// The machine's time at the last comparison; a step of its clock leaves the time after it at once.
    private let comparisonTime = Atomic<Int64>(0)
    private let wasRight = Atomic(false)

    /// - Parameter onStep: Called when the machine's wall clock has been set, on the thread that notices.
    init(_ machine: BrokerClock, onStep: @escaping @Sendable () -> Void = {}) {
        self.machine = machine
        self.onStep = onStep
        let now = machine.time
        state = Mutex(State(clocks: PeerClocks(since: now.milliseconds), origin: now.machineOrigin))
    }

    /// The cluster's wall time.
    package var now: Timestamp {
        let wall = machine.wall()
        return isTrusted(wall) ? wall : compare().wall
    }

    /// The cluster's wall time with its verdict, and the monotonic time.
    package var time: NodeTime {
        let time = machine.time
        return isTrusted(time.wall) ? time : compare()
    }

    /// Milliseconds of a clock that never jumps.
    package func monotonic() -> Int64 { machine.monotonic() }

    /// Notes the wall clock of a server, which it has just told.
    package func note(_ wall: Timestamp, of server: UInt32) {
        compare { clocks, now in clocks.note(wall, of: server, at: now) }
    }

    /// Notes a time that the server has stored before its start.
    package func noteStored(_ time: Timestamp) {
        compare { clocks, now in clocks.noteStored(time, at: now) }
    }

    /// Notes whether the cluster has other servers.
    package func setHasOthers(_ hasOthers: Bool) {
        compare { clocks, _ in clocks.hasOthers = hasOthers }
    }

    private func isTrusted(_ wall: Timestamp) -> Bool {
        // In the reverse order of the stores, so that a new time never meets an old verdict.
        let age = wall.rawValue &- comparisonTime.load(ordering: .acquiring)
        return age >= 0 && age < Self.trustTime && wasRight.load(ordering: .relaxed)
    }

    @discardableResult
    private func compare(after change: (inout PeerClocks, NodeTime) -> Void = { _, _ in })
        -> NodeTime
    {
        let (time, hasStepped) = state.withLock { state -> (NodeTime, Bool) in
            let now = machine.time
            change(&state.clocks, now)
            let time = state.clocks.time(at: now)
            wasRight.store(time == now, ordering: .relaxed)
            comparisonTime.store(now.wall.rawValue, ordering: .releasing)
            defer { state.origin = now.machineOrigin }
            return (time, PeerClocks.differ(state.origin, now.machineOrigin))
        }
        if hasStepped { onStep() }
        return time
    }
}
