// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import Coordinators
import Participation
import Records
import Replication
import TestSupport
import Testing
import TransactionCore

@testable import BrokerRuntime

/// Servers of earlier releases send and read these bytes, so they never change.
@Suite("The bytes of the broker's calls")
struct PeerBytesTests {
    private let group = RaftGroupID(high: 1, low: .max, partition: 7)
    private let wideGroup = "0000000000000001 ffffffffffffffff 0000000000000007"

    private func check<Payload: ByteCodable>(
        _ value: Payload, _ hex: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let golden = GoldenPayload(hex)
        let faults = golden.mismatches(of: value.encoded) { Payload(decoding: $0)?.encoded }
        #expect(faults == [], sourceLocation: sourceLocation)
    }

    private func check<Call: PeerCall>(
        kind: UInt16, _ call: Call, _ request: String, _ response: Call.Response, _ hex: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(Call.kind.rawValue == kind, sourceLocation: sourceLocation)
        check(call, request, sourceLocation: sourceLocation)
        check(response, hex, sourceLocation: sourceLocation)
    }

    @Test(arguments: PeerCallKind.allCases) func golden(kind: PeerCallKind) throws {
        switch kind {
        case .describe: checkDescribe()
        case .find: checkFind()
        case .backlog: checkBacklog()
        case .forecast: checkForecast()
        case .invite:
            let payload = Broker.Invitation(cluster: "c", gossipAddress: "h:1").payload
            check(kind: 11, InviteCall(bytes: payload), "63 0a 683a31", NoContent(), "")
        case .present: check(kind: 12, PresenceCall(), "", NoContent(), "")
        case .clients: checkClients()
        case .audit:
            check(kind: 14, AuditCall(bytes: Array("{}\n{}".utf8)), "7b7d 0a 7b7d", .init(), "")
        case .positions:
            let position = GroupPosition(group: "ab", partition: group, offset: 258)
            let shared = GroupPosition(group: "c", partition: group, offset: 1, finishedCount: 3)
            check(
                kind: 15, PositionsCall(part: 5, leader: 2), "0000000000000005 0000000000000002",
                .init(positions: [position]),
                "0000000000000001 ffffffffffffffff 00000007 0000000000000102 0002 6162")
            check(
                kind: 15, PositionsCall(part: 5, leader: 2), "0000000000000005 0000000000000002",
                .init(positions: [shared]),
                "0000000000000001 ffffffffffffffff 80000007 0000000000000001 0001 63 0000000000000003"
            )
        case .redeem: check(kind: 18, RedeemCall(bytes: [1, 2]), "0102", .init(bytes: [3]), "03")
        case .transactionSteps: try checkTransactionSteps()
        case .transactionStates: try checkTransactionStates()
        // ShareCoreTests has these.
        case .shareState, .resumeShare, .deadLetters: break
        // MirrorCoreTests has these.
        case .mirrorProbe, .mirrorReport, .mirrorRefresh, .importOffsets, .endImports: break
        case .mirrorTransactions, .mirrorPositions, .inheritPositions, .commitHabits: break
        // ControlCoreTests has the calls of the control plane.
        case .admit, .change, .report, .transfer, .follow, .remains, .restore, .committed,
            .defaults, .leaders, .stopPhase, .stopPermit, .files, .archive, .archiveStates,
            .bucketUse, .detour:
            break
        }
    }

    // ParticipationTests has the bytes of each step.
    private func checkTransactionSteps() throws {
        let step = TransactionCall.abort(try #require(TransactionalID("p")), nil)
        let hex = "04 0001 70 0000000000000000"
        check(
            kind: 20, TransactionStepsCall(calls: [step, step]), hex + hex,
            .init(replies: [.done, .refused(.fenced)]), "01 05 05")
    }

    private func checkTransactionStates() throws {
        let id = try #require(TransactionalID("p"))
        let idle = "01 0000000000000065 0000 0000ea60 0000018bcfe56800 00 00 00"
        var reader = ByteReader(GoldenPayload(idle).bytes)
        let found = TransactionDescription(id: id, state: try TransactionState(&reader))
        check(
            kind: 21, TransactionStatesCall.one(id), "03 0001 70", .init(found: [found]),
            "00 0001 70 " + idle)
        check(
            kind: 21, TransactionStatesCall.list(part: 5, openOnly: true), "01 00000005",
            .init(found: [], hasMore: true), "01")
        check(TransactionStatesCall.list(part: 5, openOnly: false), "02 00000005")
    }

    private func checkDescribe() {
        let partition = PartitionDescription(
            number: 7, logStartOffset: 1, highWatermark: 9, sizeBytes: 100, segmentCount: 2,
            state: "read-only", damaged: [3..<4])
        check(
            kind: 6, DescribeCall(groups: [group, group]), wideGroup + wideGroup,
            .init(partitions: [nil, partition]),
            """
            0000000000000000
            0000000000000001 0000000000000007 0000000000000001 0000000000000009 0000000000000064
            0000000000000002 0000000000000001 0000000000000001 0000000000000003 0000000000000004
            """)
        var compacted = partition
        (compacted.damaged, compacted.cleanOffset) = ([], 5)
        check(
            kind: 6, DescribeCall(groups: [group]), wideGroup, .init(partitions: [compacted]),
            """
            0000000000000002 0000000000000007 0000000000000001 0000000000000009 0000000000000064
            0000000000000002 0000000000000001 0000000000000000 0000000000000005
            """)
        var tiered = compacted
        tiered.tiers = .init(localStart: 3, tieredEnd: 4, uploadedEnd: 6, remoteBytes: 8)
        check(
            DescribeCall.Response(partitions: [tiered]),
            """
            0000000000000003 0000000000000007 0000000000000001 0000000000000009 0000000000000064
            0000000000000002 0000000000000001 0000000000000000 0000000000000005
            0000000000000003 0000000000000004 0000000000000006 0000000000000008
            """)
        #expect(
            PartitionState.allCases.map(\.rawValue) == [
                "online", "read-only", "failed", "elsewhere",
            ])
    }

    private func checkFind() {
        let queries: [(OffsetQuery, String)] = [
            (.earliest, "0000000000000000 0000000000000000"),
            (.latest, "0000000000000001 0000000000000000"),
            (.offset(5), "0000000000000002 0000000000000005"),
            (.timestamp(Timestamp(milliseconds: -1)), "0000000000000003 ffffffffffffffff"),
            (.last(6), "0000000000000004 0000000000000006"),
        ]
        let found = FoundOffset(
            offset: 3, timestamp: Timestamp(milliseconds: 5), logStartOffset: 1, highWatermark: 9)
        for (query, hex) in queries {
            check(
                kind: 7, FindCall(group: group, query: query), wideGroup + hex, .init(found: found),
                "0000000000000003 0000000000000001 0000000000000009 0000000000000005")
        }
        let untimed = FoundOffset(offset: 3, timestamp: nil, logStartOffset: 1, highWatermark: 9)
        check(
            FindCall.Response(found: untimed), "0000000000000003 0000000000000001 0000000000000009")
    }

    private func checkBacklog() {
        check(
            kind: 8, BacklogCall(group: group, committed: 4, now: Timestamp(milliseconds: 9)),
            wideGroup + "0000000000000004 0000000000000009",
            .init(
                backlog: Backlog(logStartOffset: 1, highWatermark: 9, records: 8, milliseconds: 5)),
            "0000000000000001 0000000000000009 0000000000000008 0000000000000005")
        let ageless = Backlog(logStartOffset: 1, highWatermark: 9, records: 8, milliseconds: nil)
        check(
            BacklogCall.Response(backlog: ageless),
            "0000000000000001 0000000000000009 0000000000000008")
    }

    private func checkForecast() {
        let limits = RetentionForecast.Limits(milliseconds: 5, bytes: nil, deletesEvicted: true)
        check(
            kind: 38, ForecastCall(questions: [.init(group: group, limits: limits)]),
            "0000000000000001 ffffffffffffffff 00000007 0000000000000005 ffffffffffffffff 01",
            .init(forecasts: [RetentionForecast(recordCount: 9, deletedCount: 4, deletedBytes: 2)]),
            "01 0000000000000009 0000000000000004 0000000000000002")
        check(ForecastCall.Response(forecasts: [nil]), "00")
        let size = RetentionForecast.Limits(milliseconds: nil, bytes: 6, deletesEvicted: false)
        check(
            ForecastCall(questions: [.init(group: group, limits: size)]),
            "0000000000000001 ffffffffffffffff 00000007 ffffffffffffffff 0000000000000006 00")
    }

    private func checkClients() {
        let refusal = ClientReport.Refusal(
            host: "h", principal: "p", reason: "r", count: 2, time: 5)
        check(
            kind: 13, ClientsCall(), "", .init(report: ClientReport(refusals: [refusal])),
            "01 00000000 00000001 000168 000170 000172 0000000000000002 0000000000000005")
    }
}
