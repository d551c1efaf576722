// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import HostCore
import KafkaProtocol
import Records
import Testing

@testable import MirrorCore

@Suite("The copy of a source that keeps no tombstones or markers")
struct BriefRetentionTests {
    private let attempt: [CopierFixture.Input] = [
        .resume, .step(end: 10), .beginCheck, .endCheck(sourceStart: 0),
    ]

    /// A copier whose log ends at offset 10; producer 7 has aborted its records from there on.
    private func fetchable(stableEnd: Int64 = 100, hasOpenTransaction: Bool = false)
        -> CopierFixture
    {
        var aborted = FetchResponse.AbortedTransaction()
        aborted.producerId = 7
        aborted.firstOffset = 10
        let fixture = CopierFixture()
        fixture.retention = 0
        fixture.outcomes = TransactionOutcomes(before: Offset(stableEnd), aborted: [aborted])
        fixture.hasOpenTransaction = hasOpenTransaction
        fixture.apply(attempt)
        return fixture
    }

    private func transactional(at base: Int64, of producer: Int64) -> TestBatch {
        TestBatch(base: base, attributes: 0x10, producer: producer)
    }

    @Test("committed records leave their transaction, aborted ones are a gap, and open ones wait")
    func outcomes() {
        let fixture = fetchable(stableEnd: 14)
        let batches = [(10, 7), (12, 8), (14, 9)].map { transactional(at: $0, of: $1) }
        fixture.apply([.fetch(batches)])
        let queued = fixture.copier.queue.batches.map { $0.buffer.map { Array($0.bytes) } }
        #expect(queued == [nil, TestBatch(base: 12, producer: 8).bytes])
        #expect(fixture.state == "fetchable at 14")
    }

    @Test("the offsets of an open transaction are not skipped as an empty tail")
    func openTail() {
        let fixture = fetchable(stableEnd: 10)
        fixture.apply([.fetch([]), .wait(milliseconds: EmptyTail.waitTime)])
        #expect(fixture.copier.beginTailCheck(at: fixture.now) == nil)
    }

    @Test("the first gap is recorded before it is passed, and needs no operator")
    func gap() throws {
        let fixture = fetchable()
        fixture.apply([.fetch([TestBatch(base: 20)])])
        let stop = try #require(fixture.commitStop())
        #expect(stop.awaitsComparison && !stop.holds)
        #expect(fixture.copier.topic.mirror?.needsComparison == true)
        fixture.apply(attempt + [.wait(milliseconds: 3_600_000), .fetch([TestBatch(base: 20)])])
        #expect(fixture.state == "fetchable at 22")
    }

    @Test("a gap stops the copy while a transaction from a longer retention is open")
    func earlierTransaction() throws {
        let fixture = fetchable(hasOpenTransaction: true)
        fixture.apply([.fetch([TestBatch(base: 20)])])
        let stop = try #require(fixture.commitStop())
        #expect(stop.holds && !stop.isAcceptable)
    }

    @Test("a retention that becomes brief ends the fetch of undecided records")
    func lowered() {
        let fixture = CopierFixture(attempt + [.beginFetch])
        let former = fixture.copier.attempt
        fixture.retention = 1000
        fixture.apply([.resume])
        #expect(!former.isCurrent && fixture.copier.isolation == .committed)
    }
}
