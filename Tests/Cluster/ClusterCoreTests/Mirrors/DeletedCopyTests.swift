// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@testable import ClusterCore

@Suite("The deleted copy of a mirrored topic")
struct DeletedCopyTests {
    private let first = TopicID(high: 1, low: 1)
    private var state = ClusterState()

    init() {
        apply(.add(Mirror(name: "m", clusterID: "c", topics: ["t"], groups: []), producerIDGap: 1))
        apply(.create(MirroredTopic(source: "m", sourceID: 7, settings: []), creation(1)))
    }

    private mutating func apply(_ action: MirrorChange.Action) {
        state.apply(ClusterEvent(mirror: action))
    }

    private func creation(_ number: UInt64) -> TopicChange {
        .create(
            id: TopicID(high: 1, low: number), name: "t", partitions: [ReplicaSet(voters: [1])],
            settings: [])
    }

    private mutating func delete() {
        apply(.retainPositions(first))
        state.apply(.topicDeleted(id: first))
    }

    @Test("stays, also in a snapshot, until the new copy has inherited its positions")
    mutating func inherited() throws {
        apply(.stop(first, MirrorStop(.diverged, of: 0, "lost")))
        delete()
        apply(.create(MirroredTopic(source: "m", sourceID: 7, settings: []), creation(2)))
        let copy = try #require(state.topic("t").flatMap(state.predecessor))
        #expect(copy.id == first && copy.divergedPartitions == [0])
        #expect(state.encoded.first == 57 && ClusterState(decoding: state.encoded) == state)
        let golden =
            "0000000000000001 0000000000000001 0001 74 0001 6d 01 0000000000000000 0000000000000007 00000001 00000000"
        #expect(Hexadecimal.text(copy.encoded) == golden.filter(\.isHexDigit))
        apply(.releasePositions(first))
        #expect(state.deletedCopies == [])
    }

    @Test(
        "is dropped once no copy of the same topic can follow",
        arguments: ["local", "recreated", "removed", "unmatched"])
    mutating func dropped(cause: String) {
        delete()
        #expect(state.deletedCopies.count == 1)
        switch cause {
        case "local": state.apply(.topic(creation(2)))
        case "recreated":
            apply(.create(MirroredTopic(source: "m", sourceID: 8, settings: []), creation(2)))
        case "removed": apply(.remove("m"))
        default:
            apply(
                .add(Mirror(name: "m", clusterID: "c", topics: ["u"], groups: []), producerIDGap: 1)
            )
        }
        #expect(state.deletedCopies == [])
    }

    @Test("is retained by event 140, and released by event 141") func bytes() {
        #expect(MirrorChange(action: .retainPositions(first)).encoded == [140] + first.encoded)
        #expect(MirrorChange(action: .releasePositions(first)).encoded == [141] + first.encoded)
    }
}
