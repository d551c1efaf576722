// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Lineage")
struct TermHistoryTests {
    private let now = ReplicaHarness.now

    @Test("is read back from its bytes, and from no others")
    func bytes() throws {
        var termHistory = TermHistory()
        for term in 1...5 as ClosedRange<UInt64> {
            termHistory.note(
                term: Term(term * 3), index: LogIndex(term * 10), offset: Offset(Int64(term) * 8))
        }
        termHistory.noteConfiguration([1, 2, 3], at: LogIndex(4))
        termHistory.noteConfiguration([], at: LogIndex(40))
        let bytes = termHistory.encoded
        #expect(TermHistory(bytes[...]) == termHistory)
        for count in 0..<bytes.count { #expect(TermHistory(bytes[..<count]) == nil) }
        #expect(TermHistory((bytes + [0])[...]) == nil)
        var generator = SplitMix64(seed: 1)
        for _ in 0..<2000 {
            // Decoding must not trap on any input.
            var other = bytes
            for _ in 0..<3 {
                other[Int.random(in: 0..<24, using: &generator)] =
                    UInt8.random(in: 0...255, using: &generator)
            }
            _ = TermHistory(other[...])
        }
    }

    @Test("knows the term of each entry, and keeps the last terms")
    func terms() {
        var termHistory = TermHistory()
        let count = UInt64(TermHistory.termsMax + 100)
        for term in 1...count {
            termHistory.note(term: Term(term), index: LogIndex(term * 2), offset: .zero)
            termHistory.note(term: Term(term), index: LogIndex(term * 2 + 1), offset: .zero)
        }
        #expect(termHistory.terms.count == TermHistory.termsMax)
        #expect(termHistory.lastTerm == Term(count))
        #expect(termHistory.term(at: LogIndex(count * 2)) == Term(count))
        #expect(termHistory.term(at: LogIndex(count * 2 - 1)) == Term(count - 1))
        #expect(termHistory.term(at: LogIndex(5)) == nil, "forgotten")
        #expect(TermHistory(termHistory.encoded[...]) == termHistory)
        termHistory.checkInvariants(nextIndex: LogIndex(count * 2 + 2), nextOffset: .zero)
    }

    @Test("gives the term before a segment whose head a crash has torn", arguments: [0, 10, 70])
    func tornHead(bytesLeft: Int) throws {
        let harness = try ReplicaHarness()
        try harness.lead(3, 0..<5)
        try harness.log.sync()
        let last = harness.log.lastIndex
        try harness.log.roll(now: now)
        try harness.log.active.store.truncate(to: UInt64(StoreHeader.size + bytesLeft))
        harness.disk.crashKeepingCache()

        let second = try harness.reopened()
        try second.lead(4, 5..<10)
        try second.log.sync()
        second.log.commit(upTo: second.log.lastIndex)
        try second.log.deleteRecords(before: Offset(6))
        try second.log.sync()
        try #require(second.log.takeRemoval()).run().get()
        harness.disk.crash()
        let reader = try harness.reopened(seed: 3).log.entryReader()
        #expect(reader.firstIndex == last.next)
        #expect(try reader.term(at: last) == Term(3))
    }

    @Test("survives retention, without its file")
    func retention() throws {
        let harness = try ReplicaHarness { $0.segmentSizeMax = 600 }
        harness.log.beginTerm(Term(1))
        _ = try harness.log.appendControl(.configuration, payload: [1], now: now)
        try harness.lead(2, 0..<10)
        _ = try harness.log.appendControl(.configuration, payload: [2], now: now)
        try harness.lead(4, 10..<40)
        try harness.log.sync()
        harness.log.commit(upTo: harness.log.lastIndex)
        try harness.log.deleteRecords(before: Offset(30))
        try harness.log.sync()
        let removal = try #require(harness.log.takeRemoval())
        try removal.run().get()
        let first = harness.log.firstIndex
        #expect(first > LogIndex(20))
        #expect(harness.log.startTerm == Term(4))
        let termHistory = harness.log.termHistory
        #expect(termHistory.terms.map(\.term) == [Term(1), Term(2), Term(4)])
        #expect(termHistory.configurations.map(\.payload) == [[1], [2]])
        for losesFile in [false, true] {
            let copy = ReplicaHarness(harness)
            if losesFile {
                try copy.disk.remove(LogHarness.directory + "/" + TermHistoryRecovery.name)
            }
            let again = try copy.reopened { $0.segmentSizeMax = 600 }
            #expect(again.log.termHistory == termHistory)
            #expect(again.log.firstIndex == first)
            #expect(again.log.startTerm == Term(4))
            #expect(again.log.commitIndex >= first.previous)
            #expect(again.log.highWatermark >= Offset(30))
        }
    }

    @Test("that is damaged, or another's, is looked past")
    func damagedFile() throws {
        let harness = try ReplicaHarness { $0.segmentSizeMax = 600 }
        try harness.lead(2, 0..<30)
        try harness.lead(3, 30..<40)
        let termHistory = harness.log.termHistory
        try harness.log.close()
        let path = LogHarness.directory + "/" + TermHistoryRecovery.name
        let size = try #require(harness.disk.contents(path)).count
        for index in 0..<size {
            let copy = harness.disk.copy(seed: 1)
            copy.flipBit(path, at: index)
            let again = try ReplicaHarness(disk: copy, seed: 9) { $0.segmentSizeMax = 600 }
            #expect(again.log.termHistory == termHistory)
        }
    }

    @Test("of a log from before there were heads is found by its terms")
    func oldLog() throws {
        let disk = SimulatedFileSystem()
        var next = 0
        // Each start of a log that is not a replica's begins a new term.
        for life in 0..<6 {
            let old = try LogHarness(disk: disk, seed: UInt64(life)) { $0.segmentSizeMax = 700 }
            try old.append(next..<(next + 5 + life))
            next += 5 + life
            try old.log.close()
        }
        let again = try ReplicaHarness(disk: disk, seed: 77) { $0.segmentSizeMax = 700 }
        let starts = again.log.termHistory.terms
        #expect(starts.count == 6)
        for entry in zip(1..., try again.entries()) {
            let index = LogIndex(UInt64(entry.0))
            #expect(again.log.term(at: index) == entry.1.term)
        }
        #expect(again.log.highWatermark == .zero)
        try again.lead(50, next..<(next + 20))
        try again.log.sync()
        let termHistory = again.log.termHistory
        let entries = try again.entries()
        disk.crashKeepingCache()
        let last = try again.reopened { $0.segmentSizeMax = 700 }
        #expect(last.log.termHistory == termHistory)
        try last.log.truncate(after: LogIndex(12))
        #expect(last.log.termHistory.terms == starts.filter { $0.index <= LogIndex(12) })
        #expect(try last.entries() == Array(entries.prefix(12)))
    }
}
