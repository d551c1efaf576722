// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import Testing

@Suite("Appends of transactions")
struct TransactionAppendTests {
    private typealias Part = (batch: BatchBuffer, role: TransactionRole?)

    private let producer = ProducerIdentity(id: 7, epoch: 0)
    private let time = Timestamp(milliseconds: 5)

    private func records(_ sequence: Int32, ticket: UInt64 = 1) -> Part {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: time)
        let batch = builder.finish()
        BatchHeader.number(
            batch.mutableBytes, producerID: producer.id, epoch: 0, baseSequence: sequence)
        BatchHeader.seal(
            batch.mutableBytes, attributes: BatchAttributes(rawValue: 0x10), maxTimestamp: time)
        return (
            batch,
            .member(
                TransactionalID("p") ?? .unknown,
                grant: TransactionGrant(ticket: TransactionTicket(ticket)))
        )
    }

    private func marker(ticket: UInt64 = 1) -> Part {
        (TransactionOutcome.commit.marker(of: producer, at: time), .end(TransactionTicket(ticket)))
    }

    private func append(_ parts: Part..., at number: Int, of harness: NodeHarness) throws {
        let (node, replica) = (
            try #require(harness.nodes[number]), try #require(harness.replica(number))
        )
        _ = try node.append(parts.map(\.batch), as: parts.map(\.role), bytes: 100, to: replica)
        harness.turn(number)
    }

    @Test("are answered only after their sync, like their duplicates, whatever the policy")
    func relaxed() throws {
        let harness = NodeHarness(1)
        harness.syncing = .never
        try harness.startAll()
        let leader = try #require(harness.elect())
        harness.append("plain", at: leader)
        harness.settle(syncing: [])
        #expect(harness.outcomes[leader] == [true])
        for part in [{ records(0) }, { marker() }] {
            let answered = harness.outcomes[leader].count
            for _ in 0..<2 {
                try append(part(), at: leader, of: harness)
                harness.settle(syncing: [])
            }
            #expect(harness.outcomes[leader].count == answered)
            harness.settle()
            #expect(harness.outcomes[leader].dropFirst(answered) == [true, true])
        }
        harness.crash(leader)
        try harness.startAll()
        let next = try #require(harness.elect())
        #expect(harness.replica(next)?.log.lastStableOffset == Offset(3))
    }

    @Test(
        "replicate their begin entries and no-ops, and are answered when their last entry is committed",
        arguments: [0, 8 << 20])
    func replication(cacheBytesMax: Int) throws {
        let harness = NodeHarness(3)
        harness.cacheBytesMax = cacheBytesMax
        try harness.startAll()
        let leader = try #require(harness.elect())
        let first = try #require(harness.replica(leader)).log.lastIndex
        try append(records(0), records(0), marker(ticket: 9), marker(), at: leader, of: harness)
        harness.settle()
        #expect(harness.outcomes[leader] == [true, true, true, true])
        try append(records(1, ticket: 2), records(5, ticket: 2), at: leader, of: harness)
        harness.run(ticks: 3)
        #expect(harness.outcomes[leader].count == 5)
        for number in 0..<3 {
            let log = try #require(harness.replica(number)).log
            #expect(log.lastIndex == first.advanced(by: 7) && log.highWatermark == Offset(3))
            #expect(
                log.lastStableOffset == Offset(2)
                    && log.openTransactions.map(\.ticket.rawValue) == [2])
        }
    }

    @Test("are not answered as duplicates by a deposed leader, whose transaction may have ended")
    func deposedDuplicate() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        try append(records(0), at: leader, of: harness)
        harness.settle()
        harness.cut = [harness.ids[leader].node]
        try append(records(0), at: leader, of: harness)
        harness.run(ticks: 60)
        #expect(harness.outcomes[leader] == [true, false])
    }

    @Test("are not answered as done by a deposed leader, even if they write no marker")
    func deposed() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        harness.cut = [harness.ids[leader].node]
        try append(marker(), at: leader, of: harness)
        harness.run(ticks: 60)
        harness.cut = []
        harness.run(ticks: 20)
        #expect(harness.outcomes[leader] == [false])
    }
}
