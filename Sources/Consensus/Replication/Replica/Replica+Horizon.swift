// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import RaftCore
internal import Records

// The horizon: the offset up to which every member has compacted its log.
//
//     leader ──question: horizon, highest clean offset──▶ member ──answer: clean offset──▶ leader
//
// A tombstone below the horizon may be purged, since no member has an earlier value of its key. That
// stays true without a log entry: a replica that is added or rebuilt later copies from these members, and
// only answers of the leader's own term count, which a rebuild ends. A removed member that can still
// return with its log is the exception, so the horizon does not rise while there may be one. A member
// that has lost what it had cleaned is stopped by its `PurgeGuard`.
extension Replica {
    /// The members that have not told this leader that they have cleaned as far as it has.
    package var membersBehindInCleaning: [ReplicaID] {
        guard raft.role == .leader else { return [] }
        return raft.configuration.members.filter {
            cleanOffset(of: $0) ?? .zero < log.cleanOffset
        }
    }

    private func cleanOffset(of member: ReplicaID) -> Offset? {
        if member == id { return log.cleanOffset }
        return cleanOffsets.term == raft.term ? cleanOffsets.members[member] : nil
    }

    /// As the leader, raises the horizon and asks the other members for their clean offsets.
    func askForCleanOffsets(allReplicasAreMembers: Bool, into outputs: inout [ReplicaOutput]) {
        guard raft.isReady else { return }
        defer { reportHorizon(into: &outputs) }
        let members = raft.configuration.members
        cleanOffsets.members = cleanOffsets.members.filter { members.contains($0.key) }
        let known = members.compactMap(cleanOffset)
        let isComplete =
            allReplicasAreMembers && known.count == members.count && raft.membersAreSettled
        let highest = known.max() ?? .zero
        var horizon = isComplete ? known.min() ?? .zero : .zero
        // The tail in the archive is one more copy that must not miss a tombstone.
        if log.settings.archive.mode == .uploading, let archive = log.archive {
            horizon = min(horizon, archive.tailEnd.offset)
        }
        log.noteCleaning(horizon: horizon, highest: highest)
        for member in members where member != id {
            send(
                .question(horizon: log.horizon.rawValue, highest: highest.rawValue), to: member,
                into: &outputs)
        }
    }

    func receive(_ note: CleaningNote, of message: Message, into outputs: inout [ReplicaOutput]) {
        guard message.term == raft.term, !raft.hasFailed, !log.isReadOnly else { return }
        switch note {
        case .question(let horizon, let highest):
            purgeGuard.note(horizon: Offset(horizon), in: message.term)
            // A replica that was rolled back has to clean again before the horizon holds for its log.
            let reached = max(log.cleanOffset, purgeGuard.copiedHorizon)
            log.noteCleaning(horizon: min(Offset(horizon), reached), highest: Offset(highest))
            reportHorizon(into: &outputs)
            send(.answer(cleanOffset: log.cleanOffset.rawValue), to: message.from, into: &outputs)
        case .answer(let offset):
            guard raft.role == .leader, raft.configuration.contains(message.from) else { return }
            if cleanOffsets.term != raft.term { cleanOffsets = (raft.term, [:]) }
            cleanOffsets.members[message.from] = Offset(offset)
        }
    }

    /// Tells a member the horizon if it needs that to take some entries.
    func announceHorizon(
        for entries: [LogEntry], to member: ReplicaID, into outputs: inout [ReplicaOutput]
    ) {
        guard raft.role == .leader, let first = entries.first,
            first.baseOffset < log.horizon || entries.contains(where: \.isCleaned)
        else { return }
        send(.question(horizon: log.horizon.rawValue, highest: 0), to: member, into: &outputs)
    }

    /// Returns whether the log may take the leader's next entries now; throws if it never may.
    func mayTake(_ entries: [LogEntry]) throws(LogError) -> Bool {
        guard let offset = entries.first(where: \.isCleaned)?.baseOffset else { return true }
        switch purgeGuard.verdict(onEntryAt: offset, in: raft.term) {
        case .take: return true
        case .wait: return false
        case .rebuild(let horizon):
            hasMissedPurge = true
            throw .damaged(
                Damage(
                    offsets: 0..<0, path: log.directory, position: 0,
                    reason: "the log ends at offset \(log.nextOffset), and the leader may have "
                        + "purged tombstones up to \(horizon)"))
        }
    }

    /// Notes records that came from the leader, with which a new copy reaches the leader's horizon.
    func noteCopiedRecords(into outputs: inout [ReplicaOutput]) {
        purgeGuard.noteRecords(in: raft.term)
        guard purgeGuard.copiedHorizon > log.horizon else { return }
        log.noteCleaning(horizon: purgeGuard.copiedHorizon, highest: .zero)
        reportHorizon(into: &outputs)
    }

    private func reportHorizon(into outputs: inout [ReplicaOutput]) {
        if log.horizon > vouchedPurge.horizon { outputs.append(.horizonRose) }
    }

    private func send(
        _ note: CleaningNote, to member: ReplicaID, into outputs: inout [ReplicaOutput]
    ) {
        let message = Message(from: id, to: member, term: raft.term, body: .cleaning(note))
        outputs.append(.send(PeerMessage(group: group, message: message)))
    }
}
