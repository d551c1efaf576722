// SPDX-License-Identifier: Apache-2.0

public import Records

// Transactions in a replica's log (KIP-98).
//
// Invariants:
// - a producer has at most one open transaction, and no batches outside of it meanwhile;
// - a marker closes only the transaction whose ticket it came with; without a ticket, only an abort does;
// - the segment in which a transaction begins stays until its marker is committed.
extension Log {
    /// The first offset of the earliest transaction without a committed marker, within the readable
    /// offsets.
    public var lastStableOffset: Offset {
        guard let first = transactions.entries.first?.offset else { return highWatermark }
        return min(highWatermark, max(logStartOffset, first))
    }

    /// The transactions without a marker, the earliest first; none of a mirror, whose source decides them.
    package var openTransactions: [TransactionIdentity] {
        isMirroring ? [] : transactions.entries.filter { $0.end == nil }.map(\.transaction)
    }

    /// The producers that the log knows, starting with the one that has been idle the longest.
    package var producerDescriptions: [ProducerDescription] {
        var found: [ProducerDescription] = []
        producers.visit { id, window in
            found.append(
                ProducerDescription(
                    producer: ProducerIdentity(id: id, epoch: window.epoch),
                    lastSequence: window.newest.lastSequence,
                    idleMilliseconds: max(0, producerTime.milliseconds(since: window.lastUse)),
                    open: transactions.openEntry(of: id).map { ($0.transaction, $0.offset) }))
        }
        // The batch that followed a `begin` entry may have been truncated.
        for entry in transactions.entries
        where entry.end == nil && producers.window(of: entry.transaction.producer.id) == nil {
            found.append(
                ProducerDescription(
                    producer: entry.transaction.producer, lastSequence: -1, idleMilliseconds: 0,
                    open: (entry.transaction, entry.offset)))
        }
        return found
    }

    /// The decision on a batch with a producer id.
    enum Admission {
        case append
        /// Append the batch after a `begin` entry.
        case begin(TransactionIdentity)
        /// Append no marker, since its transaction is not open here.
        case confirm
        case duplicate(Offset)
        case refused(ProducerError)
    }

    /// Checks a batch with a producer id, or any batch for a mirror, against the log's producers and transactions.
    func admission(of batch: BatchBuffer, _ header: BatchHeader, as role: TransactionRole?)
        -> Admission
    {
        guard !isMirroring else {
            // A marker would take an offset of the source, and the open transactions are the source's.
            if case .end = role { return .confirm }
            return .refused(.earlierTransactionOpen)
        }
        let open = transactions.openEntry(of: header.producerID)?.transaction
        if case .end(let ticket) = role {
            guard open?.ticket == .unknown else {
                return open?.ticket == ticket ? .append : .confirm
            }
            // The `begin` entry is lost, so a commit may be that of another transaction.
            return unsafe TransactionOutcome(marker: batch.bytes) == .abort ? .append : .confirm
        }
        guard !reusesSequence(header) else { return .refused(.notAdmitted) }
        let verdict = producers.judge(header)
        if case .duplicate(let offset) = verdict { return .duplicate(offset) }
        guard !batch.isHeaderOnly else { return .refused(.notAdmitted) }
        var admission = Admission.append
        if case .member(let id, let grant) = role {
            admission = self.admission(of: header, to: id, by: grant, beside: open)
        } else if header.attributes.isTransactional || open != nil {
            admission = .refused(open == nil ? .notAdmitted : .inTransaction)
        }
        guard case .refused(let error) = verdict else { return admission }
        // The batch before this one may be waiting for its admission too.
        if case .outOfOrder = error, case .refused = admission { return admission }
        return .refused(error)
    }

    /// Whether a transactional batch has sequence numbers of a transaction that has ended.
    ///
    /// An abort makes librdkafka reuse those of batches that wait for a retry, which may be stored.
    package func reusesSequence(_ header: BatchHeader) -> Bool {
        guard header.attributes.isTransactional,
            let window = producers.window(of: header.producerID)
        else { return false }
        guard let open = transactions.openEntry(of: header.producerID) else {
            return window.isPast(header)
        }
        return if case .duplicate(let offset) = window.judge(header) { offset < open.offset } else {
            false
        }
    }

    /// Whether the transaction with a producer's last batch is open or is known to be committed.
    func isUnaborted(at offset: Offset, of producer: Int64) -> Bool {
        guard transactions.openEntry(of: producer) == nil else { return true }
        // Older aborts may be forgotten.
        return offset >= max(startOffset, cleaning.cleanOffset)
            && !transactions.entries.contains { $0.transaction.producer.id == producer }
            && !transactions.aborted.contains(offset, of: producer)
    }

    private func admission(
        of header: BatchHeader, to id: TransactionalID, by grant: TransactionGrant?,
        beside open: TransactionIdentity?
    ) -> Admission {
        if let open, open.id == id, open.producer == header.producer,
            grant?.ticket ?? open.ticket == open.ticket
        {
            return .append
        }
        guard let grant else { return .refused(.notAdmitted) }
        guard open == nil else { return .refused(.earlierTransactionOpen) }
        guard transactions.openCount < TransactionTable.openCountMax else {
            return .refused(.tooManyTransactions(limit: TransactionTable.openCountMax))
        }
        guard
            header.baseSequence <= grant.sequenceMax
                || producers.window(of: header.producerID) != nil
        else {
            return .refused(.outOfOrder(expected: grant.sequenceMax, received: header.baseSequence))
        }
        return .begin(TransactionIdentity(id: id, producer: header.producer, ticket: grant.ticket))
    }

    /// Records a batch, a `begin` entry or a mark that is about to be written.
    func noteProducer(of entry: LogEntry, at index: LogIndex) {
        if entry.kind == .batch {
            unsafe noteProducer(of: entry.payload.bytes, at: index, entry.baseOffset)
        } else if entry.kind == .begin {
            guard let transaction = TransactionIdentity(payload: entry.payload.array) else {
                preconditionFailure("entry \(index) was not checked")
            }
            transactions.begin(transaction, at: index, entry.baseOffset)
        } else if entry.mirrorMark?.forgetsProducers == true {
            producers = ProducerTable(limits: producers.limits)
            transactions.abortAll(at: index, entry.baseOffset)
        }
    }

    /// Records a batch that is about to be written.
    func noteProducer(of batch: UnsafeRawBufferPointer, at index: LogIndex, _ offset: Offset) {
        let header = unsafe BatchHeader(reading: batch)
        if header.attributes.isTransactional {
            unsafe transactions.note(batch: batch, at: index, offset)
        }
        guard header.isOfProducer else { return }
        producers.note(header, at: offset, now: producerTime)
    }

    /// Forgets the producers beyond the limit, except those with an open transaction.
    ///
    /// Runs only after an append, whose caller may rely on ``knowsSequence(for:)`` for all its batches.
    func evictProducers() {
        guard producers.count > producers.limits.producersMax else { return }
        producers.evict { transactions.openEntry(of: $0) != nil }
        producerShare?.count = producers.count
    }

    /// Forgets idle producers, except those with an open transaction.
    func expireProducers() {
        producers.expire(now: producerTime) { transactions.openEntry(of: $0) != nil }
    }

    /// Settles the transactions whose markers are committed.
    func settleTransactions() {
        // A damaged entry may be a marker, and the table is rebuilt after its repair.
        guard !transactions.entries.isEmpty, !awaitsRewrite else { return }
        transactions.settle(through: settings.commitRule == .byCaller ? commitIndex : lastIndex)
    }
}

/// A producer as one log knows it.
package struct ProducerDescription: Sendable {
    package var producer: ProducerIdentity
    /// The sequence number of its last record; -1 without any.
    package var lastSequence: Int32
    /// The time since its last batch, while the log was open.
    package var idleMilliseconds: Int64
    /// Its open transaction, and the first offset of that.
    package var open: (transaction: TransactionIdentity, offset: Offset)?
}
