// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("Transactions after a restart, retention or damage")
struct TransactionRecoveryTests {
    private let aborted = TransactionIdentity(7)
    private let committed = TransactionIdentity(8)
    private let open = TransactionIdentity(9)
    private let path = LogHarness.directory + "/producers"
    private let harness: ReplicaHarness
    private var log: Log { harness.log }

    init() throws { harness = try .leading() }

    /// Writes three segments, each with a batch of two transactions.
    private func spread() throws {
        for number in 0..<3 {
            log.put("a\(number)", in: aborted)
            log.put("c\(number)", in: committed)
            log.commitAll()
            try log.roll(now: ReplicaHarness.now)
            try log.sync()
        }
    }

    private func expectOutcomes(in log: Log) throws {
        #expect(log.openTransactions == [open] && log.lastStableOffset == Offset(8))
        #expect(try log.visible() == ["c0", "c1", "c2"])
        #expect(try log.visible(from: 2) == ["c1", "c2"])
    }

    @Test(
        "keep their outcomes whatever became of the file of producers",
        arguments: ["present", "deleted", "damaged", "stale"], [false, true])
    func restart(file: String, knowsCommit: Bool) throws {
        try spread()
        let stale = try #require(harness.disk.contents(path))
        log.end(aborted, .abort)
        log.end(committed, .commit)
        log.put("o", in: open)
        log.commitAll()
        try log.close()
        #expect(try LogVerifier.verify(directory: LogHarness.directory, on: harness.disk).isSound)
        switch file {
        case "deleted": try harness.disk.remove(path)
        case "damaged": harness.disk.flipBit(path, at: stale.count - 9)
        case "stale": harness.disk.mutate(path) { $0 = stale }
        default: #expect(harness.disk.contents(path) != stale)
        }
        let again = try harness.reopened(committedHint: knowsCommit ? log.lastIndex : .zero).log
        if !knowsCommit { again.commitAll() }
        try expectOutcomes(in: again)
        try expectOutcomes(in: again.follower())
    }

    @Test(
        "are not replayed over a damaged marker that the checkpoint covers, if another replica has it"
    )
    func unscannedMarker() throws {
        try spread()
        let stale = try #require(harness.disk.contents(path))
        log.end(committed, .commit)
        let (store, end) = (log.active.store.path, Int(log.active.size))
        log.commitAll()
        try log.close()
        harness.disk.mutate(path) { $0 = stale }
        harness.disk.flipBit(store, at: end - 2)
        let again = try harness.reopened { $0.isMended = true }.log
        #expect(again.hasDamagedEntries && again.damages.map(\.offsets) == [6..<7])
        // The segments before the snapshot are not read.
        #expect(again.recovery.scannedBytes < UInt64(end + FrameHeader.size))
        let error = #expect(throws: LogError.self) { try again.recoverProducers() }
        #expect("\(String(describing: error))".contains("marker"))
    }

    @Test(
        "keep the segment of their beginning, so that a new replica can end them",
        arguments: [false, true])
    func retention(bySize: Bool) throws {
        log.put("old")
        try log.roll(now: ReplicaHarness.now)
        try spread()
        log.settings.retentionSize = 1
        if bySize {
            log.applyRetention(now: ReplicaHarness.now)
        } else {
            try log.deleteRecords(before: Offset(7))
        }
        #expect(log.logStartOffset == Offset(7) && log.lastStableOffset == Offset(7))
        #expect(log.startOffset == Offset(1))
        let follower = try log.follower()
        #expect(follower.openTransactions == [aborted, committed])
        for log in [log, follower] {
            log.beginTerm(Term(2))
            log.end(aborted, .abort)
            log.end(committed, .commit)
        }
        #expect(log.startOffset == Offset(1))
        log.commitAll()
        follower.commitAll()
        #expect(log.startOffset == Offset(7) && log.lastStableOffset == Offset(9))
        #expect(try follower.visible() == ["c0", "c1", "c2"])
    }

    @Test("that were aborted are forgotten only once the log start is durable")
    func forgetting() throws {
        log.put("a", in: aborted)
        log.end(aborted, .abort)
        try log.roll(now: ReplicaHarness.now)
        log.commitAll()
        try log.sync()
        try log.deleteRecords(before: Offset(2))
        log.ageProducers(at: 0)
        #expect(log.transactions.aborted.count == 1)
        try log.sync()
        log.ageProducers(at: 1)
        #expect(log.transactions.isEmpty)
        let next = Log.batch(["b"], of: aborted.producer, sequence: 1)
        #expect(log.producers.window(of: aborted.producer.id) != nil)
        #expect(!log.knowsSequence(for: BatchHeader(reading: next.bytes)), "it may be reused")
    }

    @Test(
        "stay unstable behind a damaged marker until it is rewritten",
        arguments: [TransactionOutcome.commit, .abort])
    func damagedMarker(outcome: TransactionOutcome) throws {
        let next = TransactionIdentity(7, ticket: 2)
        log.put("a", in: aborted)
        log.end(aborted, outcome)
        let (index, end) = (log.lastIndex, Int(log.active.size))
        log.put("b", in: next)
        log.end(next, .commit)
        try log.sync()
        try log.markIdle()
        let marker = try log.allEntries()[Int(index.rawValue) - 1]
        harness.disk.crashKeepingCache()
        try harness.disk.remove(LogHarness.directory + "/checkpoint")
        harness.disk.flipBit(LogHarness.store(0), at: end - 2)
        let again = try harness.reopened().log
        again.commitAll()
        #expect(again.damagedEntries.map(\.first) == [index] && again.lastStableOffset == .zero)
        try again.rewrite(marker, at: index)
        again.commitAll()
        #expect(again.lastStableOffset == Offset(4))
        #expect(try again.visible() == (outcome == .commit ? ["a", "b"] : ["b"]))
    }
}
