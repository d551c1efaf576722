// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import Testing

@testable import ClusterCore

@Suite("Changes of mirrors")
struct MirrorChangeTests {
    private let id = TopicID(high: 0, low: 5)
    private let mirror = Mirror(name: "m", clusterID: "c", topics: ["t*"], groups: ["g"])
    private let mirrorHex = "0001 6d 0001 63 00000001 0002 742a 00000001 0001 67 00"
    private let mirroredHex = "0001 6d 0000000000000000 0000000000000009 0000 00 00000000"
    private let promotion = MirroredTopic.Promotion(isForced: true, gap: 2, sourceEnds: [3, 4])
    private var state = cluster(of: 2)

    private var mirrored: MirroredTopic? { state.topic("t")?.mirror }

    private func creation(_ name: String = "t", _ settings: [TopicOverride] = [])
        -> MirrorChange.Action
    {
        .create(
            MirroredTopic(source: "m", sourceID: 9, settings: settings),
            .create(
                id: id, name: name, partitions: [1, 2].map { ReplicaSet(voters: [$0]) },
                settings: []))
    }

    /// Applies changes, and checks that each one and the state after it survive their encoding.
    private mutating func accept(_ actions: MirrorChange.Action...) {
        for event in actions.map(ClusterEvent.init(mirror:)) {
            #expect(!state.decide(event).isRefused, "\(event)")
            #expect(ClusterEvent.state(state).encoded[1] == 56)
            for event in [event, .state(state)] {
                let bytes = event.encoded
                #expect(ClusterEvent(bytes) == event)
                #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
            }
        }
    }

    private mutating func refuse(_ actions: MirrorChange.Action...) {
        for action in actions {
            #expect(state.refusal(of: ClusterEvent(mirror: action)) != nil, "\(action)")
        }
    }

    @Test("have the same bytes as ever") mutating func golden() {
        let topic = "0000000000000000 0000000000000005"
        let ends = "00000002 0000000000000003 0000000000000004"
        let replicas = "00000002 00000001 00000001 00000000 00000001 00000002 00000000"
        let stop = MirrorStop(.stale, of: 1, at: 2, hasOpenTransaction: true, "r")
        let golden: [(MirrorChange.Action, String)] = [
            (.add(mirror, producerIDGap: 256), "80 \(mirrorHex) 0000000000000100"),
            (.setPaused("m", true), "81 0001 6d 01"),
            (.remove("m"), "82 0001 6d"),
            (creation(), "83 \(mirroredHex) 20 \(topic) 0001 74 \(replicas) 0000"),
            (.copy(id, settings: [.init(name: "a", value: "b")]), "84 \(topic) 0001 000161 000162"),
            (
                .stop(id, stop),
                "85 \(topic) 00000001 01 0000000000000002 01 000172 ffffffffffffffff"
            ),
            (.accept(id, time: 7), "86 \(topic) 0000000000000007"),
            (.promote(id, promotion), "87 \(topic) 01 0000000000000002 \(ends)"),
            (.seal(id, floors: [3, 4]), "88 \(topic) \(ends)"),
            (.finish(id), "89 \(topic)"),
        ]
        for (action, hex) in golden {
            let event = ClusterEvent(mirror: action)
            #expect(Hexadecimal.text(event.encoded) == "01" + hex.filter(\.isHexDigit))
            #expect(ClusterEvent(event.encoded) == event)
        }
        #expect(ClusterEvent.state(state).encoded[1] < 56)
        accept(.add(mirror, producerIDGap: 256), creation())
        let end = "0000000000000100 00000001 \(mirrorHex) 01 \(mirroredHex)".filter(\.isHexDigit)
        #expect(Hexadecimal.text(ClusterEvent.state(state).encoded).hasSuffix(end))
    }

    @Test("leave out producer ids once for each mirror, and for good") mutating func producerIDs() {
        state.apply(.producerIDsReserved(upTo: 1000))
        refuse(.add(mirror, producerIDGap: .max))
        var wider = mirror
        wider.topics = ["*"]
        accept(.add(mirror, producerIDGap: 500), .add(wider, producerIDGap: 500))
        #expect(state.mirrors == [wider])
        let other = Mirror(name: "m", clusterID: "other", topics: ["*"], groups: [])
        refuse(.add(other, producerIDGap: 1))
        accept(.remove("m"))
        #expect(state.producerIDsStart == 1500 && state.producerIDsEnd == 1500)
    }

    @Test("create only topics that a running mirror covers") mutating func creating() {
        refuse(creation())
        accept(.add(mirror, producerIDGap: 1), .setPaused("m", true))
        refuse(creation())
        accept(.setPaused("m", false))
        refuse(creation("other"))
        accept(creation())
        refuse(creation())
    }

    @Test("take each phase once, in order, for all partitions") mutating func phases() {
        let seal = MirrorChange.Action.seal(id, floors: [3, 4])
        accept(.add(mirror, producerIDGap: 1), creation())
        refuse(seal, .finish(id), .promote(id, .init(isForced: true, gap: 0, sourceEnds: [3])))
        accept(.promote(id, promotion))
        refuse(.promote(id, promotion), .finish(id), .seal(id, floors: [3]))
        refuse(.copy(id, settings: []), .stop(id, MirrorStop(.stale, of: 0, "")))
        accept(seal)
        refuse(seal, .remove("m"))
        accept(.finish(id))
        #expect(mirrored?.phase == .promoted && state.topic("t")?.isMirror == false)
        accept(.remove("m"))
        #expect(mirrored == nil && state.topic("t") != nil)
    }

    @Test("accept a loss, unless a transaction is open or the source has diverged")
    mutating func stops() {
        accept(.add(mirror, producerIDGap: 1), creation())
        refuse(.stop(id, MirrorStop(.stale, of: 2, "")))
        accept(
            .stop(id, MirrorStop(.stale, of: 1, hasOpenTransaction: true, "")),
            .stop(id, MirrorStop(.overtaken, of: 0, "")), .accept(id, time: 7))
        #expect(mirrored?.stops.map(\.acceptTime) == [7, nil])
        accept(
            .stop(id, MirrorStop(.diverged, of: 0, "")), .stop(id, MirrorStop(.stale, of: 0, "")),
            .accept(id, time: 8))
        #expect(mirrored?.stop(of: 0) == MirrorStop(.diverged, of: 0, ""))
        accept(.stop(id, MirrorStop(.diverged, of: nil, "recreated")))
        #expect(mirrored?.stop(of: 1)?.reason == "recreated")
    }

    @Test("put copied settings below local ones, and keep them after the promotion")
    mutating func settings() throws {
        func values() throws -> TopicSettings {
            TopicDefaults().settings(of: try #require(state.topic("t"))).values
        }
        let (policy, copied, own) = (
            TopicOverride(name: "cleanup.policy", value: "compact"),
            TopicOverride(name: "retention.ms", value: "5"),
            TopicOverride(name: "retention.ms", value: "9")
        )
        accept(.add(mirror, producerIDGap: 1), creation("t", [copied]))
        #expect(try values().retentionMilliseconds == 5 && values().mirror?.followsSource == true)
        state.apply(.topic(.configure(id: id, set: [own], reset: [])))
        accept(.copy(id, settings: [copied, policy]))
        #expect(try values().retentionMilliseconds == 9 && values().mirror?.followsSource == false)
        accept(.promote(id, promotion), .seal(id, floors: [3, 4]), .finish(id), .remove("m"))
        #expect(state.topic("t")?.overrides == [policy, own])
    }

    @Test("keep the highest known end of each partition until the promotion")
    mutating func knownEnds() {
        func end(_ partition: UInt32, _ offset: Int64) -> MirrorChange.Action {
            .recordEnds(id, [.init(partition: partition, offset: offset)])
        }
        let hex = "01 92 0000000000000000 0000000000000005 00000001 00000001 0000000000000009"
        #expect(
            Hexadecimal.text(ClusterEvent(mirror: end(1, 9)).encoded) == hex.filter(\.isHexDigit))
        accept(.add(mirror, producerIDGap: 1), creation(), end(1, 9), end(1, 7))
        refuse(end(2, 1))
        let stored = "0000 80 00000000 00000002 0000000000000000 0000000000000009"
        #expect(
            Hexadecimal.text(ClusterEvent.state(state).encoded).hasSuffix(
                stored.filter(\.isHexDigit)))
        accept(.promote(id, promotion))
        refuse(end(1, 10))
        #expect(mirrored?.knownEnd(of: 1) == 9)
        accept(.seal(id, floors: [3, 9]), .finish(id))
        #expect(mirrored?.knownEnds == [])
    }

    @Test("replace the start time with the patterns") mutating func startTime() {
        var timed = mirror
        timed.startTime = 7
        #expect(Hexadecimal.text(timed.encoded).hasSuffix("67" + "02" + "0000000000000007"))
        #expect(timed.isSelective && !mirror.isSelective)
        accept(.add(mirror, producerIDGap: 1), .add(timed, producerIDGap: 1), .setPaused("m", true))
        #expect(state.mirrors.map(\.startTime) == [7])
        accept(.add(mirror, producerIDGap: 1))
        #expect(state.mirrors.map(\.startTime) == [nil] && state.mirrors[0].omitsOldRecords)
    }

    @Test("have exclusions that win in any order") func exclusions() throws {
        var mirror = mirror
        for patterns in [["a*", "!*b"], ["!*b", "a*", "ab"]] {
            mirror.topics = patterns
            try mirror.check()
            #expect(["a", "ab", "aba", "c"].filter(mirror.covers) == ["a", "aba"])
            #expect(mirror.isSelective)
        }
        #expect(Mirror.unmatched(["a*", "c", "!d"], among: ["a"]) == ["c"])
        for patterns in [["!a"], ["*", "!"], ["*", "!!a"]] {
            mirror.topics = patterns
            #expect(throws: Fault.self) { try mirror.check() }
        }
    }

    @Test("have patterns that match whole names, and no internal topic") func patterns() {
        let names = ["a", "aa", "ab", "aba", "abba", "ba", "__a"]
        let expected = [
            ("a", ["a"]), ("a*", ["a", "aa", "ab", "aba", "abba"]), ("a*a", ["aa", "aba", "abba"]),
            ("*b*b*", ["abba"]), ("**a", ["a", "aa", "aba", "abba", "ba"]), ("__a", []),
        ]
        var mirror = mirror
        for (pattern, covered) in expected {
            mirror.topics = [pattern]
            #expect(names.filter(mirror.covers) == covered, "\(pattern)")
        }
        for patterns in [[], [""], ["a b"], ["a.+"]] {
            mirror.topics = patterns
            #expect(throws: Fault.self) { try mirror.check() }
        }
    }
}
