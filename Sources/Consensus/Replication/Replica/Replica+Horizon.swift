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
// return with its log is the exception, so the horizon does not rise while there may be one.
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
        let members = raft.configuration.members
        cleanOffsets.members = cleanOffsets.members.filter { members.contains($0.key) }
        let known = members.compactMap(cleanOffset)
        let isComplete =
            allReplicasAreMembers && known.count == members.count && raft.membersAreSettled
        let highest = known.max() ?? .zero
        log.noteCleaning(horizon: isComplete ? known.min() ?? .zero : .zero, highest: highest)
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
            log.noteCleaning(horizon: Offset(horizon), highest: Offset(highest))
            send(.answer(cleanOffset: log.cleanOffset.rawValue), to: message.from, into: &outputs)
        case .answer(let offset):
            guard raft.role == .leader, raft.configuration.contains(message.from) else { return }
            if cleanOffsets.term != raft.term { cleanOffsets = (raft.term, [:]) }
            cleanOffsets.members[message.from] = Offset(offset)
        }
    }

    private func send(
        _ note: CleaningNote, to member: ReplicaID, into outputs: inout [ReplicaOutput]
    ) {
        let message = Message(from: id, to: member, term: raft.term, body: .cleaning(note))
        outputs.append(.send(PeerMessage(group: group, message: message)))
    }
}
