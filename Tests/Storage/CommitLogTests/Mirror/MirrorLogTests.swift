// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("The log of a mirror")
struct MirrorLogTests {
    private let harness: ReplicaHarness
    private let idempotent = ProducerIdentity(id: 7, epoch: 0)
    private let open = TransactionIdentity(8)
    private let now = ReplicaHarness.now
    private var log: Log { harness.log }

    init() throws { harness = try .leading { $0.isMirror = true } }

    private var numbered: BatchBuffer { Log.batch(["a"], of: idempotent, isTransactional: false) }

    private func mark(_ phase: MirrorMark.Phase) -> LogEntry {
        var mark = MirrorMark(caughtUp: now)
        (mark.phase, mark.forgetsProducers) = (phase, phase == .sealed)
        return log.entry(for: mark)
    }

    private func commit(_ entry: LogEntry) throws {
        try entry.check()
        try log.append(replicated: [entry], now: now)
        try log.sync()
        log.commitAll()
        log.checkInvariants()
    }

    /// Copies a batch of an idempotent producer, and one that opens a transaction.
    private func copyProducers() throws {
        try commit(mark(.copying))
        for batch in [numbered, Log.batch(["b"], of: open.producer)] {
            try commit(log.entry(copying: batch, at: log.nextOffset))
        }
    }

    @Test("has marks whose bytes are the same as ever") func golden() throws {
        var mark = MirrorMark(caughtUp: Timestamp(milliseconds: 900))
        (mark.phase, mark.forgetsProducers) = (.sealing, true)
        mark.begin(epoch: 3, at: .zero)
        mark.begin(epoch: 4, at: Offset(40))
        (mark.padEnd, mark.missed) = (Offset(50), Offset(41)..<Offset(50))
        let bytes = mark.payload(term: Term(5), index: LogIndex(11))
        let golden = try GoldenFiles("../Golden/Files/states").text("mirror", orRewrite: bytes)
        let mismatches = GoldenPayload(golden).mismatches(of: bytes) {
            MirrorMark(payload: $0)?.payload(term: Term(5), index: LogIndex(11))
        }
        #expect(mismatches == [])
        #expect(MirrorMark(payload: bytes) == mark && MirrorMark(payload: bytes + [0]) == nil)
        #expect([40, 41].map { mark.lastEpoch(before: Offset($0 as Int64)) } == [3, 4])
    }

    @Test("fills 2^33 offsets with gaps that readers and followers pass") func gaps() throws {
        let start = Offset(Int64(1) << 33)
        for _ in 0..<5 { try commit(log.gap(before: start)) }
        #expect(log.nextOffset == start)
        try commit(log.entry(copying: Log.batch(["a"], of: nil), at: start))
        for log in [log, try log.follower(), try harness.reopened().log] {
            log.commitAll()
            #expect(try log.visible() == ["a"])
            #expect(try log.visible(from: start.rawValue - 1) == ["a"])
            #expect(log.producers.isEmpty)
        }
    }

    @Test("refuses other writers, even before its first mark") func readOnly() throws {
        let refusal = Log.AppendOutcome.refused(.earlierTransactionOpen)
        #expect(log.put(Log.batch(["x"], of: nil)) == refusal)
        try copyProducers()
        try commit(mark(.sealing))
        #expect(log.put(numbered) == refusal)
        #expect(log.put("x", in: TransactionIdentity(9)) == refusal)
        #expect(log.nextOffset == Offset(2))
    }

    @Test("leaves an open transaction to the source's marker") func transaction() throws {
        try copyProducers()
        #expect(log.openTransactions.isEmpty)
        log.end(open, .abort)
        #expect(log.nextOffset == Offset(2) && log.lastStableOffset == Offset(1))
        let marker = TransactionOutcome.commit.marker(of: open.producer, at: now)
        try commit(log.entry(copying: marker, at: log.nextOffset))
        #expect(try log.visible() == ["a", "b"])
    }

    @Test(
        "takes a new producer with a mirrored id and sequence once it is sealed",
        arguments: ["leader", "reopened", "follower"])
    func forgetting(replica: String) throws {
        try copyProducers()
        for marker in log.abortMarkers(at: now) { try commit(marker) }
        try commit(mark(.sealed))
        let log =
            switch replica {
            case "reopened": try harness.reopened { $0.isMirror = true }.log
            case "follower": try self.log.follower()
            default: self.log
            }
        log.beginTerm(Term(2))
        #expect(log.put(numbered) == .appended(Offset(3)))
        log.commitAll()
        #expect(try log.visible() == ["a", "a"])
    }

    @Test("keeps its producers if the seal is truncated, or not written", arguments: [false, true])
    func undoneSeal(isWritten: Bool) throws {
        try copyProducers()
        if isWritten {
            try log.append(replicated: [mark(.sealed)], now: now)
            #expect(log.producers.isEmpty && log.openTransactionCount == 0 && !log.isMirroring)
            try log.truncate(after: log.commitIndex)
        } else {
            harness.disk.faults.write = .always
            #expect(throws: LogError.self) { try log.append(replicated: [mark(.sealed)], now: now) }
        }
        log.checkInvariants()
        #expect(log.producers.window(of: idempotent.id) != nil)
        #expect(log.isMirroring && log.firstOpenOffset == Offset(1))
    }

    @Test("passes only its last committed mark on with a snapshot") func snapshot() throws {
        #expect(log.snapshotStates.isEmpty)
        try copyProducers()
        try log.append(replicated: [mark(.sealing)], now: now)
        #expect(!log.isMirrorSettled)
        let (states, end) = (log.snapshotStates, log.nextOffset)
        #expect(Log.areValid(states: states, at: LogPosition(index: log.nextIndex, offset: end)))
        let follower = try ReplicaHarness()
        try follower.log.reset(
            after: log.commitIndex, term: Term(1), offset: end, configuration: [1], states: states,
            now: now)
        for log in [follower.log, try follower.reopened().log] {
            #expect(log.mirrorMark == MirrorMark(caughtUp: now) && log.isMirroring)
        }
    }

    @Test(
        "forgets its producers in the only copy although the seal is damaged",
        arguments: [0, FrameHeader.size + 30], [true, false])
    func damagedSeal(byte: Int, isLast: Bool) throws {
        try copyProducers()
        let position = Int(log.active.size) + byte
        try commit(mark(.sealed))
        if !isLast { log.put("c") }
        try log.close()
        harness.disk.flipBit(LogHarness.store(0), at: position)
        harness.disk.erase(LogHarness.directory + "/" + ProducerSnapshot.name)
        let log = try harness.reopened { $0.isMended = false }.log
        #expect(log.openTransactionCount == 0)
        log.beginTerm(Term(2))
        #expect(log.put(numbered)?.isAppended == true)
    }
}
