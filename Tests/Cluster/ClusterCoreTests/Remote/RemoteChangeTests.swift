// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import ClusterCore

@Suite("Changes that concern the bucket")
struct RemoteChangeTests {
    private let topic = TopicID(high: 0, low: 5)
    private var state = cluster(of: 2)

    private func point(_ number: UInt64) -> RemoteState.Point {
        .init(name: PointName(number: number, random: 9), time: 20, oldestTime: 10)
    }

    private var restoration: Restoration {
        let seed = Restoration.Seed(
            log: LogID(topic: topic, partition: 0), server: 2, assignment: 2, term: 1001)
        return Restoration(
            source: StoreID(rawValue: 8), point: point(1).name, importsState: true, seeds: [seed])
    }

    private func creation(_ name: String, id: TopicID) -> ClusterEvent {
        .topic(.create(id: id, name: name, partitions: [ReplicaSet(voters: [1])], settings: []))
    }

    /// Applies changes, and checks that each one and the state after it survive their encoding.
    private mutating func accept(_ actions: RemoteChange.Action...) {
        for event in actions.map(ClusterEvent.init) {
            #expect(!state.decide(event).isRefused, "\(event)")
            #expect(ClusterEvent.state(state).encoded[1] == 55)
            for event in [event, .state(state)] {
                let bytes = event.encoded
                #expect(ClusterEvent(bytes) == event)
                #expect(bytes.indices.allSatisfy { ClusterEvent(Array(bytes[..<$0])) == nil })
            }
        }
    }

    private mutating func refuse(_ actions: RemoteChange.Action...) {
        for action in actions {
            #expect(state.refusal(of: ClusterEvent(action)) != nil, "\(action)")
        }
    }

    @Test("keep the first token and the newest announced points") mutating func points() {
        #expect(ClusterEvent.state(state).encoded[1] < 55)
        accept(.found(token: 1), .found(token: 2))
        for number in 1...3 as ClosedRange<UInt64> {
            refuse(.keep(point(number), countMax: 2))
            accept(.announce(number: number), .keep(point(number), countMax: 2))
            refuse(.announce(number: number), .keep(point(number), countMax: 2))
        }
        #expect(state.remote.token == 1 && state.remote.points == [point(2), point(3)])
        let names = [point(1).name, point(3).name, PointName(number: 3, random: 0), point(4).name]
        #expect(names.map(state.remote.isForeign) == [false, false, true, true])
    }

    @Test("announce no point between a dispute and the adoption") mutating func dispute() {
        accept(.announce(number: 1), .keep(point(1), countMax: 2), .dispute)
        refuse(.announce(number: 2))
        accept(.adopt(lastNumber: 7))
        #expect(state.remote.points.isEmpty)
        refuse(.announce(number: 7))
        accept(.announce(number: 8))
    }

    @Test("import a state once all replicas are built") mutating func importing() throws {
        var source = cluster(of: 1)
        source.apply(creation("orders", id: topic))
        source.apply(.producerIDsReserved(upTo: 1000))
        state.apply(creation("early", id: TopicID(high: 0, low: 6)))
        accept(.begin(attempt: 1, restoration))
        #expect(
            state.refusal(of: creation("late", id: TopicID(high: 0, low: 7)))?.code == .overloaded)
        #expect(state.refusal(of: .server(.takeProducerIDs(1, count: 1)))?.code == .overloaded)
        refuse(
            .begin(attempt: 1, restoration), .built(attempt: 2, seeds: [0]),
            .finish(attempt: 1, imported: source))
        accept(.built(attempt: 1, seeds: [0, 99]))
        refuse(.finish(attempt: 1, imported: nil))
        accept(.finish(attempt: 1, imported: source))
        #expect(state.topics.map(\.name) == ["orders"] && state.servers.count == 2)
        #expect(state.topics.first?.placements[0].replicas.map(\.server) == [2])
        #expect(state.producerIDsEnd > 1000 && state.remote.ancestors == [restoration.source])
        refuse(.finish(attempt: 1, imported: source), .begin(attempt: 2, restoration))
    }

    @Test("halt and abort a restore, whose folders are then obsolete") mutating func aborting() {
        var skipping = restoration
        skipping.skipsMissing = true
        accept(
            .begin(attempt: 1, skipping), .halt(attempt: 1, reason: "a"),
            .halt(attempt: 1, reason: "b"))
        #expect(state.remote.restoration?.obstacle == "a")
        refuse(.abort(attempt: 2), .halt(attempt: 2, reason: "c"))
        accept(.abort(attempt: 1))
        refuse(.abort(attempt: 1), .built(attempt: 1, seeds: [0]))
        #expect(
            [2, 3].map { state.remote.aborted.hasBuilt(topic, assignment: $0) } == [true, false])
        #expect(!state.decide(creation("late", id: TopicID(high: 0, low: 7))).isRefused)
    }

    @Test("keep the replicas of a partition whose restore is aborted")
    mutating func abortingRecovery() {
        state.apply(creation("orders", id: topic))
        var recovery = restoration
        recovery.importsState = false
        accept(.begin(attempt: 1, recovery), .abort(attempt: 1))
        let placement = state.topics[0].placements[0]
        #expect(
            placement.replicas.map(\.server) == [1] && placement.assignment == 2
                && placement.isSettled)
        #expect(!state.remote.aborted.hasBuilt(topic, assignment: 1))
    }

    @Test("remember lost objects until a check finds the log intact") mutating func findings() {
        var loss = ArchiveLoss(log: LogID(topic: topic, partition: 1), reason: "r")
        (loss.keeper, loss.unreadable, loss.silentServers) = (
            .init(server: 2, offsets: 1..<2), 3..<4, [6]
        )
        loss.damaged = [.init(random: 7, block: 8)]
        let other = ArchiveLoss(log: LogID(topic: topic, partition: 0), reason: "s")
        accept(.findings([loss], intact: []), .findings([other], intact: []))
        #expect(state.remote.losses == [other, loss])
        accept(.findings([], intact: [other.log]))
        #expect(state.remote.loss(of: loss.log) == loss && state.remote.loss(of: other.log) == nil)

        let id: [UInt8] = Array(repeating: 0, count: 15) + [5]
        let fields: [[UInt8]] = [
            [1, 120, 0, 0, 0, 1], id, [0, 0, 0, 1], [0, 1, 114], [0, 0, 0, 2],
            [0, 0, 0, 0, 0, 0, 0, 1], [0, 0, 0, 0, 0, 0, 0, 2], [0, 0, 0, 0, 0, 0, 0, 3],
            [0, 0, 0, 0, 0, 0, 0, 4], [0, 0, 0, 1, 0, 0, 0, 6],
            [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 8], [0, 0, 0, 1], id, [0, 0, 0, 0],
        ]
        #expect(
            ClusterEvent(.findings([loss], intact: [other.log])).encoded == Array(fields.joined()))
        #expect(
            ClusterEvent(.halt(attempt: 1, reason: "r")).encoded == [1, 126, 0, 0, 0, 1, 0, 1, 114])
        #expect(ClusterEvent(.abort(attempt: 1)).encoded == [1, 127, 0, 0, 0, 1])
    }

    @Test("import nothing into a cluster that has issued producer ids") mutating func used() {
        state.apply(.producerIDsReserved(upTo: 1000))
        refuse(.begin(attempt: 1, restoration))
    }

    @Test(
        "of a topic's settings neither abandon nor compact archived records",
        arguments: [
            ("delete", ["remote.storage.enable": "false"], false),
            (
                "delete",
                ["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"], true
            ),
            ("delete", ["remote.log.copy.disable": "true"], true),
            ("delete", ["cleanup.policy": "compact,delete"], false),
            ("compact", ["cleanup.policy": "compact,delete"], true),
            ("compact", ["cleanup.policy": "delete"], true),
        ])
    func settings(policy: String, changes: [String: String], isAllowed: Bool) throws {
        var before = TopicSettings()
        try before.set("cleanup.policy", to: policy)
        try before.set("remote.storage.enable", to: "true")
        var after = before
        for (name, value) in changes { try after.set(name, to: value) }
        #expect(((try? after.checkRemoteChange(from: before)) != nil) == isAllowed)
        try after.checkRemoteChange(from: TopicSettings())
    }
}
