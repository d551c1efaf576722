// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import CommitLog
import Completions
import Faults
import HostCore
import Records
import Testing

@testable import ControlCore

@Suite("The offsets on the servers' disks")
struct ReplicaOffsetsTests {
    private let log = LogID(topic: TopicID(high: 1, low: 2), partition: 0)
    private var state = ClusterState()

    init() {
        state.apply(.server(.found(store: StoreID(rawValue: 1), name: "a")))
        let partitions = [ReplicaSet(voters: [1])]
        state.apply(.topic(.create(id: log.topic, name: "a", partitions: partitions, settings: [])))
    }

    private func status(start: Int64, localStart: Int64) -> ReplicaArchiveStatus {
        let manifest = ObjectReference(
            serial: .init(term: Term(1), sequence: 1), cluster: 1, random: 1)
        let end = LogPosition(index: LogIndex(9), offset: Offset(9))
        return ReplicaArchiveStatus(
            log: log, leads: false, offsets: Offset(localStart)..<Offset(99),
            state: ArchiveState(manifest: manifest, start: Offset(start), end: end, tailEnd: end))
    }

    @Test("the call that asks whether a server reaches the bucket keeps its wire format")
    func bytes() {
        #expect(BucketUseCall.kind.rawValue == 36 && BucketUseCall().encoded.isEmpty)
        #expect([false, true].map { BucketUseCall.Response(isInUse: $0).encoded } == [[0], [1]])
    }

    @Test("the bucket counts as a record's only copy if no responding replica has it on disk")
    func evicted() throws {
        let offsets = ReplicaOffsets([
            status(start: 1, localStart: 4), status(start: 2, localStart: 6),
        ])
        #expect(try offsets.offsetsOnlyInBucket(of: state).map(\.offsets) == [2..<4])
        #expect(throws: Fault.self) { try ReplicaOffsets([]).offsetsOnlyInBucket(of: state) }
    }
}
