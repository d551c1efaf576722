// SPDX-License-Identifier: Apache-2.0

import Bytes
import Records
import TestSupport
import Testing

@Suite("Transactions in batches")
struct TransactionMarkerTests {
    private let producer = ProducerIdentity(id: 7, epoch: 2)
    private let time = Timestamp(milliseconds: 1000)

    @Test(
        "end with Kafka's control batch",
        arguments: [(TransactionOutcome.abort, "50934e68"), (.commit, "a4ad9820")])
    func marker(outcome: TransactionOutcome, checksum: String) {
        let golden = GoldenPayload(
            """
            0000000000000000 00000042 ffffffff 02 \(checksum) 0030 00000000 00000000000003e8 00000000000003e8
            0000000000000007 0002 ffffffff 00000001 20 00 00 00 08 0000 000\(outcome.rawValue) 0c 0000 00000000 00
            """)
        let marker = outcome.marker(of: producer, at: time)
        #expect(withExtendedLifetime(marker) { Array(marker.bytes) } == golden.bytes)
        #expect(golden.bytes.withUnsafeBytes { TransactionOutcome(marker: $0) } == outcome)
        for bytes in golden.truncations.dropFirst(BatchHeader.size) {
            #expect(bytes.withUnsafeBytes { TransactionOutcome(marker: $0) } == nil)
        }
        for (index, value) in [(22, 0x10), (65, 6), (69, 2)] as [(Int, UInt8)] {
            var bytes = golden.bytes
            bytes[index] = value
            #expect(bytes.withUnsafeBytes { TransactionOutcome(marker: $0) } == nil)
        }
        for bytes in golden.corruptions where bytes.count >= BatchHeader.size {
            _ = bytes.withUnsafeBytes { TransactionOutcome(marker: $0) }
        }
    }

    @Test("are accepted only from a request that names them, with a producer, and never as markers")
    func headers() {
        func refusal(_ attributes: UInt16, producerID: Int64 = 7, isTransactional: Bool)
            -> BatchError?
        {
            var builder = BatchBuilder()
            builder.append(key: nil, value: [1], timestamp: time)
            let batch = builder.finish()
            defer { extendLifetime(batch) }
            BatchHeader.number(
                batch.mutableBytes, producerID: producerID, epoch: 0, baseSequence: 0)
            BatchHeader.seal(
                batch.mutableBytes, attributes: BatchAttributes(rawValue: attributes),
                maxTimestamp: time)
            do throws(BatchError) {
                _ = try RecordBatch.checkHeader(
                    batch.bytes, sizeMax: 1000, isTransactional: isTransactional)
                return nil
            } catch { return error }
        }
        #expect(refusal(0x10, isTransactional: true) == nil)
        #expect(refusal(0x10, isTransactional: false) == .forbiddenAttributes(0x10))
        #expect(refusal(0, isTransactional: true) == .forbiddenAttributes(0))
        #expect(refusal(0x30, isTransactional: true) == .forbiddenAttributes(0x30))
        #expect(refusal(0x10, producerID: -1, isTransactional: true) == .incompleteProducerState)
    }

    @Test("have ids of 1 to 1,024 bytes, which are compared as bytes")
    func ids() {
        #expect(
            TransactionalID("") == nil && TransactionalID(String(repeating: "é", count: 513)) == nil
        )
        #expect(TransactionalID(String(repeating: "é", count: 512)) != nil)
        #expect(TransactionalID("\u{e9}") != TransactionalID("e\u{301}"))
    }
}
