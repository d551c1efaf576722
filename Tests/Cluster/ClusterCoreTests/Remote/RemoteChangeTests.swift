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
