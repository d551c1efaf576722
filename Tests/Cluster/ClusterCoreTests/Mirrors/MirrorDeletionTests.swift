// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Testing

@testable import ClusterCore

@Suite("The records that a mirror may delete")
struct MirrorDeletionTests {
    private let first = TopicID(high: 0, low: 5)
    private let second = TopicID(high: 0, low: 6)
    private let promotion = MirroredTopic.Promotion(isForced: true, gap: 0, sourceEnds: [0])
    private var state = ClusterState()

    private var values: TopicSettings? {
        state.topic(id: first).map { TopicDefaults().settings(of: $0).values }
    }

    /// The time and the size of the first topic's retention.
    private var limits: [Int64?] { [values?.retentionMilliseconds, values?.retentionBytes] }

    init() {
        let mirror = Mirror(name: "m", clusterID: "c", topics: ["*"], groups: [])
        accept(.add(mirror, producerIDGap: 1))
        for (id, name) in [(first, "a"), (second, "b")] {
            let mirrored = MirroredTopic(source: "m", sourceID: 9, settings: Self.source("delete"))
            let partitions = [ReplicaSet(voters: [1])]
            accept(
                .create(mirrored, .create(id: id, name: name, partitions: partitions, settings: []))
            )
        }
    }

    private static func source(_ policy: String) -> [TopicOverride] {
        [
            .init(name: "cleanup.policy", value: policy),
            .init(name: "retention.bytes", value: "7"), .init(name: "retention.ms", value: "5"),
        ]
    }

    private mutating func accept(_ actions: MirrorChange.Action...) {
        for action in actions {
            for event in state.events(for: action, defaults: TopicDefaults()) {
                #expect(!state.decide(event).isRefused, "\(event)")
            }
        }
    }

    private mutating func refuse(_ action: MirrorChange.Action) {
        let before = state
        #expect(state.apply(ClusterEvent(mirror: action), request: nil).isRefused)
        #expect(state == before)
    }

    private mutating func set(_ name: String, _ value: String) {
        state.apply(
            .topic(.configure(id: first, set: [.init(name: name, value: value)], reset: [])))
    }

    private mutating func promote() {
        accept(.promote(first, promotion), .seal(first, floors: [0]), .finish(first))
    }

    // MARK: Abandoning

    @Test("the event has the same bytes as ever") func golden() {
        let event = ClusterEvent(mirror: .abandon("m", topics: [first], lastTerm: 7))
        let hex = "01 8a 0001 6d 00000001 0000000000000000 0000000000000005 0000000000000007"
        let bytes = event.encoded
        #expect(Hexadecimal.text(bytes) == hex.filter(\.isHexDigit))
        #expect(ClusterEvent(bytes) == event)
        #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
    }

    @Test("a topic that the event does not name keeps all topics") mutating func unnamed() {
        refuse(.abandon("m", topics: [first], lastTerm: 0))
        refuse(.abandon("other", topics: [first, second], lastTerm: 0))
        accept(.abandon("m", topics: [first, second], lastTerm: 0))
        #expect(state.topics.isEmpty && state.mirrors.isEmpty && state.deleted == [first, second])
    }

    @Test("a promotion that commits first keeps its topic") mutating func promoted() {
        let abandon = MirrorChange.Action.abandon("m", topics: [first, second], lastTerm: 0)
        accept(.promote(first, promotion))
        refuse(abandon)
        accept(.seal(first, floors: [0]))
        refuse(abandon)
        accept(.finish(first), abandon)
        #expect(state.topics.map(\.id) == [first] && state.mirrors.isEmpty)
    }

    @Test("later topics begin above the terms of the deleted ones") mutating func terms() {
        state.featureLevel = ClusterState.lastCopyLevel
        accept(.abandon("m", topics: [first, second], lastTerm: 100))
        #expect(state.termFloor > 100)
    }

    // MARK: Retention

    @Test(
        "one own limit replaces both of the source, also after the promotion",
        arguments: [("retention.ms", [9, -1]), ("retention.bytes", [-1, 9])] as [(String, [Int64?])]
    )
    mutating func ownLimit(name: String, expected: [Int64?]) {
        #expect(limits == [5, 7])
        set(name, "9")
        #expect(limits == expected)
        promote()
        #expect(limits == expected)
    }

    @Test("without own limits, a promoted topic has those of the source") mutating func copied() {
        promote()
        #expect(limits == [5, 7])
    }

    @Test("an own policy without retention does not follow the source's start")
    mutating func ownPolicy() {
        for (policy, follows) in [("compact", false), ("", false), ("compact,delete", true)] {
            set("cleanup.policy", policy)
            #expect(values?.mirror?.followsSource == follows)
        }
    }

    @Test("an own policy does not awaken the limits of a compacted source") mutating func dormant()
    {
        accept(.copy(first, settings: Self.source("compact")))
        set("cleanup.policy", "delete")
        promote()
        #expect(limits == [-1, -1])
    }

    @Test(
        "a topic with own retention or a tier does not become compacted with its source",
        arguments: [
            ("retention.ms", "9", false), ("remote.storage.enable", "true", false),
            ("segment.ms", "9000", true),
        ])
    mutating func compaction(name: String, value: String, compacts: Bool) {
        set(name, value)
        accept(.copy(first, settings: Self.source("compact")))
        #expect(values?.cleanupPolicy.compacts == compacts)
        #expect(state.topic(id: first)?.mirror?.tombstoneRetention != nil)
    }
}
