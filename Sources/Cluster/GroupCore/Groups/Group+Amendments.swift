// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A mirror's change of the positions that a group has in this cluster, which moves no position.
package enum MirrorAmendment: Sendable, Equatable {
    /// Confirms the positions that local consumers hold, given the source's offsets in the entries.
    case confirm
    /// Passes the positions in a deleted copy of a topic to the new copy, which the only entry names.
    ///
    /// A position in a diverged partition loses its origin: its records may differ in the new copy.
    case inherit(from: UInt128, diverged: Set<Int32>)
}

extension Group {
    /// Stores the amended positions, and answers once they are durable.
    mutating func amend(
        _ id: RequestID, _ request: OffsetCommit, _ amendment: MirrorAmendment, _ turn: inout Turn
    ) {
        let retry = GroupRequest.offsetCommit(request).refused(.coordinatorNotAvailable)
        var records: [GroupRecord] = []
        switch amendment {
        case .confirm: records = confirmations(of: request.entries, turn)
        case .inherit(let former, let diverged):
            // The end of a transaction would store an offset in the deleted copy again.
            let pending = projectedPending(turn).all
            guard !pending.contains(where: { $0.offset.committed.topicID == former }) else {
                return turn.answer(id, retry)
            }
            for entry in request.entries {
                records += offsetRecords(from: former, passedTo: entry, diverged, turn)
                records += shareRecords(from: former, passedTo: entry, diverged, &turn)
            }
            // An earlier attempt may have passed the positions on, in an append that can still fail.
            guard !records.isEmpty || !hasDurablePositions(in: former) else {
                return turn.answer(id, retry)
            }
        }
        let errors = [GroupError?](repeating: nil, count: request.entries.count)
        guard !records.isEmpty else {
            return turn.answer(id, .offsetCommit(OffsetCommit.Answer(errors: errors)))
        }
        isAmended = true
        append(records, .commit(id, group: self.id, errors: errors), &turn)
    }

    /// The origin that a client's commit in a partition takes over from the offset that it replaces.
    func origin(in partition: TopicPartition, of topicID: UInt128, _ turn: Turn) -> MirrorOrigin? {
        let underWay = isAmended && appendsUnderWay > 0 ? latestOffsets(turn) : [:]
        guard let former = underWay[partition] ?? offsets[partition], former.topicID == topicID
        else { return nil }
        return former.origin
    }

    private func hasDurablePositions(in topicID: UInt128) -> Bool {
        !offsets.partitions { $0.topicID == topicID }.isEmpty
            || shares.states.keys.contains { $0.topicID == topicID }
    }

    /// The last offset of each partition that is on its way to the log; `nil` for a deletion.
    private func latestOffsets(_ turn: Turn) -> [TopicPartition: CommittedOffset?] {
        var found: [TopicPartition: CommittedOffset?] = [:]
        for append in turn.appends where append.group?.isSame(as: id) == true {
            for case .offset(_, let partition, let committed) in append.records {
                found.updateValue(committed, forKey: partition)
            }
        }
        return found
    }

    private func confirmations(of entries: [OffsetCommit.Entry], _ turn: Turn) -> [GroupRecord] {
        let inUse = topicsInUse
        let underWay = latestOffsets(turn)
        let states = shares.projectedStates(turn)
        return entries.compactMap { entry -> GroupRecord? in
            let origin = MirrorOrigin(entry.offset, isConfirmed: true)
            let isRead = inUse?.contains(entry.topic) != false
            let key = GroupPartition(topicID: entry.topicID, partition: entry.partition)
            if var state = states[key], state.importRound == nil || isRead {
                state.importRound = nil
                state.origin = origin
                return .shareState(group: id, key, state)
            }
            let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
            guard var committed = underWay[partition] ?? offsets[partition],
                committed.topicID == entry.topicID, committed.importRound == nil || isRead
            else { return nil }
            committed.importRound = nil
            committed.origin = origin
            return .offset(group: id, partition, committed)
        }
    }

    private func offsetRecords(
        from former: UInt128, passedTo heir: OffsetCommit.Entry, _ diverged: Set<Int32>,
        _ turn: Turn
    ) -> [GroupRecord] {
        let underWay = latestOffsets(turn)
        let stored = offsets.partitions { $0.topicID == former }
        return Set(stored + underWay.keys).sorted().compactMap { partition -> GroupRecord? in
            guard var committed = underWay[partition] ?? offsets[partition],
                committed.topicID == former
            else { return nil }
            committed.topicID = heir.topicID
            // The new copy has other leader epochs.
            committed.leaderEpoch = -1
            if diverged.contains(partition.partition) { committed.origin = nil }
            return .offset(group: id, partition, committed)
        }
    }

    /// Each state begins anew at its start offset, and replaces any state in the new copy.
    private func shareRecords(
        from former: UInt128, passedTo heir: OffsetCommit.Entry, _ diverged: Set<Int32>,
        _ turn: inout Turn
    ) -> [GroupRecord] {
        let states = shares.projectedStates(turn).filter { $0.key.topicID == former }
        var records: [GroupRecord] = []
        for (key, old) in states.sorted(by: { $0.key < $1.key }) {
            var state = ShareState(start: old.start)
            state.epoch = turn.generator.next()
            state.counts = old.counts
            state.importRound = old.importRound
            state.origin = diverged.contains(key.partition) ? nil : old.origin
            let partition = GroupPartition(topicID: heir.topicID, partition: key.partition)
            records += [.shareState(group: id, key, nil), .shareState(group: id, partition, state)]
        }
        return records
    }
}
