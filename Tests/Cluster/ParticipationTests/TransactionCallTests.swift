// SPDX-License-Identifier: Apache-2.0

import Bytes
import Participation
import Records
import TestSupport
import Testing

@Suite("The bytes of a transaction's steps")
struct TransactionCallTests {
    private static let transaction = TransactionIdentity(ticket: 9)
    private static let producer = "0001 70 0000000000000007 0002"
    private static let partition = "01 00000000000000000000000000000005 00000003"

    private static let calls: [(TransactionCall, String)] = [
        (
            .admit(transaction.claim(adds: true), question: 4),
            "01 \(producer) \(partition) 01 0000000000000004"
        ),
        (
            .admit(transaction.claim(adds: false), question: 4),
            "01 \(producer) \(partition) 00 0000000000000004"
        ),
        (
            .end(transaction, .commit, .group([0x67])),
            "02 \(producer) 0000000000000009 01 02 0001 67"
        ),
        (
            .inquire(transaction, .partition(topic: 5, 3)),
            "03 \(producer) 0000000000000009 \(partition)"
        ),
        (.abort(transaction.id, transaction.ticket), "04 0001 70 0000000000000009"),
        (.abort(transaction.id, nil), "04 0001 70 0000000000000000"),
    ]
    private static let replies: [(TransactionReply, String)] = [
        (.done, "01"), (.closed, "02"), (.granted(transaction.ticket), "03 0000000000000009"),
        (.producer(transaction.producer), "04 0000000000000007 0002"), (.refused(.fenced), "05 05"),
    ]

    @Test("in calls are the same as ever, and others are refused")
    func callBytes() {
        func encode(_ call: TransactionCall) -> [UInt8] {
            var bytes: [UInt8] = []
            call.append(to: &bytes)
            return bytes
        }
        func decode(_ bytes: [UInt8]) -> TransactionCall? {
            var reader = ByteReader(bytes)
            return try? TransactionCall(&reader)
        }
        for (call, hex) in Self.calls {
            #expect(
                GoldenPayload(hex).mismatches(of: encode(call)) { decode($0).map(encode) } == [])
        }
        let end = "02 \(Self.producer) 0000000000000009"
        for hex in ["05", end + "02 02 0001 67", end + "01 02 0000", end + "01 03 0001 67"] {
            #expect(decode(GoldenPayload(hex).bytes) == nil)
        }
    }

    @Test("in replies are the same as ever, and an unknown error is retriable")
    func replyBytes() {
        func encode(_ reply: TransactionReply) -> [UInt8] {
            var bytes: [UInt8] = []
            reply.append(to: &bytes)
            return bytes
        }
        func decode(_ bytes: [UInt8]) -> TransactionReply? {
            var reader = ByteReader(bytes)
            return try? TransactionReply(&reader)
        }
        for (reply, hex) in Self.replies {
            #expect(
                GoldenPayload(hex).mismatches(of: encode(reply)) { decode($0).map(encode) } == [])
        }
        let errors: [TransactionError] = [
            .unavailable, .notCoordinator, .loading, .concurrent, .fenced, .unknownProducer,
            .invalidState,
            .invalidTimeout, .tooManyIDs, .tooManyParticipants, .staleConnection, .unavailable,
        ]
        #expect((1...12).map { decode([5, $0])?.error } == errors)
        #expect(decode([6]) == nil)
    }
}
