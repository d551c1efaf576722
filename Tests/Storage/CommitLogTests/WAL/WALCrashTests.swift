// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Logs with a write-ahead log, after a crash,")
struct WALCrashTests {
    /// A power cut keeps a random part of what is not synced, so each test runs with several seeds.
    private let seeds: ClosedRange<UInt64> = 1...12

    @Test("keep the entries before an interrupted truncation", arguments: [true, false])
    func interruptedTruncation(losesCache: Bool) throws {
        for seed in losesCache ? seeds : 1...1 {
            try atEachCall { call in
                let harness = try WALHarness.busy(seed: seed)
                for number in 2..<6 { try harness.appendToAll(number, size: 600) }
                let kept = try #require(try harness.entries()["a"]).prefix(5)
                harness.disk.crashAfter(calls: call)
                try? harness.log("a").truncate(after: LogIndex(5))
                let wasStopped = harness.disk.isStopped
                try harness.restart(losingCache: losesCache)
                #expect(try harness.entries()["a"]?.starts(with: kept) == true, "seed \(seed)")
                for number in 6..<9 { try harness.appendToAll(number) }
                try harness.expectKept()
                return wasStopped
            }
        }
    }

    @Test("do not get entries back whose truncation was only in the page cache")
    func cachedTruncation() throws {
        try atEachCall { call in
            let harness = try WALHarness.busy()
            for number in 2..<7 { try harness.appendToAll(number) }
            let term = try harness.log("a").term
            harness.disk.crashAfter(calls: call)
            try? harness.log("a").truncate(after: LogIndex(3))
            let wasStopped = harness.disk.isStopped
            harness.crash(losingCache: false)
            try harness.recover()
            // The other logs open the write-ahead log, so that a record would be possible.
            for name in ["b", "c", "d"] { try harness.open(name) }
            for number in 7..<10 { try harness.appendToAll(number) }
            try #require(harness.wal.hasRecords)
            // The kept entries are known to be durable, so the opening syncs nothing.
            let kept = DurableExtent(start: .zero, index: LogIndex(3), end: 3)
            try harness.open("a", vouched: kept, term: term)
            // With the size and term of a removed entry, so that the others would fit behind it.
            try harness.append(3, to: "a")
            harness.settle()
            try harness.expectKept()
            return wasStopped
        }
    }

    @Test("keep the acknowledged entries of a new segment")
    func newSegment() throws {
        for seed in seeds {
            let harness = try WALHarness.busy(seed: seed)
            let log = try harness.log("a")
            // The old segment is flushed, so only the new one needs a ticket.
            try log.roll(now: ReplicaHarness.now)
            try harness.append(2, to: "a")
            harness.pending = []
            harness.settle()
            let acknowledged = log.syncedIndex
            try harness.restart()
            #expect(try harness.log("a").lastIndex >= acknowledged, "seed \(seed)")
        }
    }

    @Test("keep their entries through a power cut at any call of a replay that copies a store")
    func interruptedCopy() throws {
        for seed in seeds.prefix(6) {
            try atEachCall { call in
                let harness = try WALHarness.busy(seed: seed)
                for number in 2..<4 { try harness.appendToAll(number, size: 600) }
                let before = try harness.entries()
                (harness.disk.faults.sync, harness.disk.faults.pathPart) = (
                    .onCall(1), harness.store("a")
                )
                #expect(throws: LogError.self) { try harness.log("a").sync() }
                harness.disk.faults = FaultPlan()
                harness.crash(losingCache: false)
                harness.disk.crashAfter(calls: call)
                try? harness.recover()
                let wasStopped = harness.disk.isStopped
                // No log is opened in between, since that may sync its directory.
                harness.crash(losingCache: true)
                try harness.recover()
                for name in WALHarness.names { try harness.open(name) }
                #expect(try harness.entries() == before, "seed \(seed), call \(call)")
                return wasStopped
            }
        }
    }

    @Test("keep the acknowledged entries if a batch in a recycled file is torn")
    func tornRecycledFile() throws {
        for seed in seeds {
            let harness = try WALHarness.busy(seed: seed) { $0.fileCountMax = 3 }
            // The files take 24 blocks.
            for number in 2..<(32 + Int(seed)) { try harness.appendToAll(number, size: 600) }
            let acknowledged = try harness.entries()
            for name in WALHarness.names { try harness.append(99, to: name, size: 1500) }
            let written = try harness.entries()
            harness.turn()
            guard case .batch? = harness.pending.first else { throw LogError.closed }
            harness.disk.crashAfter(calls: 2)
            harness.run()
            try harness.restart()
            for (name, found) in try harness.entries() {
                #expect(found == acknowledged[name] || found == written[name], "seed \(seed)")
            }
        }
    }

    /// Runs a scenario with a crash at each of its calls in turn; it returns whether the crash happened.
    private func atEachCall(_ scenario: (Int) throws -> Bool) throws {
        for call in 1...100 where try !scenario(call) { return }
        Issue.record("the scenario has more than 100 calls")
    }
}
