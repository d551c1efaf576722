// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("Transactions in a log")
struct TransactionLogTests {
    private let first = TransactionIdentity(7)
    private let second = TransactionIdentity(8)
    private let harness: ReplicaHarness
    private var log: Log { harness.log }

    init() throws { harness = try .leading { $0.spareRoomMax = 0 } }

    @Test(
        "hold the last stable offset until their markers are committed",
        arguments: [TransactionOutcome.commit, .abort])
    func lastStableOffset(outcome: TransactionOutcome) throws {
        log.put("before")
        log.put("a", in: first)
        #expect(log.lastStableOffset == .zero)
        log.put("b", in: second)
        log.put("plain")
        log.commitAll()
        log.end(first, outcome)
        #expect(log.lastStableOffset == Offset(1) && log.openTransactions == [second])
        #expect(try log.visible() == ["before"])
        #expect(try log.visible(.uncommitted) == ["before", "a", "b", "plain"])
        log.commitAll()
        #expect(log.lastStableOffset == Offset(2))
        let between = try log.snapshot.limited(to: .committed).read(
            from: Offset(4), bytesMax: 99, verifying: true)
        #expect(between.batches.isEmpty && between.batches.nextOffset == Offset(4))
        log.end(second, .commit)
        log.commitAll()
        #expect(log.lastStableOffset == Offset(6))
        #expect(
            try log.visible() == ["before"] + (outcome == .commit ? ["a"] : []) + ["b", "plain"])
    }

    @Test("are open again when their marker alone is truncated", arguments: [false, true])
    func truncatedMarker(restarts: Bool) throws {
        log.put("a", in: first)
        log.commitAll()
        log.end(first, .commit)
        log.checkpointIsDue = true
        try log.sync()
        try log.truncate(after: log.lastIndex.previous)
        try harness.lead(2, 0..<0)
        log.put("plain")
        try log.sync()
        if restarts { harness.disk.crash() }
        let log = restarts ? try harness.reopened().log : log
        log.beginTerm(Term(3))
        log.commitAll()
        #expect(log.openTransactions == [first] && log.lastStableOffset == .zero)
        #expect(log.end(first, .abort) == .appended(Offset(2)))
        log.commitAll()
        #expect(try log.visible() == ["plain"])
    }

    @Test("ignore an end with another ticket, or with nothing open")
    func lateEnd() throws {
        let next = TransactionIdentity(7, ticket: 2)
        #expect(log.end(first, .abort) == .duplicate(.zero))
        log.put("a", in: next)
        #expect(log.end(first, .abort) == .duplicate(Offset(1)))
        #expect(log.openTransactions == [next])
        #expect(log.end(next, .commit) == .appended(Offset(1)))
        #expect(log.end(next, .abort) == .duplicate(Offset(2)))
        log.commitAll()
        #expect(try log.visible() == ["a"])
        #expect(
            try log.allEntries().map(\.kind) == [
                .noOp, .noOp, .begin, .batch, .noOp, .batch, .noOp,
            ])
    }

    @Test("admit a batch only with a grant, or to the open transaction of its id and epoch")
    func admission() {
        func offer(
            _ producer: Int64 = 7, epoch: Int16 = 1, sequence: Int32, id: String? = nil,
            ticket: UInt64? = nil,
            sequenceMax: Int32 = .max
        ) -> Log.AppendOutcome? {
            let sender = TransactionIdentity(producer, epoch: epoch, id: id)
            let grant = ticket.map {
                TransactionGrant(ticket: TransactionTicket($0), sequenceMax: sequenceMax)
            }
            return log.put(
                Log.batch(["x"], of: sender.producer, sequence: sequence),
                as: .member(sender.id, grant: grant))
        }
        let open = TransactionIdentity(7, epoch: 1)
        #expect(offer(sequence: 0) == .refused(.notAdmitted))
        #expect(log.put(Log.batch(["x"], of: open.producer)) == .refused(.notAdmitted))
        #expect(offer(sequence: 1, ticket: 1, sequenceMax: 0) == .gap(expected: 0, received: 1))
        #expect(log.openTransactions.isEmpty && log.lastIndex == LogIndex(1))
        #expect(offer(sequence: 0, ticket: 1, sequenceMax: 0) == .appended(.zero))
        #expect(offer(sequence: 1, ticket: 1, sequenceMax: 0) == .appended(Offset(1)))
        #expect(offer(sequence: 2) == .appended(Offset(2)))
        #expect(offer(sequence: 4) == .gap(expected: 3, received: 4))
        #expect(offer(sequence: 3, id: "other") == .refused(.notAdmitted))
        #expect(offer(epoch: 2, sequence: 0) == .refused(.notAdmitted))
        #expect(offer(epoch: 0, sequence: 3) == .refused(.staleEpoch(current: 1, received: 0)))
        #expect(offer(sequence: 3, ticket: 2) == .refused(.earlierTransactionOpen))
        #expect(offer(epoch: 2, sequence: 0, ticket: 2) == .refused(.earlierTransactionOpen))
        let plain = Log.batch(["x"], of: open.producer, sequence: 3, isTransactional: false)
        #expect(log.put(plain) == .refused(.inTransaction))
        let last = log.lastIndex
        #expect(offer(sequence: 0) == .duplicate(.zero))
        #expect(log.lastIndex == last.next, "only the present leader can commit the answer")
        log.end(open, .abort)
        #expect(offer(sequence: 1) == .refused(.notAdmitted))
        #expect(offer(sequence: 1, ticket: 2) == .refused(.notAdmitted))
        let longer = Log.batch(["x", "y"], of: open.producer, sequence: 2)
        #expect(log.reusesSequence(BatchHeader(reading: longer.bytes)))
        #expect(offer(sequence: 3) == .refused(.notAdmitted))
        #expect(
            offer(sequence: 4) == .refused(.notAdmitted), "the batch before it waits for its grant")
        #expect(offer(epoch: 2, sequence: 1, ticket: 2) == .gap(expected: 0, received: 1))
        #expect(log.openTransactions.isEmpty)
        #expect(offer(sequence: 3, ticket: 2) == .appended(Offset(4)))
        #expect(offer(sequence: 2) == .refused(.notAdmitted), "it was aborted")
        #expect(offer(sequence: 3) == .duplicate(Offset(4)))
    }

    @Test(
        "leave their producer's next sequence number in doubt unless they are committed",
        arguments: [TransactionOutcome.commit, .abort])
    func nextSequence(outcome: TransactionOutcome) {
        let next = Log.batch(["b"], of: first.producer, sequence: 1)
        func isKnown() -> Bool { log.knowsSequence(for: BatchHeader(reading: next.bytes)) }
        log.put("a", in: first)
        #expect(isKnown())
        log.end(first, outcome)
        #expect(!isKnown())
        log.commitAll()
        #expect(isKnown() == (outcome == .commit))
    }

    @Test("tell reused sequence numbers from new ones across the wrap", arguments: [0, 1])
    func wrappedSequence(next: Int32) {
        func isReused(_ sequence: Int32) -> Bool {
            let batch = Log.batch(["b"], of: first.producer, sequence: sequence)
            return log.reusesSequence(BatchHeader(reading: batch.bytes))
        }
        let grant = TransactionGrant(ticket: first.ticket)
        let batch = Log.batch(["a", "a"], of: first.producer, sequence: .max - 1 + next)
        #expect(log.put(batch, as: .member(first.id, grant: grant)) == .appended(.zero))
        log.end(first, .abort)
        #expect([.max - 1, .max, 0, 1, 2].map(isReused) == [true, true, next == 1, false, false])
    }

    @Test("are limited in number")
    func limit() {
        log.put("a", in: first)
        // Filling the table alone is much faster than appending.
        for number in 1..<TransactionTable.openCountMax {
            log.transactions.begin(
                TransactionIdentity(Int64(100 + number)), at: LogIndex(UInt64(10 + number)),
                Offset(1))
        }
        let batch = Log.batch(["b"], of: second.producer)
        let header = BatchHeader(reading: batch.bytes)
        func refusal() -> ProducerError? {
            let role = TransactionRole.member(
                second.id, grant: TransactionGrant(ticket: second.ticket))
            let admission = log.admission(of: batch, header, as: role)
            return if case .refused(let error) = admission { error } else { nil }
        }
        #expect(refusal() == .tooManyTransactions(limit: 10_000))
        log.transactions.end(7, .init(index: LogIndex(20_000), offset: Offset(1), outcome: .commit))
        #expect(refusal() == nil)
    }

    @Test("neither begin nor end with a write that fails")
    func failedWrite() throws {
        log.put("a", in: first)
        harness.disk.faults.capacity = harness.disk.usedSpace
        let result = log.append(
            [
                TransactionOutcome.commit.marker(of: first.producer, at: ReplicaHarness.now),
                Log.batch([String(repeating: "b", count: 2000)], of: second.producer),
            ],
            as: [
                .end(first.ticket),
                .member(second.id, grant: TransactionGrant(ticket: second.ticket)),
            ],
            now: ReplicaHarness.now)
        #expect(result.failure != nil && result.outcomes.isEmpty && result.controlEntries.isEmpty)
        #expect(log.openTransactions == [first])
        harness.disk.faults = FaultPlan()
        log.put("b", in: second)
        log.end(first, .abort)
        log.end(second, .commit)
        log.commitAll()
        #expect(try log.visible() == ["b"])
    }

    @Test("keep their producers from eviction and expiry")
    func keptProducer() throws {
        let log = try ReplicaHarness.leading { $0.producersMax = 2 }.log
        func putIdempotent(_ id: Int64) {
            log.put(
                Log.batch(["x"], of: ProducerIdentity(id: id, epoch: 0), isTransactional: false))
        }
        log.put("a", in: first)
        for id in Int64(20)...23 { putIdempotent(id) }
        #expect(log.producerDescriptions.map(\.producer.id) == [7, 23])
        log.ageProducers(at: 0)
        log.ageProducers(at: 2 * ProducerHarness.week)
        log.put("plain")
        #expect(log.producerDescriptions.map(\.lastSequence) == [0])
        #expect(log.producerDescriptions.first?.open?.transaction == first)
        log.end(first, .commit)
        log.put("plain")
        #expect(log.producerDescriptions.isEmpty)
    }

    @Test("begin with no later batch because the same append fills the table of producers")
    func evictedWithinAppend() throws {
        let log = try ReplicaHarness.leading { $0.producersMax = 1 }.log
        log.put("a", in: first)
        log.end(first, .commit)
        log.commitAll()
        let result = log.append(
            [
                ProducerHarness.batch(20, sequence: 0),
                Log.batch(["c"], of: first.producer, sequence: 2),
            ],
            as: [nil, .member(first.id, grant: TransactionGrant(ticket: TransactionTicket(2)))],
            now: ReplicaHarness.now)
        #expect(result.outcomes.last == .gap(expected: 1, received: 2))
    }

    @Test("are filtered however many were aborted")
    func manyAborts() throws {
        let harness = try ReplicaHarness.leading { $0.segmentSizeMax = 1 << 20 }
        harness.log.put("long", in: second)
        for number in 1...UInt64(330) {
            let transaction = TransactionIdentity(7, ticket: number)
            harness.log.put("\(number)", in: transaction)
            harness.log.end(transaction, number % 10 == 0 ? .commit : .abort)
        }
        harness.log.end(second, .abort)
        harness.log.commitAll()
        try harness.log.close()
        let log = try harness.reopened(committedHint: harness.log.lastIndex).log
        #expect(log.transactions.aborted.count == 298)
        #expect(try log.visible() == (1...33).map { "\($0 * 10)" })
        log.transactions.forget(before: Offset(600))
        #expect(try log.visible(from: 600) == ["310", "320", "330"])
        #expect(log.transactions.aborted.count == 28)
    }
}
