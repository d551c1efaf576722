// SPDX-License-Identifier: Apache-2.0

package import Participation
package import Records

/// Groups as participants of transactions (KIP-447).
///
/// A commit in a transaction stores pending offsets. The end of the transaction deletes them and, for a
/// commit, stores them as committed offsets, in one append. So the log needs no markers.
extension GroupCore {
    /// A partition that no topic has, for a record that deletes nothing.
    private static let noPartition = TopicPartition(topic: "", partition: -1)

    /// An input that only transactions have.
    package enum ParticipantInput: Sendable {
        case end(RequestID, TransactionIdentity, TransactionOutcome, group: String)
        case replied(TransactionCall, TransactionReply)
    }

    /// An effect that only transactions have.
    package enum ParticipantEffect: Sendable, Equatable {
        case call(TransactionCall)
        case reply(RequestID, TransactionReply)
    }

    /// Processes an input like ``receive(_:into:)``.
    package mutating func receive(
        _ input: ParticipantInput, at time: GroupTime, into effects: inout [Effect]
    ) {
        swap(&effects, &turn.effects)
        defer { swap(&effects, &turn.effects) }
        begin(at: time)
        switch input {
        case .end(let id, let transaction, let outcome, let group):
            end(transaction, outcome, in: group, id)
        case .replied(let call, let reply):
            for (id, request) in gate.note(reply, to: call) {
                refuse(request, id, reply.error ?? .unavailable)
            }
            for ((id, request), grant) in gate.takeGranted() {
                commit(request, id, granted: grant.ticket)
            }
        }
    }

    /// Removes and returns the effects of transactions; the owner calls this after each input.
    package mutating func takeParticipantEffects() -> [ParticipantEffect] {
        defer { participantEffects = [] }
        return participantEffects + gate.takeQuestions().map { .call($0) }
    }

    /// Whether an append that is under way ends a transaction.
    package func endsTransaction(_ token: AppendToken) -> Bool {
        if case .transactionEnd? = turn.appends.last(where: { $0.token == token })?.purpose {
            true
        } else {
            false
        }
    }

    /// The transactions with durable pending offsets, once for each offset.
    package var openTransactions: [(TransactionIdentity, Participant)] {
        groups.ids.flatMap { id in
            groups[id]?.pendingOffsets.all.map { ($0.offset.transaction, .group(Array(id.utf8))) }
                ?? []
        }
    }

    // MARK: Commits

    /// Stores the offsets of a transaction that is open in the group, or asks its coordinator first.
    mutating func commit(
        _ request: OffsetCommit, _ id: RequestID, granted ticket: TransactionTicket?
    ) {
        guard let claim = request.claim else {
            preconditionFailure("a commit outside of a transaction")
        }
        let open = groups[request.groupID]?.projectedPending(turn).transaction(
            of: claim.producer.id)
        let own = open?.id == claim.id && open?.producer == claim.producer ? open?.ticket : nil
        guard let ticket = ticket ?? own else { return gate.park((id, request), of: claim) }
        let transaction = TransactionIdentity(
            id: claim.id, producer: claim.producer, ticket: ticket)
        guard open == nil || open == transaction else { return refuse(request, id, .concurrent) }
        commit(request, id, in: transaction)
        mayHavePending = true
    }

    private mutating func refuse(
        _ request: OffsetCommit, _ id: RequestID, _ error: TransactionError
    ) {
        var answer = OffsetCommit.Answer(
            errors: request.entries.map { _ in .coordinatorNotAvailable })
        answer.refusal = error
        turn.answer(id, .offsetCommit(answer))
    }

    // MARK: Ends

    private mutating func end(
        _ transaction: TransactionIdentity, _ outcome: TransactionOutcome, in group: String,
        _ id: RequestID
    ) {
        gate.noteEnd(of: transaction)
        let pending = groups[group]?.projectedPending(turn) ?? PendingOffsets()
        var records: [GroupRecord] = []
        for (key, offset) in pending.all where offset.transaction == transaction {
            guard outcome == .commit else {
                records.append(
                    .pending(group: group, key.partition, producerID: key.producerID, nil))
                continue
            }
            records += pending.deletions(in: key.partition, of: group, through: offset.order)
            var committed = offset.committed
            committed.origin = groups[group]?.origin(in: key.partition, of: committed.topicID, turn)
            records.append(.offset(group: group, key.partition, committed))
        }
        let end = PendingAppend.TransactionEnd(
            request: id, group: group, transaction: transaction, closes: !records.isEmpty)
        guard records.isEmpty else {
            change(group) { $0.append(records, .transactionEnd(end), &$1) }
            return
        }
        // Deleting nothing confirms the leadership, and waits for the appends that are under way.
        turn.append(
            [.pending(group: group, Self.noPartition, producerID: transaction.producer.id, nil)],
            .transactionEnd(end))
    }

    /// Replies to the end of a transaction.
    mutating func finish(_ end: PendingAppend.TransactionEnd, isDurable: Bool) {
        // An earlier append that was to delete some of its offsets may have failed.
        let open = groups[end.group]?.pendingOffsets.transaction(of: end.transaction.producer.id)
        let reply: TransactionReply =
            !isDurable || open == end.transaction
            ? .refused(.unavailable) : end.closes ? .closed : .done
        participantEffects.append(.reply(end.request, reply))
    }

    /// Asks about the transactions that have had pending offsets for long.
    mutating func inquireIfDue() {
        guard mayHavePending, inquiries.nextTime <= turn.now else { return }
        let open = openTransactions
        mayHavePending = !open.isEmpty || turn.hasPendingWrites
        participantEffects += inquiries.inquiries(about: open, at: turn.now).map { .call($0) }
    }
}

extension Group {
    /// The pending offsets as they will be after the appends that are under way.
    func projectedPending(_ turn: Turn) -> PendingOffsets {
        guard turn.hasPendingWrites else { return pendingOffsets }
        var projected = pendingOffsets
        for append in turn.appends {
            for case .pending(let group, let partition, let producerID, let offset) in append
                .records
            where group.isSame(as: id) {
                projected.set(PendingKey(partition: partition, producerID: producerID), offset)
            }
        }
        return projected
    }

    /// Whether a transaction has offsets in the group, or is about to.
    func hasPendingOffsets(_ turn: Turn) -> Bool {
        !pendingOffsets.isEmpty || !projectedPending(turn).isEmpty
    }

    /// Marks the offsets that a transaction may still replace.
    func markUnstable(_ answer: inout OffsetFetch.Answer, _ turn: Turn) {
        // An offset whose end is under way too is neither durable nor projected.
        var underWay: Set<TopicPartition> = []
        for append in turn.appends where turn.hasPendingWrites {
            for case .pending(let group, let partition, _, .some) in append.records
            where group.isSame(as: id) {
                underWay.insert(partition)
            }
        }
        guard !pendingOffsets.isEmpty || !underWay.isEmpty else { return }
        for (number, topic) in answer.topics.enumerated() {
            for (index, row) in topic.rows.enumerated() {
                let partition = TopicPartition(topic: topic.name, partition: row.partition)
                answer.topics[number].rows[index].isUnstable =
                    !pendingOffsets.offsets(in: partition).isEmpty || underWay.contains(partition)
            }
        }
    }
}
