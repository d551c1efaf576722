// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A producer whose batch was deleted before a truncation")
struct ProducerTruncationTests {
    private let path = LogHarness.directory + "/" + ProducerSnapshot.cutName
    /// The last entry that the truncation keeps.
    private let kept = LogIndex(3)

    /// Producer 7's first batch is deleted, offset 1 is committed, and offset 2 is not.
    ///
    /// - Parameter hasTail: Whether offset 2 is the producer's second batch.
    private func makeReplica(seed: UInt64 = 1, hasTail: Bool = true) throws -> ReplicaHarness {
        let harness = try ReplicaHarness(disk: SimulatedFileSystem(seed: seed))
        let log = harness.log
        try harness.disk.syncDirectory("/")
        try harness.lead(1, 0..<0)
        send(0, to: log)
        try log.roll(now: ReplicaHarness.now)
        log.put("kept")
        log.commit(upTo: kept)
        if hasTail { send(1, to: log) } else { log.put("removed") }
        try log.deleteRecords(before: Offset(1))
        try log.sync()
        try #require(log.takeRemoval()).run().get()
        try harness.disk.syncDirectory(LogHarness.directory)
        return harness
    }

    @discardableResult
    private func send(_ sequence: Int32, to log: Log) -> Log.AppendOutcome? {
        log.append([ProducerHarness.batch(sequence: sequence)], now: ReplicaHarness.now)
            .outcomes.first
    }

    /// Expects that a new leader knows the deleted batch, and not the truncated one.
    private func expectFirstBatch(in harness: ReplicaHarness) throws {
        try harness.lead(2, 0..<0)
        #expect(send(0, to: harness.log) == .duplicate(Offset(0)))
        #expect(send(2, to: harness.log) == .gap(expected: 1, received: 2))
    }

    @Test("stays known, also if the disk has no space for a snapshot", arguments: [false, true])
    func staysKnown(isFull: Bool) throws {
        let harness = try makeReplica()
        if isFull { harness.disk.faults.capacity = harness.disk.usedSpace }
        try harness.log.truncate(after: kept)
        #expect((harness.disk.contents(path) == nil) == isFull)
        harness.disk.faults = FaultPlan()
        try expectFirstBatch(in: harness)
    }

    @Test("survives a power cut at each step up to the next checkpoint", arguments: [true, false])
    func powerCuts(hasTail: Bool) throws {
        for calls in 1...100 {
            let harness = try makeReplica(seed: UInt64(calls), hasTail: hasTail)
            harness.disk.crashAfter(calls: calls)
            try? harness.log.truncate(after: kept)
            try? harness.log.sync()
            let isComplete = !harness.disk.isStopped
            harness.disk.crash()
            let reopened = try harness.reopened()
            try reopened.log.truncate(after: kept)
            try expectFirstBatch(in: reopened)
            if isComplete { return }
        }
        Issue.record("the truncation has more steps than were tried")
    }

    @Test("survives a power cut after an earlier sync has written its snapshot")
    func lateSync() throws {
        let harness = try makeReplica()
        harness.log.checkpointIsDue = true
        let ticket = try #require(try harness.log.beginSync())
        try harness.log.truncate(after: kept)
        harness.log.endSync(ticket, ticket.run())
        try harness.disk.syncDirectory(LogHarness.directory)
        harness.disk.crash()
        try expectFirstBatch(in: harness.reopened())
    }

    @Test("survives a checkpoint that has no space for its snapshot")
    func fullCheckpoint() throws {
        let harness = try makeReplica()
        try harness.log.truncate(after: kept)
        harness.disk.faults.capacity = harness.disk.usedSpace
        try harness.log.sync()
        harness.disk.faults = FaultPlan()
        harness.disk.crashKeepingCache()
        try expectFirstBatch(in: harness.reopened())
    }

    /// Appends a batch, and damages the header of its frame.
    private func sendDamaged(_ sequence: Int32, to harness: ReplicaHarness) throws {
        let (store, position) = (harness.log.active.store.path, Int(harness.log.active.size))
        send(sequence, to: harness.log)
        try #require(harness.disk.flipBit(store, at: position + 20))
    }

    @Test("has no duplicate in a removed batch that was damaged")
    func damagedTail() throws {
        let harness = try makeReplica(hasTail: false)
        try sendDamaged(1, to: harness)
        try harness.log.truncate(after: kept)
        try expectFirstBatch(in: harness)
    }

    @Test("keeps a damaged batch before the cut")
    func damagedBeforeCut() throws {
        let harness = try makeReplica()
        try sendDamaged(2, to: harness)
        try harness.log.roll(now: ReplicaHarness.now)
        let cut = harness.log.lastIndex
        for sequence: Int32 in 3...6 { send(sequence, to: harness.log) }
        try harness.log.truncate(after: cut)
        #expect(send(2, to: harness.log) == .duplicate(Offset(3)))
    }

    @Test("takes only its displaced batches from the frames")
    func refill() {
        func window(_ sequences: [Int32]) -> ProducerWindow {
            var window = ProducerWindow(epoch: 0, lastUse: .none)
            for (offset, sequence) in zip(Int64(0)..., sequences) {
                window.add(
                    .init(
                        firstSequence: sequence, lastSequence: sequence, baseOffset: Offset(offset))
                )
            }
            return window
        }
        var truncated = window([0, 1, 2, 3, 4, 5])
        // A flipped bit has given the last kept batch the number of the removed one.
        truncated.truncate(at: Offset(5), refillingFrom: window([0, 1, 2, 3, 5]))
        #expect((0..<truncated.count).map { truncated.batch($0).firstSequence } == [0, 1, 2, 3, 4])
    }

    @Test("survives a second truncation before the next checkpoint")
    func twoTruncations() throws {
        let harness = try makeReplica()
        send(2, to: harness.log)
        try harness.log.truncate(after: kept.next)
        try harness.log.truncate(after: kept)
        harness.disk.crash()
        try expectFirstBatch(in: harness.reopened())
    }

    @Test("is saved with the transactions as of the cut")
    func transactions() throws {
        let harness = try makeReplica(hasTail: false)
        let log = harness.log
        let (aborted, open) = (TransactionIdentity(1, ticket: 1), TransactionIdentity(2, ticket: 2))
        try log.truncate(after: kept)
        try harness.lead(2, 0..<0)
        log.put("aborted", in: aborted)
        log.end(aborted, .abort)
        log.put("open", in: open)
        let cut = log.lastIndex
        log.commit(upTo: cut)
        log.end(open, .commit)
        try log.sync()
        try log.truncate(after: cut)
        harness.disk.crash()
        let reopened = try harness.reopened(committedHint: cut)
        #expect(reopened.log.openTransactions == [open])
        #expect(try reopened.log.visible() == ["kept"])
        try reopened.lead(3, 0..<0)
        #expect(send(0, to: reopened.log) == .duplicate(Offset(0)))
    }

    @Test("needs its own file only until the next checkpoint", arguments: [false, true])
    func fileIsRemoved(restarts: Bool) throws {
        var harness = try makeReplica()
        try harness.log.truncate(after: kept)
        #expect(harness.disk.contents(path) != nil)
        if restarts {
            harness.disk.crash()
            harness = try harness.reopened()
        }
        try harness.log.sync()
        #expect(harness.disk.contents(path) == nil)
    }
}
