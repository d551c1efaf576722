// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Quiet groups: an idle group sends no heartbeats.
//
// When all followers have committed all entries, the leader sends a last heartbeat and stops its
// clock; followers that agree stop theirs. Then the nodes monitor each other, with one heartbeat
// for all their groups, and any event restarts the clock.
extension Raft {
    /// Stops the group's clocks after enough idle ticks; returns whether it did.
    mutating func fallQuiet(into effects: inout [Effect]) -> Bool {
        guard let quietTicks = settings.quietTicks, leadership.idleTicks >= max(1, quietTicks)
        else { return false }
        let isSettled =
            isReady && commit == lastIndex && durableIndex == lastIndex && savedVersion == version
            && leadership.transfer == nil && leadership.reads.isEmpty
            && leadership.earlyReads.isEmpty && !configuration.isJoint && damaged.isEmpty
            && leadership.progress.allSatisfy { $0.match == lastIndex && $0.isActive }
        guard isSettled else { return false }
        trimTail()
        sendHeartbeats(quietIndex: lastIndex, into: &effects)
        stopClock(into: &effects)
        return true
    }

    mutating func stopClock(into effects: inout [Effect]) {
        guard !isQuiet else { return }
        isQuiet = true
        marks.insert(.fellQuiet)
        effects.append(.observed(.fellQuiet))
    }

    /// Restarts the clock.
    mutating func wake(into effects: inout [Effect]) {
        guard isQuiet else { return }
        isQuiet = false
        effects.append(.observed(.woke))
        guard leads else { return resetClock() }
        leadership.idleTicks = 0
        leadership.quorumElapsed = 0
        sendHeartbeats(into: &effects)
    }

    /// Handles a hint that a node has failed, which may start an election but decides nothing.
    ///
    /// - Parameter isSilent: Whether the node's messages may only be late.
    mutating func nodeLost(
        _ node: UInt64, isSilent: Bool = false, into effects: inout [Effect]
    ) {
        if leads {
            var isMember = false
            for number in leadership.progress.indices
            where leadership.progress[number].id.node == node {
                leadership.progress[number].isActive = false
                leadership.progress[number].wasActive = false
                isMember = true
            }
            if isMember { wake(into: &effects) }
            return
        }
        guard let leader, leader.node == node else { return }
        if isQuiet { marks.insert(.wokenByLostNode) }
        wake(into: &effects)
        replaceLeader(isSilent: isSilent, into: &effects)
    }
}
