// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("The bytes of transactions in a log")
struct TransactionBytesTests {
    private let transaction = TransactionIdentity(7, epoch: 2, ticket: 0x1122_3344_5566_7788)
    private static let identity = "0002 7037 0000000000000007 0002 1122334455667788"

    @Test("in a begin entry are the same as ever, and others are refused")
    func begin() throws {
        let golden = GoldenPayload(Self.identity)
        #expect(
            golden.mismatches(of: transaction.payload) { TransactionIdentity(payload: $0)?.payload }
                == [])
        func entry(_ payload: [UInt8]) -> LogEntry {
            LogEntry(.begin, term: Term(1), baseOffset: .zero, payload: payload)
        }
        try entry(golden.bytes).check()
        let tooLong = [4, 1] + [UInt8](repeating: 0x61, count: 1025 + 18)
        for payload in golden.truncations + [golden.bytes + [0], tooLong] {
            #expect(throws: FrameHeader.Flaw.self) { try entry(payload).check() }
        }
        #expect(FrameHeader.Kind.begin.rawValue == 9)
    }

    private var snapshot: ProducerSnapshot {
        var table = TransactionTable()
        table.begin(TransactionIdentity(5), at: LogIndex(1), Offset(3))
        table.end(5, .init(index: LogIndex(2), offset: Offset(6), outcome: .abort))
        table.settle(through: LogIndex(2))
        table.begin(transaction, at: LogIndex(3), Offset(7))
        table.end(7, .init(index: LogIndex(5), offset: Offset(8), outcome: .commit))
        table.begin(TransactionIdentity(7, epoch: 3), at: LogIndex(6), Offset(9))
        return ProducerSnapshot(
            group: 1, segment: .zero, position: 1000, nextIndex: LogIndex(8),
            nextOffset: Offset(10),
            lastTerm: Term(4), table: ProducerTable(limits: LogSettings().producerLimits),
            transactions: table)
    }

    /// Decodes a file, given without its checksum, and encodes it again.
    private func recode(_ bytes: [UInt8]) -> [UInt8]? {
        var file = bytes
        file.appendBigEndian(CRC32C.checksum(bytes))
        return ProducerSnapshot(file, group: 1, limits: LogSettings().producerLimits).map {
            $0.encoded.dropLast(4)
        }
    }

    @Test("in the file of producers are the same as ever, and others are refused")
    func producers() {
        let golden = GoldenPayload(
            """
            43575053 00000003 0000000000000001 0000000000000000 00000000000003e8
            0000000000000008 000000000000000a 00000000 0000000000000004
            0000000000000006 00000002
            \(Self.identity) 0000000000000003 0000000000000007 0000000000000005 0000000000000008 01
            0002 7037 0000000000000007 0003 0000000000000001 0000000000000006 0000000000000009 0000000000000000
            00000001 0000000000000005 0000000000000003 0000000000000006
            """)
        #expect(golden.mismatches(of: snapshot.encoded.dropLast(4), recode: recode) == [])
        #expect(recode(golden.bytes + [0]) == nil)
        var (early, short, plain) = (snapshot, snapshot, snapshot)
        (early.nextIndex, short.nextOffset, plain.transactions) = (
            LogIndex(6), Offset(7), TransactionTable()
        )
        #expect(
            recode(early.encoded.dropLast(4)) == nil && recode(short.encoded.dropLast(4)) == nil)
        #expect(
            plain.encoded[7] == 2, "earlier releases read the file of a log without transactions")
    }
}
