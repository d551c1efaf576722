// SPDX-License-Identifier: Apache-2.0

internal import ControlCore
internal import Faults
internal import HostCore
internal import Replication
internal import Synchronization
internal import Threading

/// The copy of the ``ControlCore/ClusterView`` that request handlers read.
///
/// Observations reach it at once, on whichever thread makes them, so leaders are current even while the
/// control thread opens replicas. The control plane gets them in the same order.
final class SharedView: Sendable {
    private struct State {
        var view: ClusterView
        var elections = ElectionWaiters()
    }

    /// This server's number.
    let own: UInt32
    /// Milliseconds of a clock that never jumps.
    let now: @Sendable () -> Int64
    private let control: ControlPlane
    private let state: Mutex<State>

    init(own: UInt32, control: ControlPlane, now: @escaping @Sendable () -> Int64) {
        self.own = own
        self.control = control
        self.now = now
        state = Mutex(State(view: ClusterView(localServer: own, at: now())))
    }

    /// Reads the view; a copy that outlives the call would make the next change expensive.
    func read<Value: Sendable>(_ body: (borrowing ClusterView) -> Value) -> Value {
        state.withLock { body($0.view) }
    }

    /// Applies observations of the network or the replicas, and passes them to the control plane.
    func observe(_ changes: [ViewChange]) {
        update(changes) { for change in changes { control.queue.push(.input(.observed(change))) } }
    }

    /// Applies a change that the control plane has published.
    func apply(_ change: ViewChange) { update([change]) {} }

    private func update(_ changes: [ViewChange], inOrder: () -> Void) {
        let now = now()
        let woken = state.withLock { state -> [Waiter] in
            var woken: [Waiter] = []
            for change in changes {
                state.view.apply(change, at: now)
                if let group = change.ledGroup { woken += state.elections.take(group) }
            }
            inOrder()
            if let loss = state.view.lastLeaderLossTime, loss > state.elections.lossTime {
                state.elections.noteLoss(at: loss)
            }
            return woken
        }
        for waiter in woken { waiter.wake(.success(())) }
    }

    // MARK: Elections

    /// Returns once groups that lost their leader a moment ago have another one.
    ///
    /// Waits until a second after the loss at most.
    ///
    /// - Parameter lost: Servers that have ended although they still count as connected.
    func awaitElections(of groups: [RaftGroupID], lost: Set<UInt32> = []) async {
        if !lost.isEmpty { state.withLock { $0.elections.noteLoss(at: now()) } }
        var groups = groups[...]
        var lost = lost
        while electionTime > .zero {
            let waiter = Waiter()
            let isWaiting = state.withLock { state -> Bool in
                let view = state.view
                groups = groups.drop { group in
                    guard let leader = view.leader(of: group)?.server else { return false }
                    return view.isReachableIndirectly(leader)
                        || view.isConnected(leader) && !lost.contains(leader)
                }
                if let group = groups.first { state.elections.add(waiter, for: group) }
                return !groups.isEmpty
            }
            guard isWaiting else { return }
            do throws(Fault) {
                try await waiter.wait(
                    atMost: electionTime, orFail: Fault(.notLeader, "no leader was elected"))
            } catch {
                // The caller tells what is known.
                return
            }
            // A server that has said since then that it leads is there.
            if let group = groups.first, let leader = read({ $0.leader(of: group)?.server }) {
                lost.remove(leader)
            }
        }
    }

    /// Whether callers wait for a leader, or have done so in vain.
    var isElectionAwaited: Bool { state.withLock { $0.elections.isAwaited } }

    /// The time that is left for the election of lost leaders.
    private var electionTime: Duration {
        let end = state.withLock { $0.elections.lossTime } + ElectionWaiters.timeMax
        return .milliseconds(max(0, end - now()))
    }
}

extension ViewChange {
    /// The group of which the change names a leader.
    fileprivate var ledGroup: RaftGroupID? {
        switch self {
        case .notification(.leader(let note), _): note.group
        case .report(.leader(let group, .some, _)): group
        default: nil
        }
    }
}
