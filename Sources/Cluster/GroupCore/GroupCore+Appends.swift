// SPDX-License-Identifier: Apache-2.0

/// Handles the outcomes of appends.
extension GroupCore {
    mutating func end(_ append: PendingAppend, isDurable: Bool) {
        if let id = append.group {
            change(id) { group, turn in
                group.appendsUnderWay -= 1
                if case .commit = append.purpose {
                    group.offsetsUnderWay -= append.records.count
                    group.offsetBytesUnderWay -= Group.offsetBytes(of: append.records)
                }
                if !isDurable { turn.observe(.appendFailed(group: id)) }
                if isDurable {
                    group.apply(append.records, without: turn.topicsUnderDeletion)
                    group.scheduleReminders(for: append.records, &turn)
                }
                group.end(append.purpose, isDurable: isDurable, &turn)
            }
        } else {
            // Apply the deletion even if it was not stored: the topic is gone, and after a restart
            // the owner reports that again.
            for record in append.records {
                change(record.groupID) { group, _ in group.apply([record]) }
            }
        }
        answer(append.purpose, isDurable: isDurable)
    }

    private mutating func answer(_ purpose: PendingAppend.Purpose, isDurable: Bool) {
        func outcome(_ error: GroupError?) -> GroupError? {
            error ?? (isDurable ? nil : .coordinatorNotAvailable)
        }
        switch purpose {
        case .commit(let request, _, let errors):
            turn.answer(
                request, .offsetCommit(OffsetCommit.Answer(errors: errors.map(outcome))))
        case .offsetDelete(let request, _, let errors):
            turn.answer(
                request,
                .offsetDelete(OffsetDelete.Answer(error: nil, errors: errors.map(outcome))))
        case .deletion(let request, _, let row):
            guard var deletion = deletions.removeValue(forKey: request) else { return }
            deletion.errors[row] = outcome(nil)
            deletion.waitingCount -= 1
            if deletion.waitingCount > 0 {
                deletions[request] = deletion
            } else {
                turn.answer(
                    request, .deleteGroups(DeleteGroups.Answer(errors: deletion.errors)))
            }
        case .shareState(let request, _, let loaded):
            turn.answer(
                request, .shareState(.init(error: outcome(nil), state: isDurable ? loaded : nil)))
        case .transactionEnd(let end): finish(end, isDurable: isDurable)
        case .assignments, .replacement, .emptiness, .membership, .removal, .expiry, .topicDeletion:
            break
        }
    }
}

extension Group {
    /// Applies durable records, as a replay does.
    ///
    /// - Parameter topics: Topics whose offsets are being deleted; later commits for them are
    ///   skipped, so that no reader sees them.
    mutating func apply(_ records: [GroupRecord], without topics: [UInt128] = []) {
        for record in records {
            switch record {
            case .group(_, let metadata): durable = DurableMembership(classic: metadata)
            case .consumerGroup(_, let metadata):
                durable.classic = nil
                durable.consumer = metadata
            case .consumerMember(_, let memberID, let member?):
                durable.members.set(memberID, member)
            case .consumerMember(_, let memberID, nil): durable.members.remove(memberID)
            case .offset(_, let partition, let committed):
                if let committed, topics.contains(committed.topicID) { continue }
                offsets.set(partition, committed)
            case .shareState(_, let partition, let state): shares.set(partition, state)
            case .pending(_, let partition, let producerID, let offset):
                pendingOffsets.set(PendingKey(partition: partition, producerID: producerID), offset)
            }
        }
    }

    /// Continues the operation that an append belongs to.
    mutating func end(
        _ purpose: PendingAppend.Purpose, isDurable: Bool, _ turn: inout Turn
    ) {
        switch purpose {
        case .assignments(_, let generation):
            withClassic(&turn) {
                $0.endAssigning(generation: generation, isDurable: isDurable, &$1)
            }
        case .replacement(let replacement):
            withClassic(&turn) { $0.endReplacement(replacement, isDurable: isDurable, &$1) }
        case .membership:
            withConsumer(&turn) { $0.endAppend(isDurable: isDurable, &$1) }
        case .deletion, .removal:
            endDeletion(isDurable: isDurable, &turn)
        case .expiry(_, let count):
            if isDurable { turn.observe(.offsetsExpired(group: id, count: count)) }
        case .emptiness, .commit, .offsetDelete, .topicDeletion, .transactionEnd, .shareState: break
        }
    }
}

extension GroupRecord {
    /// The group that the record is about.
    package var groupID: String {
        switch self {
        case .group(let id, _), .consumerGroup(let id, _), .consumerMember(let id, _, _): id
        case .offset(let group, _, _), .pending(let group, _, _, _), .shareState(let group, _, _):
            group
        }
    }
}
