// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("Transactions under random histories")
struct TransactionModelTests {
    @Test("equal a replay of the entries", arguments: 0..<8 as Range<UInt64>)
    func history(number: UInt64) throws {
        var model = try TransactionModel(seed: TestSeed.first &+ number)
        for step in 0..<150 {
            try model.step()
            try model.compare(readsRecords: step % 10 == 9)
        }
    }
}

/// A log, and its entries as plain values.
private struct TransactionModel {
    enum Entry {
        case noOp
        case begin(TransactionIdentity)
        case record(String, TransactionIdentity?)
        case marker(TransactionIdentity, TransactionOutcome)

        var hasOffset: Bool {
            switch self {
            case .noOp, .begin: false
            case .record, .marker: true
            }
        }
    }

    var harness: ReplicaHarness
    var random: SplitMix64
    var entries = [Entry.noOp]
    var committedCount = 0
    var term: UInt64 = 1
    var log: Log { harness.log }

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        harness = try ReplicaHarness(disk: SimulatedFileSystem(seed: seed)) {
            $0.checkpointInterval = 700
        }
        try harness.disk.syncDirectory("/")
        try harness.lead(1, 0..<0)
    }

    mutating func step() throws {
        let producer = Int64.random(in: 1...3, using: &random)
        let open = Self.open(after: entries[...]).map(\.transaction).first {
            $0.producer.id == producer
        }
        let (fresh, text) = (
            TransactionIdentity(producer, ticket: random.next()), "\(random.next() % 1000)"
        )
        switch Int.random(in: 0..<20, using: &random) {
        case 0..<6:
            log.put(text, in: open ?? fresh)
            entries += (open == nil ? [.begin(fresh)] : []) + [.record(text, open ?? fresh)]
        case 6..<10:
            let outcome: TransactionOutcome = Bool.random(using: &random) ? .commit : .abort
            log.end(open ?? fresh, outcome)
            entries.append(open.map { .marker($0, outcome) } ?? .noOp)
        case 10:
            log.end(fresh, .commit)
            log.put(text)
            entries += [.noOp, .record(text, nil)]
        case 11..<15:
            try log.sync()
            committedCount = Int.random(in: committedCount...entries.count, using: &random)
            log.commit(upTo: LogIndex(UInt64(committedCount)))
        case 15: if log.nextOffset > log.active.baseOffset { try log.roll(now: ReplicaHarness.now) }
        case 16, 17:
            try log.truncate(
                after: LogIndex(
                    UInt64.random(
                        in: UInt64(committedCount)...UInt64(entries.count), using: &random)))
            try lead()
        default: try restart()
        }
    }

    private mutating func restart() throws {
        if Bool.random(using: &random) {
            harness.disk.crash()
        } else {
            harness.disk.crashKeepingCache()
        }
        let path = LogHarness.directory + "/producers"
        if random.next() % 3 == 0, harness.disk.contents(path) != nil {
            try harness.disk.remove(path)
        }
        let hint = LogIndex(UInt64.random(in: 0...UInt64(committedCount), using: &random))
        harness = try harness.reopened(seed: random.next(), committedHint: hint) {
            $0.checkpointInterval = 700
        }
        log.commit(upTo: LogIndex(UInt64(committedCount)))
        try lead()
    }

    private mutating func lead() throws {
        term += 1
        entries = entries.prefix(Int(log.lastIndex.rawValue)) + [.noOp]
        try harness.lead(term, 0..<0)
    }

    /// The transactions without a marker, with their first offsets.
    private static func open(after entries: ArraySlice<Entry>) -> [(
        transaction: TransactionIdentity, offset: Int
    )] {
        var (open, offset) = ([(transaction: TransactionIdentity, offset: Int)](), 0)
        for entry in entries {
            if case .begin(let transaction) = entry { open.append((transaction, offset)) }
            if case .marker(let transaction, _) = entry {
                open.removeAll { $0.transaction == transaction }
            }
            if entry.hasOffset { offset += 1 }
        }
        return open
    }

    func compare(readsRecords: Bool) throws {
        let committed = entries[..<committedCount]
        let stable =
            Self.open(after: committed).first?.offset ?? committed.count(where: \.hasOffset)
        try #require(log.lastIndex == LogIndex(UInt64(entries.count)))
        try #require(log.openTransactions == Self.open(after: entries[...]).map(\.transaction))
        try #require(log.lastStableOffset == Offset(Int64(stable)))
        guard readsRecords else { return }
        var kept: Set<TransactionIdentity?> = [nil]
        for case .marker(let transaction, .commit) in committed { kept.insert(transaction) }
        let texts = committed.filter(\.hasOffset).prefix(stable).compactMap { entry -> String? in
            if case .record(let text, let transaction) = entry, kept.contains(transaction) {
                text
            } else {
                nil
            }
        }
        try #require(try log.visible() == texts)
    }
}
