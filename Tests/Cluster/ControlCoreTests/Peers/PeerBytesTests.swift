// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Bytes
import ClusterCore
import CommitLog
import Completions
import Faults
import HostCore
import RaftCore
import Records
import Replication
import TestSupport
import Testing

@testable import ControlCore

/// Servers of earlier releases send and read these bytes, so the bytes must never change.
@Suite("The wire format of the control plane's calls and notifications")
struct PeerBytesTests {
    private let group = RaftGroupID(high: 1, low: .max, partition: 7)
    private let narrowGroup = "0000000000000001 ffffffffffffffff 00000007"
    private let wideGroup = "0000000000000001 ffffffffffffffff 0000000000000007"
    private let store = "0000000000000000 0000000000000009"

    private func check<Payload: ByteCodable>(
        _ value: Payload, _ hex: String, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let golden = GoldenPayload(hex)
        let faults = golden.mismatches(of: value.encoded) { Payload(decoding: $0)?.encoded }
        #expect(faults == [], sourceLocation: sourceLocation)
    }

    @Test("each kind of call between control planes keeps its number on the wire")
    func kinds() {
        let kinds: [PeerCallKind] = [
            AdmitCall.kind, CommitEventCall.kind, StatusReportCall.kind,
            TransferLeadershipCall.kind, AwaitMetadataCall.kind,
            ListReplicasCall.kind, RestoreQuorumCall.kind, CommittedOffsetCall.kind,
            TopicDefaultsCall.kind,
            UnreachableLeadersCall.kind, ShutdownPhaseCall.kind, StopPermitCall.kind,
            UnopenedLogsCall.kind,
            RestorePointRowsCall.kind,
        ]
        #expect(kinds.map(\.rawValue) == [1, 2, 3, 4, 5, 9, 10, 16, 17, 19, 22, 23, 24, 28])
    }

    @Test("the call that asks a third server to forward another call keeps its wire format")
    func detour() {
        #expect(DetourCall.kind.rawValue == 39)
        check(
            DetourCall(receiver: 2, innerKind: 20, timeoutMilliseconds: 258, payload: [7, 8]),
            "00000002 0014 00000102 0708")
        check(DetourCall.Response(.success([9])), "00 09")
        check(DetourCall.Response(.failure(Fault(.notLeader, "a"))), "01 0bbe 0001 61 00 00")
        check(
            DetourCall.Response(
                .failure(Fault(.offsetOutOfRange, "a", hint: "b", validOffsets: 1..<2))),
            "01 03ef 0001 61 01 0001 62 01 0000000000000001 0000000000000002")
    }

    @Test("the call that asks whether a server is about to stop keeps its wire format")
    func stopPhase() {
        check(ShutdownPhaseCall(), "")
        check(ShutdownPhase.serving, "00")
        check(ShutdownPhase.waiting, "01")
        check(ShutdownPhase.checking, "02")
        check(ShutdownPhase.leaving, "03")
        #expect(ShutdownPhase(decoding: [4]) == nil)
    }

    @Test("the call that asks a leader to let a damaged replica stop keeps its wire format")
    func stopPermit() {
        check(StopPermitCall(server: 2, groups: [group]), "00000002 \(narrowGroup)")
        check(
            StopPermitCall.Response(permits: [StopPermit(group: group, term: Term(3))]),
            "\(narrowGroup) 0000000000000003")
    }

    @Test("the call that asks a server which log directories have files keeps its wire format")
    func files() {
        let logs = [false, true].map {
            UnopenedLog(group: group, assignment: 2, isFromBeforeRebuild: $0)
        }
        check(UnopenedLogsCall(logs: logs), "\(narrowGroup) 00000002 00 \(narrowGroup) 00000002 01")
    }

    @Test("the call that collects each log's archived offsets for a restore point keeps its format")
    func archive() {
        let log = LogID(topic: TopicID(high: 1, low: .max), partition: 7)
        check(RestorePointRowsCall(round: 2, logs: [log]), "0000000000000002 \(narrowGroup)")
        check(
            RestorePointRowsCall.Response(rows: [
                RestorePointRow(log: log, state: nil, term: Term(3))
            ]),
            "\(narrowGroup) 0000000000000003 0000000000000000 ffffffffffffffff 0000000000000000 00"
        )
    }

    @Test(
        "the call that asks which offsets are on disk and which are archived keeps its wire format")
    func archiveStates() {
        let log = LogID(topic: TopicID(high: 1, low: .max), partition: 7)
        #expect(
            ArchiveStatesCall.kind.rawValue == 34 && LogID.standaloneGroups.group == .consumerGroups
        )
        check(ArchiveStatesCall(logs: [log]), narrowGroup)
        let status = ReplicaArchiveStatus(
            log: log, leads: true, offsets: Offset(5)..<Offset(6), state: nil)
        check(
            ArchiveStatesCall.Response(statuses: [status]),
            "\(narrowGroup) 01 0000000000000005 0000000000000006 00"
        )
    }

    @Test("responses that name a log's manifest and archived offsets keep their wire format")
    func rowsAndHoldingsWithAnArchive() {
        var manifest = ObjectReference(
            serial: .init(term: Term(1), sequence: 2), cluster: 9, random: 3)
        manifest.size = 4
        let end = LogPosition(index: LogIndex(6), offset: 7)
        let state = ArchiveState(manifest: manifest, start: 5, end: end, tailEnd: end)
        let stateHex = """
            01 0000000000000001 0000000000000002 \(store) 0000000000000003 00000004 00000000
            0000000000000005 0000000000000006 0000000000000007 0000000000000006 0000000000000007
            0000000000000000 ffffffffffffffff 00
            """
        let log = LogID(topic: TopicID(high: 1, low: .max), partition: 7)
        var row = RestorePointRow(log: log, state: state, term: Term(3))
        row.lastTerm = Term(2)
        row.coverage = .complete(upTo: Timestamp(milliseconds: 4))
        row.start = 6
        check(
            RestorePointRowsCall.Response(rows: [row]),
            """
            \(narrowGroup) 0000000000000003 0000000000000002 0000000000000004 0000000000000006
            01 \(stateHex)
            """)
        let status = ReplicaArchiveStatus(
            log: log, leads: false, offsets: Offset(5)..<Offset(6), state: state)
        check(
            ArchiveStatesCall.Response(statuses: [status]),
            "\(narrowGroup) 00 0000000000000005 0000000000000006 01 \(stateHex)")
    }

    @Test("the call that asks whether a server reaches the bucket keeps its wire format")
    func bucketUse() {
        #expect(BucketUseCall.kind.rawValue == 36)
        check(BucketUseCall(), "")
        check(BucketUseCall.Response(isInUse: true), "01")
        check(BucketUseCall.Response(isInUse: false), "00")
    }

    @Test("the call that admits a server to the cluster keeps its wire format")
    func admit() {
        let start = ServerStart(
            incarnation: 2, mark: 3, peersAddress: "p", grpcAddress: "g", kafkaAddress: "k",
            rack: "r", release: "v", featureLevel: 3)
        check(
            AdmitCall(store: StoreID(rawValue: 9), name: "s", start: start),
            """
            00000019 0111 \(store) 000173 00000000
            0112 00000000 0000000000000002 0000000000000003 000170 000167 00016b 000172 000176 0003
            """)
        var state = ClusterState()
        state.apply(.server(.found(store: StoreID(rawValue: 9), name: "s")))
        check(
            AdmitCall.Response(state: state),
            """
            0130 0000000000000001 \(store) 00000001 0000 0000000000000000 0000
            00000001 00000001 \(store) 000173 00 0000000000000000 0000000000000000 00
            00000000 00000000 00000000
            """)
    }

    @Test("the call that asks the controller to commit a metadata event keeps its wire format")
    func change() {
        check(
            CommitEventCall(
                request: ClusterEvent.RequestID(rawValue: 5),
                event: .server(.takeProducerIDs(2, count: 1000))),
            "0000000000000000 0000000000000005 0115 00000002 000003e8")
        check(CommitEventCall.Response(end: 8, outcome: .done), "0000000000000008 00")
        check(CommitEventCall.Response(end: 8, outcome: .server(2)), "0000000000000008 01 00000002")
        let code = ErrorCode.invalidArgument
        check(
            CommitEventCall.Response(end: 8, outcome: .refused(Fault(code, "m"))),
            "0000000000000008 03 \(Hexadecimal.text(UInt16(code.rawValue), digits: 4)) 00016d")
        check(
            CommitEventCall.Response(end: 8, outcome: .producerIDs(1..<3)),
            "0000000000000008 02 0000000000000001 0000000000000003")
    }

    @Test("a server's status report keeps its wire format, and earlier formats still decode")
    func report() {
        check(StatusReportCall(), "")
        let report = ServerReport(
            time: 5, freeBytes: 6, totalBytes: 7, oldCopies: [2], ruleFiles: [])
        let earlier = """
            01 0000000000000005 00 0000000000000006 0000000000000007 00 0000
            00000000 00000000 00000000 00000001 00000002 00 00000000 00000000 00000000 0000
            """
        // Earlier releases ignore the shared settings, and all fields after them.
        let golden = GoldenPayload(
            earlier + "0000" + String(repeating: "00000000", count: 6) + "00"
                + "00000000 00000000 00000000 00000000 00000000 00")
        #expect(StatusReportCall.Response(report).encoded == golden.bytes)
        for bytes in [GoldenPayload(earlier).bytes, golden.bytes, golden.bytes + [1]] {
            #expect(StatusReportCall.Response(decoding: bytes)?.report == report)
        }
        var troubled = report
        let topic = TopicID(high: 1, low: 2)
        troubled.cleaningFailures = [.init(topic: topic, partition: 3, reason: "full")]
        troubled.delayedPurges = [.init(topic: topic, partition: 4, servers: [5, 6])]
        troubled.deadLetterFailures = [.init(group: "g", reason: "missing")]
        #expect(ServerReport(troubled.encoded) == troubled)
        for bytes in golden.truncations + golden.corruptions {
            guard let encoded = StatusReportCall.Response(decoding: bytes)?.encoded else {
                continue
            }
            #expect(StatusReportCall.Response(decoding: encoded)?.encoded == encoded)
        }
    }

    @Test("the call that transfers the leadership of a partition keeps its wire format")
    func transfer() {
        check(TransferLeadershipCall(group: group, newLeader: 4), narrowGroup + "00000004")
        check(TransferLeadershipCall.Response(), "")
    }

    @Test("the call that waits for a server to apply the metadata log keeps its wire format")
    func follow() {
        check(AwaitMetadataCall(end: 258), "0000000000000102")
        check(AwaitMetadataCall.Response(), "")
    }

    @Test("the call that lists a surviving server's replicas for a recovery keeps its wire format")
    func remains() {
        check(ListReplicasCall(lost: [3, 2], fencesLostServers: true), "01 00000002 00000003")
        check(ListReplicasCall(lost: [], fencesLostServers: false), "00")
        #expect(ListReplicasCall(decoding: [2]) == nil && ListReplicasCall(decoding: []) == nil)
        let id = ReplicaID(node: 3, incarnation: .max)
        let members = Configuration(
            voters: [ReplicaID(node: 1, incarnation: 5), id], outgoing: [id],
            learners: [ReplicaID(node: 9, incarnation: 6)])
        let survivor = Survivor(
            id: id, lastIndex: LogIndex(9), lastTerm: Term(2), term: Term(4),
            configuration: members, votes: true, canLead: false)
        let replicas = [SurvivingReplica(group: group, survivor: survivor, end: 17)]
        let response = ListReplicasCall.Response(replicas: replicas)
        check(
            response,
            """
            \(wideGroup) 0000000000000003 ffffffffffffffff
            0000000000000009 0000000000000002 0000000000000004 0000000000000001 0000000000000011
            0000000000000002 0000000000000001 0000000000000005 0000000000000003 ffffffffffffffff
            0000000000000001 0000000000000003 ffffffffffffffff
            0000000000000001 0000000000000009 0000000000000006
            """)
        #expect(ListReplicasCall.Response(decoding: response.encoded)?.replicas == replicas)
        var archived = replicas
        archived[0].latestUpload = .inLastTerm(sequence: 7)
        let bytes = ListReplicasCall.Response(replicas: archived).encoded
        // Only the upload's sequence number and the flags differ. Earlier releases read just three
        // flag bits.
        var expected = response.encoded
        expected.replaceSubrange(64..<72, with: [0, 0, 0, 7, 0, 0, 0, 9])
        #expect(bytes == expected)
        #expect(ListReplicasCall.Response(decoding: bytes)?.replicas == archived)
    }

    @Test(
        "each Boolean property of a surviving replica has its own bit on the wire",
        arguments: [1, 2, 4])
    func remainsFlags(flag: Int) {
        var survivor = Survivor(
            id: ReplicaID(node: 3, incarnation: 5), lastIndex: LogIndex(9), lastTerm: Term(2),
            term: Term(6), configuration: Configuration(voters: [], outgoing: [], learners: []),
            votes: flag == 1, canLead: flag == 2)
        survivor.isLeaving = flag == 4
        check(
            ListReplicasCall.Response(replicas: [.init(group: group, survivor: survivor, end: 17)]),
            """
            \(wideGroup) 0000000000000003 0000000000000005
            0000000000000009 0000000000000002 0000000000000006 000000000000000\(flag) 0000000000000011
            0000000000000000 0000000000000000 0000000000000000
            """)
    }

    @Test("the call that restores Raft groups from surviving replicas keeps its wire format")
    func restore() {
        let order = GroupRestoration(
            group: group, lastIndex: LogIndex(9), lastTerm: Term(2), term: Term(1004),
            learners: [ReplicaID(node: 3, incarnation: .max)])
        check(
            RestoreQuorumCall(restorations: [order]),
            """
            \(wideGroup) 0000000000000009 0000000000000002 00000000000003ec
            0000000000000001 0000000000000003 ffffffffffffffff
            """)
        #expect(
            RestoreQuorumCall(decoding: RestoreQuorumCall(restorations: [order]).encoded)?
                .restorations == [order])
        check(RestoreQuorumCall.Response(), "")
    }

    @Test("the call that asks for the metadata log's committed offset keeps its wire format")
    func committed() {
        check(CommittedOffsetCall(), "")
        check(CommittedOffsetCall.Response(258), "0000000000000102")
    }

    @Test("the call that changes the topic defaults keeps its wire format")
    func defaults() {
        check(
            TopicDefaultsCall(set: [TopicOverride(name: "a", value: "1")], reset: ["b"]),
            "0124 0000000000000000 0000000000000000 0001 000161 000131 00000001 000162")
        check(TopicDefaultsCall.Response(258), "0000000000000102")
    }

    @Test("the call that asks about leaders on unreachable servers keeps its wire format")
    func leaders() {
        check(UnreachableLeadersCall(servers: [1, 4]), "00000002 00000001 00000004")
        let note = LeaderAnnouncement(group: group, term: Term(5), inSync: [1])
        check(
            UnreachableLeadersCall.Response(connected: [1, 2], leaderships: [1: [note]]),
            """
            00000002 00000001 00000002
            00000001 00000001 00000001 00000020 \(narrowGroup) 0000000000000005 00000001
            """)
    }

    @Test("the one-way notifications between servers keep their wire format")
    func notes() {
        let capacity = ServerCapacity(totalBytes: 1, freeBytes: 2, replicaBytes: 3, replicasMax: 4)
        let notes: [(PeerNotification, kind: UInt16, hex: String)] = [
            (
                .leader(LeaderAnnouncement(group: group, term: Term(5), inSync: [1, 300])), 1,
                narrowGroup + "0000000000000005 00000001 0000012c"
            ),
            (
                .leader(LeaderAnnouncement(group: group, term: Term(5), inSync: [])), 1,
                narrowGroup + "0000000000000005"
            ),
            (.diskState(isFull: true), 2, "00"), (.diskState(isFull: false), 2, "01"),
            (
                .capacity(capacity), 3,
                "0000000000000001 0000000000000002 0000000000000003 0000000000000004"
            ),
            (.clock(Timestamp(milliseconds: 258)), 4, "0000000000000102"), (.stopping, 5, ""),
        ]
        for (note, kind, hex) in notes {
            let golden = GoldenPayload(hex)
            #expect(note.encoded == (kind, golden.bytes))
            #expect(PeerNotification(kind: kind, payload: golden.bytes) == note)
            #expect(PeerNotification(kind: 6, payload: golden.bytes) == nil)
            // Only an explicit 0 means a full disk.
            for bytes in golden.truncations where kind != 2 {
                #expect(
                    PeerNotification(kind: kind, payload: bytes).map { $0.encoded.payload == bytes }
                        ?? true
                )
            }
            for bytes in golden.corruptions {
                guard let other = PeerNotification(kind: kind, payload: bytes) else { continue }
                #expect(PeerNotification(kind: kind, payload: other.encoded.payload) == other)
            }
            // Later releases may append fields.
            if kind > 2 {
                #expect(PeerNotification(kind: kind, payload: golden.bytes + golden.bytes) == note)
            }
        }
    }
}
