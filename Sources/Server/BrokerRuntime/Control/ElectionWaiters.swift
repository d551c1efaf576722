// SPDX-License-Identifier: Apache-2.0

internal import Replication
internal import Threading

/// Callers that wait for the next leaders of groups, and the time of the last loss of a leader.
struct ElectionWaiters {
    /// Milliseconds from a loss for which callers wait: several elections.
    static let timeMax: Int64 = 1000

    /// When a leader was last lost, in milliseconds of the monotonic clock.
    private(set) var lossTime = -Self.timeMax
    private var waiters: [RaftGroupID: [Waiter]] = [:]

    /// Whether callers wait, or have done so in vain.
    var isAwaited: Bool { !waiters.isEmpty }

    mutating func noteLoss(at time: Int64) {
        lossTime = time
        // Callers that gave up would stay here if their group never has a leader again.
        waiters = waiters.filter { !$0.value.allSatisfy(\.isDone) }
    }

    mutating func add(_ waiter: Waiter, for group: RaftGroupID) {
        waiters[group, default: []].append(waiter)
    }

    /// Removes and returns the callers that wait for a group's leader.
    mutating func take(_ group: RaftGroupID) -> [Waiter] {
        waiters.isEmpty ? [] : waiters.removeValue(forKey: group) ?? []
    }
}
