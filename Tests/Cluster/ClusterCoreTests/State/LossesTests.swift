// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("Servers that are lost for good")
struct LossesTests {
    private let id = TopicID(high: 1, low: 1)

    private func state(_ count: Int, _ partitions: [ReplicaSet]) -> ClusterState {
        var state = cluster(of: count)
        state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
        return state
    }

    private func giveUp(_ lost: Set<UInt32>, in state: inout ClusterState) {
        for event in state.partings(from: lost) { #expect(state.decide(event) == .done) }
    }

    @Test("leave with their replicas, and the others stay")
    func partings() throws {
        var state = state(
            3, [ReplicaSet(voters: [2, 1, 3]), ReplicaSet(voters: [3], learners: [1])])
        giveUp([2, 3], in: &state)
        #expect(state.servers.map(\.number) == [1])
        let placements = try #require(state.topic("t")?.placements)
        #expect(placements.map(\.wanted) == [ReplicaSet(voters: [1]), ReplicaSet(voters: [1])])
        #expect(placements.allSatisfy { $0.replicas.count == 1 && !$0.isSettled })
        // The replica that is left is the same as before.
        #expect(placements.allSatisfy { $0.replicas[0].assignment == 1 })
        #expect(state.partings(from: [2, 3]).isEmpty)
    }

    @Test("are replaced by an empty replica where none is left")
    func replacements() throws {
        var state = state(4, [3, 4, 1].map { ReplicaSet(voters: [$0]) })
        let refusal = state.refusal(of: .server(.giveUp([3, 4])))
        #expect(refusal?.message == "all replicas of t-0 are on lost servers")
        giveUp([3, 4], in: &state)
        let placements = try #require(state.topic("t")?.placements)
        #expect(placements.map(\.wanted.voters) == [[2], [1], [1]])
        #expect(placements.map { $0.replicas[0].assignment } == [2, 2, 1])
    }

    @Test("leave the replicas that a move was about to remove, if there are no others")
    func moving() throws {
        var state = state(4, [ReplicaSet(voters: [1, 2])])
        state.apply(
            .topic(.place(id: id, partition: 0, assignment: 1, ReplicaSet(voters: [3, 4]))))
        giveUp([3, 4], in: &state)
        let placement = try #require(state.topic("t")?.placements.first)
        #expect(placement.wanted.voters == [1, 2] && placement.leaving.isEmpty)
    }

    @Test("may have given numbers and producer ids that nobody else knows")
    func gaps() throws {
        var state = state(2, [ReplicaSet(voters: [1])])
        let ids = state.decide(.server(.takeProducerIDs(1, count: 1000)))
        #expect(ids == .producerIDs(0..<1000))
        giveUp([2], in: &state)
        guard case .producerIDs(let next) = state.decide(.server(.takeProducerIDs(1, count: 1)))
        else { return #expect(Bool(false), "a server takes producer ids") }
        #expect(next.lowerBound > 1_000_000_000)
        let admission = ClusterEvent.server(
            .admit(store: StoreID(rawValue: 500), name: "new", silent: nil))
        #expect(state.decide(admission) == .server(13))
    }

    @Test("cannot be all servers; unknown ones are ignored")
    func limits() {
        var state = cluster(of: 2)
        #expect(state.refusal(of: .server(.giveUp([1, 2]))) != nil)
        #expect(state.partings(from: [1, 2]).isEmpty)
        let before = state.servers
        #expect(state.decide(.server(.giveUp([9]))) == .done)
        #expect(state.servers == before)
    }
}
