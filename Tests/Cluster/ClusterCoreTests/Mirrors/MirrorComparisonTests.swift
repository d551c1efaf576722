// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@testable import ClusterCore

@Suite("The copies that a promotion must compare with their source")
struct MirrorComparisonTests {
    private let id = TopicID(high: 0, low: 5)
    private var state = ClusterState()

    private var copy: MirroredTopic? { state.topic(id: id)?.mirror }

    /// Creates a copy with three partitions.
    private mutating func create(retention: Int64?) {
        let mirror = Mirror(name: "m", clusterID: "c", topics: ["*"], groups: [])
        let mirrored = MirroredTopic(source: "m", sourceID: 9, settings: Self.source(retention))
        let partitions = Array(repeating: ReplicaSet(voters: [1]), count: 3)
        commit(.add(mirror, producerIDGap: 1))
        commit(.create(mirrored, .create(id: id, name: "t", partitions: partitions, settings: [])))
    }

    /// The settings of a source that keeps tombstones for a time, or does not compact if it is `nil`.
    private static func source(_ retention: Int64?) -> [TopicOverride] {
        [
            .init(name: "cleanup.policy", value: retention == nil ? "delete" : "compact"),
            .init(name: "delete.retention.ms", value: "\(retention ?? 5000)"),
        ]
    }

    private mutating func commit(_ action: MirrorChange.Action) {
        for event in state.events(for: action, defaults: TopicDefaults()) { state.apply(event) }
    }

    @Test(
        "each change of the time for which tombstones stay requires a comparison, without a fetch",
        arguments: [(0, 9000), (5000, 9000), (9000, 5000), (5000, nil), (nil, 5000)]
            as [(Int64?, Int64?)])
    mutating func change(from former: Int64?, to retention: Int64?) {
        create(retention: former)
        commit(.copy(id, settings: Self.source(retention)))
        #expect(copy?.tombstoneRetention == retention)
        #expect(copy?.needsComparison == true)
        commit(.copy(id, settings: Self.source(former)))
        #expect(copy?.stops.map(\.awaitsComparison) == [true, true, true])
    }

    @Test("each partition finds only its own stop")
    mutating func lookup() {
        create(retention: 5000)
        commit(.stop(id, MirrorStop(.stale, of: 1, "one")))
        #expect((0..<3).map { copy?.stop(of: $0)?.reason } == [nil, "one", nil])
        commit(.stop(id, MirrorStop(.diverged, of: 0, "zero")))
        commit(.stop(id, MirrorStop(.stale, of: 0, "ignored")))
        #expect((0..<3).map { copy?.stop(of: $0)?.reason } == ["zero", "one", nil])
    }

    @Test("a change of another setting requires no comparison")
    mutating func otherSetting() {
        create(retention: 5000)
        commit(.copy(id, settings: Self.source(5000) + [.init(name: "segment.ms", value: "9000")]))
        #expect(copy?.settings.count == 3)
        #expect(copy?.needsComparison == false)
    }

    @Test(
        "a change leaves a stopped partition stopped, and an earlier acceptance does not cover it")
    mutating func stoppedPartitions() {
        create(retention: 5000)
        commit(.stop(id, MirrorStop(.stale, of: 0, "accepted")))
        commit(.accept(id, time: 7))
        commit(.stop(id, MirrorStop(.stale, of: 1, "waiting")))
        commit(.copy(id, settings: Self.source(9000)))
        #expect(copy?.stops.map(\.holds) == [false, true, false])
        #expect(copy?.stops.map(\.awaitsComparison) == [true, false, true])
    }
}
