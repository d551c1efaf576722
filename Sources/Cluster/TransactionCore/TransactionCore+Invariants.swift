// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import GroupCore
internal import Participation
internal import Records

extension TransactionCore {
    /// The number of appends whose outcome has not been passed in yet.
    package var pendingAppendCount: Int { writes.count }

    /// Checks the invariants that hold after the replay and after each input; visits every id.
    package func checkInvariants() {
        precondition(effects.isEmpty, "\(effects.count) effects were not returned")
        precondition(doubted.isEmpty, "\(doubted.count) ids are still in doubt after the replay")
        let storedCount = slots.values.count { $0.state != nil || $0.isWriting }
        precondition(
            idCount == storedCount,
            "\(idCount) ids are counted, but \(storedCount) are stored or being stored")
        confirmations.checkInvariants(task: "leadership confirmation")
        allocations.checkInvariants(task: "producer id allocation")
        checkAppends()
        for (id, slot) in slots {
            slot.checkInvariants(of: id)
            checkTimer(of: slot, id: id)
            checkWaiters(of: slot, id: id)
        }
    }

    /// Checks that each id that is being stored has exactly one append in flight.
    private func checkAppends() {
        var ids: Set<TransactionalID> = []
        for write in writes {
            let isFirst = ids.insert(write.id).inserted
            precondition(isFirst, "\(write.id) has several appends in flight")
            precondition(
                slots[write.id]?.isWriting == true,
                "\(write.id) has an append in flight, but does not wait for it")
            write.state?.checkInvariants(of: write.id)
        }
        let writingCount = slots.values.count(where: \.isWriting)
        precondition(
            writingCount == writes.count,
            "\(writingCount) ids wait for an append, but \(writes.count) are in flight")
    }

    /// Checks that a tick comes no later than the next deadline of an id.
    private func checkTimer(of slot: Slot, id: TransactionalID) {
        if let deadline = slot.deadline {
            precondition(
                slot.wakeTime ?? .max <= deadline,
                "\(id) is due at \(deadline), but its timer is \(String(describing: slot.wakeTime))"
            )
        }
        if let wakeTime = slot.wakeTime {
            precondition(
                nextDeadline ?? .max <= wakeTime,
                "\(id) has a timer at \(wakeTime), but the next tick is \(String(describing: nextDeadline))"
            )
        }
    }

    /// Checks that each request without a reply waits for work that is in progress.
    private func checkWaiters(of slot: Slot, id: TransactionalID) {
        let hasWork =
            slot.isWriting || slot.ending != nil || confirmations.contains(id)
            || allocations.contains(id)
        precondition(
            slot.waiters.isEmpty || hasWork,
            "\(slot.waiters.count) requests for \(id) wait, but no work is in progress")
        for waiter in slot.waiters {
            precondition(
                waiter.request.id == id, "a request for \(waiter.request.id) waits at \(id)")
            guard let confirmation = waiter.confirmation else { continue }
            precondition(
                confirmation <= confirmations.begunCount + 1,
                "\(id) waits for confirmation \(confirmation), but only \(confirmations.begunCount) were begun"
            )
        }
    }
}

extension Slot {
    fileprivate func checkInvariants(of id: TransactionalID) {
        precondition(!isUnused, "\(id) is kept without a state, an append or a request")
        state?.checkInvariants(of: id)
        precondition(
            (ending != nil) == (state?.ending != nil),
            "\(id) is in phase \(phaseName), and has \(ending?.unfinished.count ?? 0) participants to end"
        )
        precondition(
            !isAhead || state?.current == nil,
            "\(id) is in phase \(phaseName) before the end of its last transaction is stored")
        precondition(
            state?.isOpen != true || rule != nil,
            "\(id) has an open transaction without a connection rule")
        guard let ending else {
            return precondition(
                (dueTime != nil) == (state != nil),
                "\(id) is in phase \(phaseName), and is due at \(String(describing: dueTime))")
        }
        check(ending, of: id)
    }

    private func check(_ ending: Ending, of id: TransactionalID) {
        precondition(!isWriting, "\(id) is being stored in phase \(phaseName)")
        precondition(!ending.unfinished.isEmpty, "\(id) is ending, but all participants are done")
        let strangers = ending.unfinished.subtracting(state?.current?.participants ?? [])
        precondition(
            strangers.isEmpty, "\(id) waits for the non-participants \(strangers.sorted())")
        for participant in ending.uncalled {
            precondition(
                ending.unfinished.contains(participant),
                "\(id) is going to call \(participant), which is done")
        }
        precondition(
            ending.uncalled.isEmpty || dueTime != nil,
            "\(id) has \(ending.uncalled.count) participants to call, but no time to call them")
    }

    private var phaseName: String { state?.phase.rawValue ?? "unknown" }
}

extension TransactionState {
    fileprivate func checkInvariants(of id: TransactionalID) {
        precondition(
            (0...Self.epochMax).contains(producer.epoch), "\(id) has the epoch \(producer.epoch)")
        precondition(timeout > 0, "\(id) has a timeout of \(timeout) ms")
        precondition(!hasDecided || decision != nil, "\(id) has decided, but has no outcome")
        guard let current else { return }
        precondition(current.ticket != .unknown, "\(id) has a transaction without a ticket")
        precondition(
            !isOpen || current.producer == producer,
            "\(id) has the producer \(producer), but an open transaction of \(current.producer)")
        precondition(
            (1...TransactionSettings.participantsMax).contains(current.participants.count),
            "\(id) has a transaction with \(current.participants.count) participants")
        for (earlier, later) in zip(current.participants, current.participants.dropFirst()) {
            precondition(earlier < later, "\(id) lists the participant \(later) after \(earlier)")
        }
    }
}
