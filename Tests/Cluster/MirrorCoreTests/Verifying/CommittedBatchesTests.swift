// SPDX-License-Identifier: Apache-2.0

import Faults
import KafkaProtocol
import Records
import Testing

@testable import MirrorCore

@Suite("The committed batches of a fetch")
struct CommittedBatchesTests {
    private func marker(_ outcome: TransactionOutcome, at offset: Int64, of id: Int64) -> [UInt8] {
        let batch = outcome.marker(of: ProducerIdentity(id: id, epoch: 0), at: .none)
        BatchHeader.stamp(batch.mutableBytes, baseOffset: Offset(offset), leaderEpoch: 0)
        return Array(batch.bytes)
    }

    private func read(_ bytes: [UInt8], from offset: Int64, aborted: [(Int64, Int64)] = []) throws
        -> CommittedBatches
    {
        var batches = CommittedBatches(at: Offset(offset), start: .zero, end: Offset(10))
        let transactions = aborted.map { producer, first in
            var transaction = FetchResponse.AbortedTransaction()
            transaction.producerId = producer
            transaction.firstOffset = first
            return transaction
        }
        try bytes.withUnsafeBytes { try batches.append($0, aborted: transactions) }
        return batches
    }

    @Test("markers and aborted batches are left out, and a producer's next transaction is not")
    func transactions() throws {
        let other = TestBatch(base: 2, attributes: 0x10, producer: 8).bytes
        let committed = TestBatch(base: 5, attributes: 0x10, producer: 7).bytes
        let log = [
            TestBatch(base: 0, attributes: 0x10, producer: 7).bytes, other,
            marker(.abort, at: 4, of: 7), committed, marker(.commit, at: 7, of: 7),
            TestBatch(base: 8, attributes: 0x10, producer: 7).bytes,
        ]
        let found = try read(Array(log.joined()), from: 0, aborted: [(7, 8), (7, 0)])
        #expect(found.bytes == other + committed && found.next == Offset(10))
    }

    @Test("a read may begin inside a batch, and ends at the last stable offset")
    func bounds() throws {
        let first = TestBatch(base: 8).bytes
        let found = try read(first + TestBatch(base: 10).bytes, from: 9)
        #expect(found.bytes == first && found.next == Offset(10))
    }

    @Test("a damaged batch is an error")
    func damage() {
        #expect(throws: Fault.self) { try read(TestBatch(base: 0).bytes.dropLast() + [9], from: 0) }
    }
}
