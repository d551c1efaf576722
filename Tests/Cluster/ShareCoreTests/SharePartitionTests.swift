// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import GroupCore
import Records
import TestSupport
import Testing

@testable import ShareCore

@Suite("The records in flight of a share partition")
struct SharePartitionTests {
    @Test(
        "a list of offset ranges behaves like an array with one state per offset",
        arguments: 0..<20 as Range<UInt64>)
    func model(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var list = InFlightRecords()
        list.append(0..<200, InFlightRecords.DeliveryState())
        var model = [Int16?](repeating: 0, count: 220)
        for offset in 200..<220 { model[offset] = nil }
        for _ in 0..<100 {
            let first = Int.random(in: 0..<205, using: &random)
            let end = first + Int.random(in: 0..<12, using: &random)
            let count = ([nil, 0, 1, 1, 2] as [Int16?])[Int.random(in: 0..<5, using: &random)]
            let before = model
            for offset in first..<end where model[offset] != nil { model[offset] = count }
            let hasChanged = list.update(Int64(first)..<Int64(end)) { _ in
                count.map { .init(deliveries: $0) }
            }
            #expect(hasChanged == (model != before))
            let found = (0..<Int64(220)).map {
                list.overlapping($0..<($0 + 1)).first?.state.deliveries
            }
            #expect(found == model)
            #expect(list.recordCount == model.compactMap(\.self).count)
            let runCount = zip([nil] + model, model).count { $1 != nil && $0 != $1 }
            #expect(list.spans.count == runCount)
        }
    }

    @Test("records below the log start offset stay in flight only while a consumer has them locked")
    func skipping() {
        var records = SharePartition(
            ShareState(start: 0), truncatedAt: 0, ShareSettings(of: "g", in: GroupConfigs()), at: 0)
        var acquisition = Acquisition(
            sessionID: 1, lockDeadline: 10, recordsMax: 9, isRecordLimitStrict: true, bytesLeft: 1)
        records.acquire(0..<2, inFlightLimit: 3, into: &acquisition)
        records.skipOffsets(0..<1_000_000)
        #expect(
            records.nextDeliverableRange(before: 2_000_000, inFlightLimit: 3)?.offsets
                == 1_000_000..<1_000_001)
        _ = records.expireLocksAndBackoffs(at: 10)
        records.skipOffsets(0..<1_000_000)
        #expect(records.inFlight.recordCount == 0)
    }

    @Test("the acknowledgement batches of a request are accepted in any order of offsets")
    func order() throws {
        let all = [
            Acknowledgement(first: 2, last: 3, kinds: [1, 1]),
            Acknowledgement(first: 0, last: 1, kinds: [0]),
        ]
        #expect(
            try Acknowledgement.validatedRanges(of: all, mayRenew: false).map(\.offsets) == [
                0..<2, 2..<4,
            ])
    }

    @Test("acknowledgements with invalid or overlapping offsets, or invalid types, are rejected")
    func malformed() {
        let cases: [[(Int64, Int64, [Int8])]] = [
            [(-1, 0, [1])], [(.min, .max, [1])], [(0, .max, [1])], [(2, 1, [1])], [(0, 0, [])],
            [(0, 2, [1, 1])],
            [(0, 0, [5])], [(0, 0, [4])], [(0, 1, [1]), (1, 2, [1])],
            [(0, 19_999, (0..<20_000).map { Int8($0 % 2) })],
        ]
        for batches in cases {
            let all = batches.map { Acknowledgement(first: $0, last: $1, kinds: $2) }
            #expect(throws: ShareError.self) {
                try Acknowledgement.validatedRanges(of: all, mayRenew: false)
            }
        }
    }

    @Test("the calls between servers about share groups keep their wire format")
    func bytes() {
        func check<Payload: ByteCodable>(_ value: Payload, _ hex: String...) {
            let faults = GoldenPayload(hex.joined()).mismatches(of: value.encoded) {
                Payload(decoding: $0)?.encoded
            }
            #expect(faults == [])
        }
        let key = ShareKey(group: "g", GroupPartition(topicID: 7, partition: 1))
        let partition = "00000000000000000000000000000007 00000001"
        var state = ShareState(start: 9)
        state.sequence = 2
        state.term = Term(3)
        state.counts.deadLetters = 4
        state.spans = [ShareState.Span(5..<7, .rejected, deliveries: 1)]
        let stored = """
            0000000000000000 0000000000000000 0000000000000002 0000000000000003 0000000000000009
            0000000000000000 0000000000000000 0000000000000004 0001 0000000000000005 0002 02 0001
            """
        check(
            ShareStateCall(key: key, step: .load(Term(3), start: 9)), "000167", partition,
            "01 0000000000000003 0000000000000009")
        check(ShareStateCall(key: key, step: .write(state)), "000167", partition, "02", stored)
        check(ShareStateRequest.Answer(error: nil, state: state), "0000", stored)
        check(ShareStateRequest.Answer(error: .fencedState), "0016")
        // After a reset of the offsets, the state has no term. This case begins with bytes, because
        // only the coordinator can set `epoch` and `leaderTerm`.
        let reset = """
            0000 0000000000000001 0000000000000002 0000000000000003 0000000000000000 0000000000000009
            0000000000000005 0000000000000006 0000000000000007 0000
            """
        let answer = ShareStateRequest.Answer(decoding: GoldenPayload(reset).bytes)
        #expect(answer?.encoded == GoldenPayload(reset).bytes)
        #expect(answer?.state?.epoch == 1 && answer?.state?.leaderTerm == Term(2))
        #expect(answer?.state?.term == nil)
        #expect(answer?.state?.counts.rejected == 5 && answer?.state?.counts.exhausted == 6)
        check(ResumeShareCall(key: key), "000167", partition)
        check(DeadLettersCall(target: key.partition, batch: [1]), partition, "01")
        #expect(
            [ShareStateCall.kind, ResumeShareCall.kind, DeadLettersCall.kind].map(\.rawValue) == [
                25, 26, 27,
            ])
    }
}
