// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Transactions in a log that has lost entries")
struct LostMarkersTests {
    private let first = TransactionIdentity(7)
    private let second = TransactionIdentity(7, ticket: 2)
    private let other = TransactionIdentity(8)
    private let harness: CompactionHarness
    private var log: Log { harness.log }

    init() throws { harness = try CompactionHarness { $0.segmentSizeMax = 1 << 20 } }

    /// Returns the bytes of the store that a step writes.
    private func written(by step: () -> Void) -> Range<Int> {
        let start = Int(log.active.size)
        step()
        return start..<Int(log.active.size)
    }

    /// Stops the log, zeroes bytes of its store, and removes the file that knows the outcomes.
    private func zero(_ ranges: Range<Int>...) throws {
        log.commitAll()
        try log.close()
        harness.disk.mutate(LogHarness.store(0)) { bytes in
            for range in ranges { bytes.replaceSubrange(range, with: range.map { _ in 0 }) }
        }
        try harness.disk.remove(LogHarness.directory + "/producers")
    }

    /// Repairs and opens the log; returns the offsets that the repair says are hidden.
    private func repair() throws -> [Range<Int64>] {
        let report = try LogRepair.repair(directory: LogHarness.directory, on: harness.disk)
        try harness.reopen()
        log.beginTerm(Term(2))
        return report.hidden.map(\.offsets)
    }

    /// Checks the records now, after restarts with and without derived files, and after compaction.
    private func expectVisible(_ texts: [String]) throws {
        log.put("end=1")
        log.commitAll()
        #expect(try log.visible() == texts + ["end=1"])
        for lost in [[], ["producers", "checkpoint"]] {
            try log.close()
            for name in lost { try harness.disk.remove(LogHarness.directory + "/" + name) }
            try harness.reopen()
            log.beginTerm(Term(2))
            #expect(try log.visible() == texts + ["end=1"])
        }
        try harness.clean()
        #expect(log.cleanOffset == log.highWatermark)
        #expect(try log.visible(.uncommitted) == texts + ["end=1"])
    }

    private func beginFrame(of range: Range<Int>, _ transaction: TransactionIdentity) -> Range<Int>
    {
        range.lowerBound..<(range.lowerBound + FrameHeader.size + transaction.payload.count)
    }

    @Test(
        "stay hidden if their marker and the next begin entry are lost, together or apart",
        arguments: [TransactionOutcome.abort, .commit], [false, true])
    func markerAndBegin(outcome: TransactionOutcome, areApart: Bool) throws {
        log.put("a=1", "b=1", in: first)
        let marker = written { log.end(first, outcome) }
        if areApart { log.put("plain=1") }
        let next = written { log.put("c=1", in: second) }
        log.end(second, .commit)
        try zero(marker, beginFrame(of: next, second))
        #expect(try repair() == [0..<2])
        try expectVisible((areApart ? ["plain=1"] : []) + ["c=1"])
    }

    @Test("stay hidden before the repair too", arguments: [0, FrameHeader.size])
    func unrepaired(intactCount: Int) throws {
        log.put("a=1", in: first)
        let marker = written { log.end(first, .abort) }
        let next = written { log.put("c=1", in: second) }
        log.end(second, .commit)
        try zero(marker.dropFirst(intactCount), beginFrame(of: next, second))
        try harness.reopen()
        let batches = try log.snapshot.read(from: .zero, bytesMax: 1, verifying: true).batches
        #expect(!batches.isEmpty && batches.filtered(for: .committed).isEmpty)
    }

    @Test("stay open while another replica can supply their marker")
    func mended() throws {
        log.put("a=1", in: first)
        let marker = written { log.end(first, .commit) }
        log.put("plain=1")
        try zero(marker)
        harness.settings.isMended = true
        try harness.reopen()
        try #require(log.hasDamagedEntries && !log.isReadOnly)
        #expect(log.lastStableOffset == .zero)
    }

    @Test("stay hidden if only their marker is lost, and are not part of the next transaction")
    func markerAlone() throws {
        log.put("a=1", in: first)
        let marker = written { log.end(first, .abort) }
        log.put("plain=1")
        try zero(marker)
        #expect(try repair() == [0..<1])
        let batch = Log.batch(["c=1"], of: second.producer, sequence: 1)
        guard case .refused(.notAdmitted)? = log.put(batch, as: .member(second.id, grant: nil))
        else { throw Unexpected() }
        log.put("c=1", in: second)
        log.end(second, .commit)
        try expectVisible(["plain=1", "c=1"])
    }

    @Test("stay hidden if their markers were in a tail that is cut off")
    func cutTail() throws {
        log.put("a=1", in: first)
        log.put("b=1", in: other)
        let tail = written {
            log.end(first, .commit)
            log.end(other, .abort)
        }
        try zero()
        harness.disk.truncate(LogHarness.store(0), to: tail.lowerBound)
        #expect(try repair() == [0..<1, 1..<2])
        #expect(log.openTransactions.isEmpty)
        try expectVisible([])
    }

    @Test("keep their outcome if the loss cannot have been a marker and a begin entry")
    func batchAlone() throws {
        log.put("a=1", in: first)
        log.put("b=1", in: other)
        let batch = written { log.put("lost=1", in: first) }
        log.put("c=1", in: first)
        log.end(first, .commit)
        log.end(other, .commit)
        try zero(batch)
        #expect(try repair() == [])
        try expectVisible(["a=1", "b=1", "c=1"])
    }

    @Test("cannot be committed without their begin entry, since the commit may be of another one")
    func beginAlone() throws {
        log.put("plain=1")
        let begun = written { log.put("a=1", in: second) }
        try zero(beginFrame(of: begun, second))
        #expect(try repair() == [1..<2])
        log.end(first, .commit)
        log.commitAll()
        #expect(try log.visible() == ["plain=1"])
        log.end(try #require(log.openTransactions.first), .abort)
        try expectVisible(["plain=1"])
    }

    @Test(
        "keep their outcome over a lost no-op or skip, which is too short for a gap frame",
        arguments: [FrameHeader.Kind.noOp, .skip])
    func shortFrame(kind: FrameHeader.Kind) throws {
        log.put("k=old")
        log.put("k=older")
        log.put("k=new")
        log.commitAll()
        if kind == .skip { try harness.clean() }
        log.put("a=1", in: first)
        _ = try log.appendControl(.noOp, payload: [], now: harness.now)
        log.end(first, .commit)
        var positions: [Int] = []
        try SegmentDump.dump(path: LogHarness.store(0), on: harness.disk) { item in
            if case .frame(let frame, let start, _) = item, frame.kind == kind {
                positions.append(Int(start))
            }
        }
        let start = try #require(positions.first)
        try zero(start..<(start + FrameHeader.size))
        #expect(try repair() == [])
        #expect(try LogVerifier.verify(directory: LogHarness.directory, on: harness.disk).isSound)
        log.put("end=1")
        log.commitAll()
        #expect(try log.visible().suffix(3) == ["k=new", "a=1", "end=1"])
    }

    private struct Unexpected: Error {}

    @Test("do not hide the loss of their end from readers of a log that is not repaired")
    func lostEnd() throws {
        log.put("plain=1")
        let begin = beginFrame(of: written { log.put("a=1", in: first) }, first)
        log.end(first, .commit)
        try zero()
        harness.disk.truncate(LogHarness.store(0), to: begin.upperBound)
        try harness.reopen(commits: false)
        log.showAll()
        #expect(log.isReadOnly && log.lastStableOffset == Offset(3))
        #expect(throws: LogError.self) { try log.visible(from: 1) }
    }
}
