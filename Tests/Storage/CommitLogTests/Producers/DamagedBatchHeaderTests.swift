// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A flipped bit in a batch header that a start replays")
struct DamagedBatchHeaderTests {
    private let bits = 0..<(BatchHeader.size * 8)
    private let producer = ProducerIdentity(id: 7, epoch: 0)

    /// A stopped log with one damaged batch in a closed segment, and a producer snapshot from before it.
    private func damaged(
        bit: Int, before: (Log) -> Void, batch: (Log) -> Void, after: (Log) -> Void = { _ in }
    ) throws -> CompactionHarness {
        let harness = try CompactionHarness { $0.segmentSizeMax = 1 << 20 }
        let log = harness.log
        before(log)
        log.checkpointIsDue = true
        try log.sync()
        let path = LogHarness.directory + "/" + ProducerSnapshot.name
        let older = try #require(harness.disk.contents(path))
        let position = Int(log.active.size) + FrameHeader.size + bit / 8
        batch(log)
        after(log)
        try log.roll(now: harness.now)
        try log.sync()
        log.put("plain=1")
        log.commitAll()
        try log.close()
        harness.disk.mutate(LogHarness.store(0)) { $0[position] ^= 1 << (bit % 8) }
        harness.disk.mutate(path) { $0 = older }
        return harness
    }

    @discardableResult
    private func send(_ sequence: Int32, to log: Log) -> Log.AppendOutcome? {
        log.put(Log.batch(["a=1"], of: producer, sequence: sequence, isTransactional: false))
    }

    /// The producer's batch with the sequence number 2 is its last one, and is damaged.
    private func damagedLastBatch(bit: Int) throws -> CompactionHarness {
        try damaged(bit: bit, before: { send(1, to: $0) }, batch: { send(2, to: $0) })
    }

    @Test("begins and aborts no transaction", arguments: [true, false], [true, false])
    func transactions(isMember: Bool, isFoundAtStart: Bool) throws {
        let transaction = TransactionIdentity(7)
        for bit in bits {
            let harness = try damaged(
                bit: bit, before: { $0.put("a=1", in: transaction) },
                batch: { if isMember { $0.put("b=1", in: transaction) } else { $0.put("b=1") } },
                after: { $0.end(transaction, .commit) })
            if isFoundAtStart { try harness.disk.remove(LogHarness.directory + "/checkpoint") }
            try harness.reopen()
            let log = harness.log
            if log.isReadOnly { log.showAll() }
            try #require(log.isReadOnly == isFoundAtStart, "bit \(bit)")
            try #require(log.lastStableOffset == Offset(4), "bit \(bit)")
            try #require(log.transactions.aborted.isEmpty, "bit \(bit)")
        }
    }

    @Test("invents no producer, epoch or sequence number in the only copy")
    func onlyCopy() throws {
        for bit in bits {
            let harness = try damagedLastBatch(bit: bit)
            try harness.reopen()
            let known = harness.log.producerDescriptions
            try #require(known.map(\.producer) == [producer], "bit \(bit)")
            try #require((1...2).contains(known[0].lastSequence), "bit \(bit)")
        }
    }

    @Test("is found by a replica's start, to be repaired in place")
    func replica() throws {
        for bit in bits {
            let harness = try damagedLastBatch(bit: bit)
            harness.settings.isMended = true
            try harness.reopen()
            try #require(harness.log.hasDamagedEntries && !harness.log.isReadOnly, "bit \(bit)")
            try #require(harness.log.damages.map(\.offsets) == [1..<2], "bit \(bit)")
        }
    }

    @Test("fails the replay after a repair only if it may have changed the producer's state")
    func unscanned() throws {
        var refused = Set<Int>()
        for bit in bits {
            let harness = try damagedLastBatch(bit: bit)
            try harness.reopen()
            do {
                try harness.log.recoverProducers()
            } catch LogError.damaged {
                refused.insert(bit / 8)
                continue
            }
            harness.log.beginTerm(Term(2))
            try #require(send(2, to: harness.log) == .duplicate(Offset(1)), "bit \(bit)")
        }
        // The flags, the last offset delta, and the producer's id, epoch and sequence number.
        #expect(refused.sorted() == Array(22..<27) + Array(43..<57))
    }

    /// A leader whose batch 1 of producer 6 has, by a flipped bit, become the next one of producer 7.
    private func misattributed() throws -> ReplicaHarness {
        let harness = try ReplicaHarness.leading()
        send(0, to: harness.log)
        harness.log.put(ProducerHarness.batch(6, sequence: 0))
        let position = Int(harness.log.active.size) + FrameHeader.size + 50
        harness.log.put(ProducerHarness.batch(6, sequence: 1))
        harness.disk.flipBit(LogHarness.store(0), at: position)
        return harness
    }

    @Test(
        "is found by a replica's start that rejects the snapshot", arguments: ["term", "index"])
    func rejectedSnapshot(flaw: String) throws {
        let harness = try misattributed()
        try harness.log.close()
        var snapshot = try #require(
            try ProducerSnapshot.read(
                in: LogHarness.directory, on: harness.disk, group: LogHarness.group,
                limits: .init()))
        if flaw == "term" { snapshot.lastTerm = Term(2) } else { snapshot.nextIndex = LogIndex(9) }
        try Log.write(snapshot, in: LogHarness.directory, on: harness.disk)
        let log = try harness.reopened().log
        #expect(log.damages.map(\.offsets) == [2..<3] && !log.isReadOnly)
    }

    @Test("makes no duplicate of a batch after the truncation of its producer's whole window")
    func refilledWindow() throws {
        let log = try misattributed().log
        let cut = log.lastIndex
        for sequence: Int32 in 1...5 { send(sequence, to: log) }
        try log.truncate(after: cut)
        #expect(send(1, to: log) == .appended(Offset(3)))
    }
}
