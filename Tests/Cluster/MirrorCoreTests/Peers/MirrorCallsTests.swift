// SPDX-License-Identifier: Apache-2.0

import Bytes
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
@Suite("The wire format of the calls between servers about mirrors")
struct MirrorCallsTests {
    private let id = TopicID(high: 1, low: 2)
    private let idHex = "0000000000000001 0000000000000002"

    private func check<Payload: ByteCodable>(
        _ value: Payload, _ hex: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let faults = GoldenPayload(hex).mismatches(of: value.encoded) {
            Payload(decoding: $0)?.encoded
        }
        #expect(faults == [], sourceLocation: sourceLocation)
    }

    @Test("the call for mirrored transactions keeps its bytes")
    func transactions() {
        let entry = MirrorTransactionsCall.Entry(
            group: RaftGroupID(topic: id, partition: 3), producer: ProducerIdentity(id: 4, epoch: 5)
        )
        #expect(MirrorTransactionsCall().encoded.isEmpty)
        check(
            MirrorTransactionsCall.Response(entries: [entry], hasMore: true),
            "00000001 \(idHex) 00000003 0000000000000004 0005 01")
    }

    @Test("the call for habits keeps its bytes, and an impossible habit is malformed")
    func habits() {
        var habit = CommitIntervals.Habit(group: "g", topic: "t", sum: 1, interval: 2, age: 3)
        check(CommitHabitsCall(mirror: "m"), "0001 6d")
        check(
            CommitHabitsCall.Response(habits: [habit]),
            "00000001 0001 67 0001 74 0000000000000001 0000000000000002 0000000000000003")
        habit.interval = .max
        #expect(CommitIntervals.Habit(decoding: habit.encoded) == nil)
    }

    @Test("each kind of call about mirrors keeps its number on the wire")
    func kinds() {
        let kinds = [
            ProbeSourceCall.kind, MirrorReportCall.kind, RefreshMirrorCall.kind,
            ImportOffsetsCall.kind,
            EndImportsCall.kind, MirrorPositionsCall.kind, InheritPositionsCall.kind,
            MirrorTransactionsCall.kind, CommitHabitsCall.kind,
        ]
        #expect(
            kinds.map(\.rawValue) == [29, 30, 31, 32, 33, 40, 41, 46, 50]
                && kinds == MirrorNode.callKinds)
    }

    @Test(
        "the calls that probe a source, refresh a mirror and import offsets keep their wire format")
    func calls() {
        check(ProbeSourceCall(source: "m"), "0001 6d")
        check(ProbeSourceCall.Response(clusterID: "c"), "0001 63")
        check(
            RefreshMirrorCall(mirror: "m", readsTopics: true, groups: ["g"], topics: [id]),
            "0001 6d 01 00000001 0001 67 00000001 \(idHex)")
        let entry = GroupOffsets.Entry(
            topic: id, partition: 3, offset: Offset(4), metadata: "x",
            error: .groupSubscribedToTopic)
        let groups = [GroupOffsets(group: "g", entries: [entry])]
        let hex = "00000001 0001 67 00000001 \(idHex) 00000003 0000000000000004 0001 78 0056"
        check(
            ImportOffsetsCall(groupsPartition: 5, round: 6, groups: groups),
            "05 0000000000000006 \(hex)")
        check(ImportOffsetsCall.Response(groups: groups), hex)
        check(EndImportsCall(groupsPartition: 5, topic: id), "05 \(idHex)")
        check(EndImportsCall.Response(offsets: [7]), "00000001 0000000000000007")
    }

    private var storedGroups: [StoredGroup] {
        let position = StoredPosition(
            topic: id, partition: 3, offset: Offset(9), isHeld: true,
            origin: MirrorOrigin(Offset(4)), hasMembers: true, commitTime: Timestamp(rawValue: 6))
        return [StoredGroup(isShare: false, positions: [position])]
    }

    @Test("the use of positions follows the fields that earlier builds read")
    func useOfPositions() {
        let call = MirrorPositionsCall(groupsPartition: 5, groups: [], topics: [])
        #expect(call.encoded == GoldenPayload("05 00000000 00000000 01").bytes)
        #expect(MirrorPositionsCall(decoding: call.encoded)?.asksForUse == true)
        let response = MirrorPositionsCall.Response(groups: storedGroups, statesUse: true)
        #expect(
            response.encoded == storedGroups.encoded + GoldenPayload("01 0000000000000006").bytes)
        #expect(MirrorPositionsCall.Response(decoding: response.encoded)?.groups == storedGroups)
    }

    @Test("the calls about positions keep their wire format")
    func positionCalls() {
        check(
            MirrorPositionsCall(groupsPartition: 5, groups: ["g"], topics: [id], asksForUse: false),
            "05 00000001 0001 67 00000001 \(idHex)")
        check(
            MirrorPositionsCall.Response(groups: storedGroups, statesUse: false),
            "00000001 01 00 00000001 \(idHex) 00000003 0000000000000009 01 01 0000000000000004 00")
        check(InheritPositionsCall(groupsPartition: 5, deleted: id), "05 \(idHex)")
    }

    @Test("the fields of feature level 15 follow those that earlier releases read")
    func trailingFields() throws {
        let refresh = RefreshMirrorCall(mirror: "m", readsTopics: false)
        var keeping = refresh
        keeping.policy = .keep
        #expect(keeping.encoded == refresh.encoded + [2])
        #expect(RefreshMirrorCall(decoding: keeping.encoded)?.policy == .keep)

        let plain = ImportOffsetsCall(groupsPartition: 5, round: 6, groups: [])
        var call = plain
        call.options = .init(isShare: true, policy: .overwrite, topics: [id])
        #expect(call.encoded == plain.encoded + [1, 1] + [id].encoded)
        let options = try #require(ImportOffsetsCall(decoding: call.encoded)?.options)
        #expect(options.isShare && options.policy == .overwrite && options.topics == [id])
    }

    @Test("mirror calls keep their wire format when optional parts are absent")
    func callsWithoutOptionalParts() {
        check(RefreshMirrorCall(mirror: "m", readsTopics: false), "0001 6d 00 00000000 00000000")
        let entry = GroupOffsets.Entry(topic: id, partition: 3, offset: Offset(-1), metadata: "")
        check(
            ImportOffsetsCall.Response(groups: [GroupOffsets(group: "g", entries: [entry])]),
            "00000001 0001 67 00000001 \(idHex) 00000003 ffffffffffffffff 0000 0000")
        let row = MirrorReport.PartitionProgress(
            group: RaftGroupID(topic: id, partition: 3), term: Term(4), logStartOffset: 5,
            lastStableOffset: 6,
            highWatermark: 7, missedOffsets: 1..<2, sourceEnd: nil, lag: 9, isSealed: false,
            failure: "")
        check(
            MirrorReport(partitions: [row]),
            """
            00000001 \(idHex) 00000003 0000000000000004 00000005 0000000000000005 0000000000000006
            0000000000000007 0000000000000001 0000000000000002 0000000000000009 00 0000 00000000
            """)
    }

    @Test(
        "every kind of finding in a mirror's status report is decoded and re-encoded unchanged",
        arguments: [
            "00 0001 6d 0000 0001 78 0000000000000000",
            "01 0001 6d 0001 74 0001 78 0000000000000000",
            "02 0001 6d 0001 74 0001 78 0000000000000000",
            "03 0001 6d 0001 74 0000 0000000000000007",
            "04 0001 6d 0000 0000 0000000000000008", "05 0001 6d 0000 0000 0000000000000009",
        ])
    func findings(hex: String) {
        let bytes = GoldenPayload("00000000 00000001" + hex).bytes
        #expect(MirrorReport(decoding: bytes)?.encoded == bytes)
    }

    @Test("a server's report on its mirrored partitions keeps its wire format")
    func report() {
        check(MirrorReportCall(topics: [id]), "00000001 \(idHex)")
        let row = MirrorReport.PartitionProgress(
            group: RaftGroupID(topic: id, partition: 3), term: Term(4), logStartOffset: 5,
            lastStableOffset: 6,
            highWatermark: 7, missedOffsets: 1..<5, sourceEnd: 8, lag: 9, isSealed: true,
            failure: "f")
        let finding = MirrorReport.MirrorFinding(
            mirror: "m", finding: .grownAfterPromotion(topic: "t", offsetCount: 10))
        check(
            MirrorReport(partitions: [row], findings: [finding]),
            """
            00000001 \(idHex) 00000003 0000000000000004 00000006 0000000000000005 0000000000000006
            0000000000000007 0000000000000001 0000000000000005 0000000000000008 0000000000000009
            01 0001 66 00000001 03 0001 6d 0001 74 0000 000000000000000a
            """)
    }

    @Test(
        "every kind of finding in a mirror's status report has the same fields on the wire",
        arguments: [
            (MirrorReport.Finding.failure(reason: "r"), "00 0001 6d 0000 0001 72 0000000000000000"),
            (
                .expectedCommit(group: "g", topic: "t", milliseconds: 2),
                "06 0001 6d 0001 74 0001 67 0000000000000002"
            ),
            (.notCopied(topic: "t", reason: "r"), "01 0001 6d 0001 74 0001 72 0000000000000000"),
            (
                .refusedSetting(topic: "t", reason: "r"),
                "02 0001 6d 0001 74 0001 72 0000000000000000"
            ),
            (.importAge(milliseconds: 7), "04 0001 6d 0000 0000 0000000000000007"),
            (.unobservedCommits, "07 0001 6d 0000 0000 0000000000000000"),
            (.groupCount(8), "05 0001 6d 0000 0000 0000000000000008"),
        ])
    func wireFormat(finding: MirrorReport.Finding, hex: String) {
        check(
            MirrorReport(findings: [.init(mirror: "m", finding: finding)]),
            "00000000 00000001 \(hex)")
    }

    @Test("decoding a mirror report skips a finding of an unknown kind")
    func unknownNote() {
        var bytes = MirrorReport(findings: [.init(mirror: "m", finding: .groupCount(8))]).encoded
        bytes[8] = 255
        #expect(MirrorReport(decoding: bytes)?.findings == [])
    }
}
