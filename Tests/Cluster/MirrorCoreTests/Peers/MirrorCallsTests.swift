// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Completions
import ControlCore
import GroupCore
import HostCore
import Records
import Replication
import TestSupport
import Testing

@testable import MirrorCore

/// Servers of other releases send and read these bytes, so they never change.
@Suite("The bytes of the calls about mirrors")
struct MirrorCallsTests {
    private let id = TopicID(high: 1, low: 2)
    private let idHex = "0000000000000001 0000000000000002"

    private func check<Payload: PeerPayload>(
        _ value: Payload, _ hex: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let faults = GoldenPayload(hex).mismatches(of: value.encoded) {
            Payload(decoding: $0)?.encoded
        }
        #expect(faults == [], sourceLocation: sourceLocation)
    }

    @Test func kinds() {
        let kinds = [
            ProbeCall.kind, MirrorReportCall.kind, RefreshCall.kind, ImportCall.kind,
            EndImportsCall.kind,
        ]
        #expect(kinds.map(\.rawValue) == [29, 30, 31, 32, 33] && kinds == MirrorNode.callKinds)
    }

    @Test func calls() {
        check(ProbeCall(source: "m"), "0001 6d")
        check(ProbeCall.Response(clusterID: "c"), "0001 63")
        check(
            RefreshCall(mirror: "m", readsTopics: true, groups: ["g"], topics: [id]),
            "0001 6d 01 00000001 0001 67 00000001 \(idHex)")
        let entry = GroupOffsets.Entry(
            topic: id, partition: 3, offset: Offset(4), metadata: "x",
            error: .groupSubscribedToTopic)
        let groups = [GroupOffsets(group: "g", entries: [entry])]
        let hex = "00000001 0001 67 00000001 \(idHex) 00000003 0000000000000004 0001 78 0056"
        check(ImportCall(part: 5, round: 6, groups: groups), "05 0000000000000006 \(hex)")
        check(ImportCall.Response(groups: groups), hex)
        check(EndImportsCall(part: 5, topic: id), "05 \(idHex)")
        check(EndImportsCall.Response(offsets: [7]), "00000001 0000000000000007")
    }

    @Test func report() {
        check(MirrorReportCall(topics: [id]), "00000001 \(idHex)")
        let row = MirrorReport.Row(
            group: GroupID(topic: id, partition: 3), term: Term(4), start: 5, lastStableOffset: 6,
            end: 7, missed: 1..<5, sourceEnd: 8, lag: 9, isSealed: true, failure: "f")
        let note = MirrorReport.Note(kind: .surplus, mirror: "m", topic: "t", number: 10)
        check(
            MirrorReport(rows: [row], notes: [note]),
            """
            00000001 \(idHex) 00000003 0000000000000004 00000006 0000000000000005 0000000000000006
            0000000000000007 0000000000000001 0000000000000005 0000000000000008 0000000000000009
            01 0001 66 00000001 03 0001 6d 0001 74 0000 000000000000000a
            """)
    }
}
