// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("Transactions in a compacted log")
struct TransactionCompactionTests {
    private let first = TransactionIdentity(7)
    private let second = TransactionIdentity(8)
    private let harness: CompactionHarness
    private var log: Log { harness.log }

    init() throws { harness = try CompactionHarness() }

    private func clean() throws {
        log.commitAll()
        try harness.clean()
        log.ageProducers(at: 0)
    }

    private func headers() throws -> [BatchHeader] {
        try CompactionHarness.batches(of: log.snapshot).map(\.header)
    }

    /// Checks the records here, at a new replica, and after a restart without the file of producers.
    private func expectVisible(_ texts: [String]) throws {
        #expect(try log.visible() == texts)
        let follower = try log.follower()
        #expect(try follower.visible() == texts)
        #expect(follower.lastStableOffset == log.lastStableOffset)
        try harness.disk.remove(LogHarness.directory + "/producers")
        try harness.reopen()
        log.beginTerm(Term(1))
        #expect(try log.visible() == texts)
        #expect(follower.openTransactions == log.openTransactions)
    }

    @Test(
        "displace a value only once they are committed",
        arguments: [TransactionOutcome.commit, .abort])
    func displacing(outcome: TransactionOutcome) throws {
        log.put("k=old")
        try harness.seal()
        log.put("k=new", in: first)
        try clean()
        #expect(log.cleanOffset == Offset(1))
        try expectVisible(["k=old"])
        log.end(first, outcome)
        try clean()
        #expect(log.cleanOffset == Offset(3))
        #expect(try log.visible(.uncommitted) == [outcome == .commit ? "k=new" : "k=old"])
        #expect(
            try headers().allSatisfy { $0.attributes.isTransactional == $0.attributes.isControl })
        let kinds = try log.allEntries().map(\.kind)
        #expect(kinds.contains(.skip) && !kinds.contains(.begin))
        try expectVisible([outcome == .commit ? "k=new" : "k=old"])
    }

    @Test("keep their markers whole until the horizon, and the last one for ever")
    func markers() throws {
        log.put("a=1", in: first)
        log.end(first, .abort)
        log.put("b=1", in: second)
        log.end(second, .commit)
        try clean()
        #expect(try headers().filter(\.attributes.isControl).map(\.recordCount) == [1, 1])
        harness.expireTombstones()
        try clean()
        let markers = try headers().filter(\.attributes.isControl)
        #expect(markers.map(\.baseOffset) == [Offset(3)] && markers.map(\.recordCount) == [1])
        #expect(
            max(log.snapshot.markersEnd, log.cleanOffset) == Offset(4),
            "lag steps over markers below this")
        log.put("c=1", in: TransactionIdentity(7, ticket: 2))
        log.end(TransactionIdentity(7, ticket: 2), .commit)
        log.commitAll()
        try harness.seal()
        try expectVisible(["b=1", "c=1"])
    }

    @Test("keep their outcomes when a pass ends inside of them")
    func fullTable() throws {
        harness.limits.memory = 100
        for number in 0..<4 {
            log.put("a\(number)=1", "b\(number)=1", "c\(number)=1", in: first)
            log.put("a0=aborted", "z\(number)=aborted", in: second)
        }
        log.end(first, .commit)
        log.end(second, .abort)
        log.commitAll()
        let texts = try log.visible()
        #expect(texts.count == 12)
        var count = 0
        try harness.seal()
        while let pass = harness.begin() {
            try harness.run(pass)
            log.ageProducers(at: 0)
            #expect(try log.visible() == texts)
            #expect(try log.follower().visible() == texts)
            count += 1
        }
        #expect(count > 2 && !log.transactions.aborted.isEmpty)
        log.noteCleaning(horizon: log.cleanOffset, highest: .zero)
        log.ageProducers(at: 0)
        #expect(log.transactions.aborted.isEmpty)
        try expectVisible(texts)
    }

    @Test(
        "stay aborted if their store is an older copy, and the file cleaned is lost",
        arguments: [false, true])
    func olderStore(isRecorded: Bool) throws {
        log.put("a=aborted", in: first)
        log.end(first, .abort)
        log.put("b=1")
        log.commitAll()
        try harness.seal()
        let image = harness.disk.copy(seed: 1)
        try clean()
        let earlier = log.purgeExtent
        harness.expireTombstones()
        let recorded = isRecorded ? log.purgeExtent : earlier
        log.ageProducers(at: 1, recordedHorizon: recorded.horizon)
        log.put("c=1")
        log.commitAll()
        try log.close()
        harness.disk.restore(LogHarness.store(0), from: image)
        harness.disk.erase(LogHarness.directory + "/cleaned")
        try harness.reopen()
        try log.resumeCleaning(from: recorded)
        #expect(try log.visible() == ["b=1", "c=1"])
    }

    @Test("stay aborted in a cleaned store of an earlier copy of the log")
    func foreignStore() throws {
        log.put("a=1")
        log.commitAll()
        try harness.seal()
        try clean()
        log.put("b=aborted", in: first)
        log.end(first, .abort)
        log.commitAll()
        // As in a rebuilt replica, which has received none of the aborted records.
        log.transactions.forget(before: log.nextOffset)
        try log.close()
        harness.disk.erase(LogHarness.directory + "/cleaned")
        try harness.reopen()
        try log.resumeCleaning(from: .none)
        #expect(try log.visible() == ["a=1"])
    }
}
