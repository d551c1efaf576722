// SPDX-License-Identifier: Apache-2.0

package import Positions

// Snapshots, for a follower whose log ends before the leader's begins.
//
// Entries missing from the front of the leader's log were committed and then removed by retention.
// The follower does not need them: it resets its log to begin where the leader's begins.
extension Raft {
    mutating func sendSnapshot(to number: Int, into effects: inout [Effect]) {
        let follower = leadership.progress[number].id
        marks.insert(.snapshotSent)
        if configuration.isJoint { marks.insert(.snapshotInJointConfiguration) }
        leadership.progress[number].state = .snapshot(startIndex)
        leadership.progress[number].snapshotTicks = 0
        leadership.progress[number].releaseAll()
        effects.append(.observed(.sentSnapshot(to: follower)))
        send(
            .snapshot(
                Snapshot(
                    lastIndex: startIndex, lastTerm: entries.startTerm,
                    configuration: members.first)),
            to: follower, into: &effects)
    }

    mutating func receive(
        _ snapshot: Snapshot, from leader: ReplicaID, into effects: inout [Effect]
    ) {
        guard installing == nil else { return }
        let isOld = snapshot.lastIndex <= commit
        // The leader's removed entries were committed; an equal entry here implies that all before
        // it match.
        let isHeld = entries.term(at: snapshot.lastIndex) == snapshot.lastTerm
        guard !isOld, !isHeld else {
            marks.insert(.snapshotIgnored)
            verified = max(verified, min(max(snapshot.lastIndex, commit), lastIndex))
            owesAck = true
            acknowledge(into: &effects)
            learnCommit(snapshot.lastIndex, verified: snapshot.lastIndex, into: &effects)
            return
        }
        guard mayRemove(from: snapshot.lastIndex.next) else { return }
        installing = snapshot
        effects.append(.installSnapshot(snapshot, from: leader))
    }

    mutating func snapshotInstalled(_ snapshot: Snapshot, into effects: inout [Effect]) {
        guard installing == snapshot else { return }
        installing = nil
        marks.insert(.snapshotInstalled)
        precondition(
            snapshot.lastIndex >= commit,
            "a snapshot of \(snapshot.lastIndex) behind the commit index \(commit)")
        epoch += 1
        entries.reset(after: snapshot.lastIndex, term: snapshot.lastTerm)
        members.reset(snapshot.configuration, at: snapshot.lastIndex)
        effects.append(.observed(.installedSnapshot(lastIndex: snapshot.lastIndex)))
        effects.append(.membersChanged(configuration))
        durableIndex = snapshot.lastIndex
        lacksRoom = false
        damaged = RepairQueue([])
        verified = snapshot.lastIndex
        acked = .zero
        owesAck = true
        commitLimit = max(commitLimit, snapshot.lastIndex)
        commit = snapshot.lastIndex
        effects.append(.commit(commit))
        endLoss()
        acknowledge(into: &effects)
    }

    /// Records that the log has the committed entries after an index again, which it had removed.
    package mutating func extendLog(backTo index: LogIndex) {
        guard !hasFailed else { return }
        entries.extend(backTo: index)
        guard leads else { return }
        for number in leadership.progress.indices {
            // The follower may need no snapshot any more.
            guard case .snapshot = leadership.progress[number].state else { continue }
            leadership.progress[number].state = .probe
            leadership.progress[number].probeIsOut = false
        }
    }

    /// Records that retention has removed entries from the front of the log.
    mutating func logStartMoved(lastGone index: LogIndex) {
        guard index > startIndex else { return }
        precondition(index <= commit, "entries behind the commit index \(commit) are gone")
        entries.removeFirst(upTo: index)
        members.removeFirst(upTo: index)
        verified = max(verified, index)
        damaged.keep(from: index.next, through: lastIndex)
    }
}
