// SPDX-License-Identifier: Apache-2.0

public import CommitLog
internal import DequeModule
public import RaftCore
public import Records

/// An append that waits for its outcome.
struct WaitingAppend {
    /// The entry that must be committed; zero if all are.
    var index: LogIndex
    /// That entry's term.
    var term: Term
    /// Whether the entry must be synced, whatever the policy: a power failure would tear its transaction.
    var needsSync = false
}

// Appends, and their outcomes in the same order.
extension ReplicaNode {
    /// Whether to pass queued batches to ``append(_:bytes:to:)`` now, which writes or refuses them.
    ///
    /// Otherwise they wait for the next ``Output/changed(_:)`` of the replica: until more is
    /// committed, a transfer of leadership has ended, or the only voter of a group leads it.
    public func takesBatches(of bytes: Int, for replica: Replica) -> Bool {
        switch replica.proposalRefusal(bytes: bytes) {
        case nil, .storageFailed: true
        case .transferring, .tooMuchUncommitted, .staleTerm: false
        case .notLeader: !replica.isAlone || replica.isDamaged
        }
    }

    /// Appends batches as the leader, one entry each, in one write.
    ///
    /// On return they are in the log. Each one that is appended or a duplicate gets an outcome by
    /// ``Output/answered(_:count:areCommitted:)``, in order; a duplicate after the batches before it.
    ///
    /// - Parameter bytes: The size of all batches.
    /// - Throws: The reason why the replica refuses all of them.
    public func append(
        _ batches: [BatchBuffer], bytes: Int, to replica: Replica
    ) throws(ProposalRefusal) -> Log.AppendResult {
        try append(batches, as: [], bytes: bytes, to: replica)
    }

    /// Appends batches like ``append(_:bytes:to:)``, some of which are parts of transactions.
    ///
    /// - Parameter roles: The role of each batch; empty if none has one.
    package func append(
        _ batches: [BatchBuffer], as roles: [TransactionRole?], bytes: Int, to replica: Replica
    ) throws(ProposalRefusal) -> Log.AppendResult {
        if !replica.peerNodes.isEmpty {
            deferrals.noteAppend(at: now.milliseconds)
            replica.raft.rankFollowers(by: deferrals.ranking)
        }
        var last = replica.log.lastIndex
        let result = try call(replica) { replica, wanted in
            Result { () throws(ProposalRefusal) in
                try replica.append(batches, as: roles, bytes: bytes, into: &wanted)
            }
        }.get()
        var controls = result.controlEntries[...]
        for (position, outcome) in result.outcomes.enumerated() {
            if controls.first?.position == position {
                (controls, last) = (controls.dropFirst(), last.next)
            }
            let needsSync = !roles.isEmpty && roles[position] != nil
            switch outcome {
            case .appended:
                last = last.next
                replica.waiting.append(
                    WaitingAppend(index: last, term: replica.raft.term, needsSync: needsSync))
            case .duplicate:
                replica.waiting.append(
                    waitingForDuplicate(after: last, of: replica, needsSync: needsSync))
                noteChanged(replica)
            case .refused: break
            }
        }
        // New entries change nothing for readers until their commit, which publishes the replica.
        if result.failure != nil { noteChanged(replica) }
        noteWritten(replica)
        if !roles.isEmpty, !replica.isSynced { schedule(replica) }
        return result
    }

    /// A duplicate waits for all batches before it, since one of them is its first copy.
    private func waitingForDuplicate(
        after last: LogIndex, of replica: Replica, needsSync: Bool
    ) -> WaitingAppend {
        guard last > replica.raft.commit || needsSync && !replica.isSynced,
            let term = replica.raft.term(at: last)
        else {
            return WaitingAppend(index: .zero, term: .zero)
        }
        return WaitingAppend(index: last, term: term, needsSync: needsSync)
    }

    /// Outputs the outcomes that are known by now.
    func settle(_ replica: Replica) {
        guard !replica.waiting.isEmpty else { return }
        let hasFailed = replica.log.failure != nil || journalFailure != nil
        var count = 0
        var areCommitted = true
        while let first = replica.waiting.first {
            guard let isCommitted = outcome(of: first, at: replica) ?? (hasFailed ? false : nil)
            else { break }
            if isCommitted != areCommitted {
                answer(replica, count, areCommitted)
                count = 0
                areCommitted = isCommitted
            }
            replica.waiting.removeFirst()
            count += 1
        }
        answer(replica, count, areCommitted)
    }

    private func answer(_ replica: Replica, _ count: Int, _ areCommitted: Bool) {
        guard count > 0 else { return }
        outputs.append(.answered(replica, count: count, areCommitted: areCommitted))
    }

    /// Whether an append is committed; `false` if nobody here can tell, `nil` if it is undecided.
    private func outcome(of append: WaitingAppend, at replica: Replica) -> Bool? {
        if append.index == .zero { return true }
        let isInLog = replica.ask { raft in
            raft.role == .leader && raft.term == append.term
                || raft.term(at: append.index) == append.term
        }
        guard isInLog else { return false }
        if append.needsSync, !replica.isSynced, replica.log.syncedIndex < append.index {
            return nil
        }
        return append.index <= replica.raft.commit ? true : nil
    }

    // MARK: Loss of leadership

    /// Limits how long appends wait after their replica has lost the leadership.
    ///
    /// The next leader usually has them and commits them soon, as after each planned transfer. Their
    /// callers then need not send them again.
    func noteDeposed(_ replica: Replica) {
        guard !replica.waiting.isEmpty, !deposed.contains(where: { $0 === replica }) else { return }
        replica.timeout = settings.timeoutTicks
        deposed.append(replica)
    }

    /// Ends the wait of appends whose outcome stays unknown.
    func tickDeposed() {
        guard !deposed.isEmpty else { return }
        for replica in deposed {
            replica.timeout -= 1
            if replica.timeout <= 0, replica.raft.role != .leader { giveUp(replica) }
        }
        deposed.removeAll { $0.timeout <= 0 || $0.waiting.isEmpty || $0.raft.role == .leader }
    }

    /// Ends the wait of all undecided appends of a replica: their outcome stays unknown.
    func giveUp(_ replica: Replica) {
        for position in replica.waiting.indices where replica.waiting[position].index != .zero {
            // No entry has this term.
            replica.waiting[position].term = Term(.max)
        }
        noteChanged(replica)
    }
}
