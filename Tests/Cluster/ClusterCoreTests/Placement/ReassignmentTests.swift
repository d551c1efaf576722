// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import ClusterCore

@Suite("Reassignments with another number of replicas")
struct ReassignmentTests {
    private static let id = TopicID(high: 1, low: 2)
    private var state = cluster(of: 3)

    init() {
        let partitions = Array(repeating: ReplicaSet(voters: [1, 2, 3]), count: 2)
        state.apply(.topic(.create(id: Self.id, name: "t", partitions: partitions, settings: [])))
    }

    private mutating func reassign(_ number: UInt32, to voters: [UInt32]) {
        let wanted = ReplicaSet(voters: voters)
        state.apply(.topic(.reassign(id: Self.id, partition: number, assignment: 1, wanted)))
        state.apply(.topic(.settle(id: Self.id, partition: number, assignment: 2)))
    }

    private var voters: [[UInt32]] { state.topics[0].placements.map(\.wanted.voters) }

    @Test("a partition keeps its own number until the topic's setting is changed")
    mutating func ownNumber() {
        reassign(0, to: [2])
        state.apply(
            .topic(.addPartitions(id: Self.id, first: 2, partitions: [ReplicaSet(voters: [3])])))
        #expect(voters == [[2], [1, 2, 3], [3]])
        #expect(PlacementPlan.changes(of: state).isEmpty)
        state.apply(.topic(.configure(id: Self.id, set: [], reset: ["replicas"])))
        for change in PlacementPlan.changes(of: state) { state.apply(.topic(change)) }
        #expect(voters.map(\.count) == [3, 3, 3])
    }

    @Test("the number that all partitions have becomes the topic's setting")
    mutating func commonNumber() {
        reassign(0, to: [2, 1])
        #expect(state.topics[0].replicaCount == .auto)
        reassign(1, to: [3, 1])
        #expect(state.topics[0].replicaCount == .fixed(2))
        #expect(ClusterEvent.state(state).encoded[1] == 48)
    }

    @Test("a snapshot has the numbers of partitions and the throttles")
    mutating func snapshot() {
        reassign(1, to: [2])
        state.apply(.server(.setThrottles([Throttle(server: 3, kind: .leader, bytesPerSecond: 9)])))
        let bytes = ClusterEvent.state(state).encoded
        #expect(bytes[1] == 51)
        #expect(bytes.suffix(20) == [0, 0, 0, 1, 0, 0, 0, 3, 1, 1, 0, 0, 0, 0, 0, 0, 0, 9, 0, 1])
        #expect(ClusterEvent(bytes) == .state(state))
        state.apply(.server(.giveUp([3])))
        #expect(state.throttles.isEmpty)
    }
}
