// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The cluster's servers")
struct ServersTests {
    private func start(
        _ incarnation: UInt64, mark: UInt64 = 1, level: UInt16 = 1
    ) -> ServerStart {
        ServerStart(
            incarnation: incarnation, mark: mark, peersAddress: "a:1", grpcAddress: "a:2",
            kafkaAddress: "a:3", rack: "", release: "1", featureLevel: level)
    }

    @Test("begin with the founder, whose store names the cluster")
    func founding() {
        var state = ClusterState()
        let store = StoreID(rawValue: 7)
        #expect(
            state.refusal(of: .server(.admit(store: store, name: "a", silent: nil))) != nil,
            "no cluster admits a server")
        #expect(state.decide(.server(.found(store: store, name: "a"))) == .server(1))
        #expect(state.clusterID == store)
        #expect(state.decide(.server(.found(store: store, name: "a"))) == .server(1))
        let other = ClusterEvent.server(.found(store: StoreID(rawValue: 8), name: "b"))
        #expect(state.refusal(of: other)?.code == .invalidArgument)
    }

    @Test("get numbers that are never given again, and known stores keep theirs")
    func numbers() {
        var state = cluster(of: 3)
        #expect(state.servers.map(\.number) == [1, 2, 3])
        let known = ClusterEvent.server(
            .admit(store: StoreID(rawValue: 102), name: "x", silent: nil))
        #expect(state.decide(known) == .server(2))
        #expect(state.server(2)?.name == "x")
        #expect(state.refusal(of: .server(.remove(3)))?.message == "server 3 has not been drained")
        state.apply(.server(.setMode(3, .draining)))
        #expect(state.decide(.server(.remove(3))) == .done)
        #expect(state.refusal(of: .server(.remove(3)))?.code == .memberNotFound)
        let again = ClusterEvent.server(
            .admit(store: StoreID(rawValue: 103), name: "c", silent: nil))
        #expect(state.decide(again) == .server(4))
    }

    @Test("hand over their replicas to a new store that has their name, if they are silent")
    func takeover() throws {
        var state = cluster(of: 3)
        let id = TopicID(high: 1, low: 1)
        let partitions = [
            ReplicaSet(voters: [2, 1, 3]), ReplicaSet(voters: [1], learners: [2]),
            ReplicaSet(voters: [3]),
        ]
        state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
        let first = ClusterEvent.server(.admit(store: StoreID(rawValue: 9), name: "b", silent: 2))
        let second = ClusterEvent.server(.admit(store: StoreID(rawValue: 8), name: "b", silent: 2))
        #expect(state.decide(first) == .server(4))
        #expect(state.refusal(of: second) != nil, "server 4 has the name now")
        let again = ClusterEvent.server(.admit(store: StoreID(rawValue: 9), name: "b", silent: nil))
        #expect(state.decide(again) == .server(4), "it did not get the answer")
        let placements = try #require(state.topic("t")).placements
        #expect(placements[0].wanted == ReplicaSet(voters: [4, 1, 3]))
        #expect(placements[0].leaving == [2])
        #expect(placements[0].replicas.map(\.assignment) == [2, 1, 1, 1])
        #expect(placements[1].wanted == ReplicaSet(voters: [1], learners: [4]))
        #expect(placements[2] == Placement(ReplicaSet(voters: [3])))
        #expect(state.refusal(of: .server(.remove(2))) != nil, "it may hold the only copy")
        for partition in 0...1 as ClosedRange<UInt32> {
            let settled = ClusterEvent.topic(.settle(id: id, partition: partition, assignment: 2))
            #expect(state.decide(settled) == .done)
        }
        #expect(state.decide(.server(.remove(2))) == .done)
    }

    @Test("are not replaced by a namesake if they may have the only copy of records")
    func onlyCopies() throws {
        func check(_ voters: [UInt32], without away: Set<UInt32>) throws -> ClusterState {
            var state = cluster(of: 4)
            let partitions = [ReplicaSet(voters: voters)]
            let id = TopicID(high: 1, low: 1)
            state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
            try state.checkReplaceable(2, without: away)
            return state
        }
        _ = try check([1], without: [2])
        #expect(throws: Fault.self) { try check([2], without: [2]) }
        #expect(throws: Fault.self) { try check([1, 2], without: [2]) }
        #expect(throws: Fault.self) { try check([1, 2, 3], without: [2, 3]) }
        var state = try check([1, 2, 3], without: [2, 4])
        let id = TopicID(high: 1, low: 1)
        func place(_ assignment: UInt32, _ voters: [UInt32]) {
            let wanted = ReplicaSet(voters: voters)
            state.apply(
                .topic(.place(id: id, partition: 0, assignment: assignment, wanted)))
        }
        place(1, [2])
        state.apply(.topic(.settle(id: id, partition: 0, assignment: 2)))
        place(2, [1, 2, 3])
        #expect(throws: Fault.self, "the others may have no records yet") {
            try state.checkReplaceable(2, without: [2])
        }
        state.apply(.topic(.settle(id: id, partition: 0, assignment: 3)))
        try state.checkReplaceable(2, without: [2])
    }

    @Test("are refused a name that another server has")
    func names() {
        var state = cluster(of: 2)
        let store = StoreID(rawValue: 9)
        for silent in [nil, 2] as [UInt32?] {
            let event = ClusterEvent.server(.admit(store: store, name: "a", silent: silent))
            #expect(state.refusal(of: event)?.message == "server 1 already has the name \"a\"")
        }
    }

    @Test("start with a higher incarnation each time, or are copies of a store")
    func incarnations() {
        var state = cluster(of: 2)
        #expect(state.decide(.server(.start(2, start(5)))) == .done)
        #expect(state.decide(.server(.start(2, start(5)))) == .done, "the same start again")
        let lower = state.refusal(of: .server(.start(2, start(4))))
        #expect(lower?.code == .dataDirectoryUnusable)
        let other = state.refusal(of: .server(.start(2, start(5, mark: 2))))
        #expect(other?.code == .dataDirectoryUnusable)
        #expect(state.decide(.server(.start(2, start(6, mark: 2)))) == .done)
        #expect(state.server(2)?.start == start(6, mark: 2))
        #expect(state.refusal(of: .server(.start(3, start(1))))?.code == .memberNotFound)
    }

    @Test("raise the feature level once all know it, and take no older release then")
    func featureLevels() {
        var state = cluster(of: 2)
        state.apply(.server(.start(1, start(1, level: 2))))
        #expect(state.refusal(of: .server(.raiseFeatureLevel(to: 2))) != nil, "2 has not started")
        state.apply(.server(.start(2, start(1, level: 1))))
        #expect(state.refusal(of: .server(.raiseFeatureLevel(to: 2))) != nil)
        #expect(state.decide(.server(.raiseFeatureLevel(to: 1))) == .done)
        state.apply(.server(.start(2, start(2, level: 2))))
        #expect(state.decide(.server(.raiseFeatureLevel(to: 2))) == .done)
        #expect(state.featureLevel == 2)
        #expect(state.refusal(of: .server(.raiseFeatureLevel(to: 1))) != nil)
        let old = state.refusal(of: .server(.start(2, start(3, level: 1))))
        #expect(old?.code == .unsupportedFormat)
    }

    @Test("stay while they have replicas, and one always stays")
    func removal() {
        var state = cluster(of: 2)
        let id = TopicID(high: 1, low: 1)
        let partitions = [ReplicaSet(voters: [1]), ReplicaSet(voters: [1], learners: [2])]
        state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
        #expect(
            state.refusal(of: .server(.remove(2)))?.message == "server 2 still has a replica")
        state.apply(.topicDeleted(id: id))
        #expect(state.deletions.map(\.unconfirmed) == [[1, 2]])
        state.apply(.server(.setMode(2, .draining)))
        #expect(state.refusal(of: .server(.setMode(1, .draining))) != nil, "one always stays")
        #expect(state.decide(.server(.remove(2))) == .done)
        #expect(state.deletions.map(\.unconfirmed) == [[1]], "nobody waits for a removed server")
        #expect(state.refusal(of: .server(.remove(1))) != nil)
    }

    @Test("are maintained only while each of their partitions keeps a majority")
    func maintenance() {
        var state = cluster(of: 3)
        let id = TopicID(high: 1, low: 1)
        let partitions = [ReplicaSet(voters: [1, 2, 3]), ReplicaSet(voters: [3], learners: [1])]
        state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
        let only = state.refusal(of: .server(.setMode(3, .maintenance)))
        #expect(only?.message.contains("t-1 would lose its majority") == true)
        #expect(state.decide(.server(.setMode(1, .maintenance))) == .done)
        let second = state.refusal(of: .server(.setMode(2, .maintenance)))
        #expect(second?.message.contains("t-0 would lose its majority") == true)
        state.apply(.server(.setMode(1, .open)))
        #expect(state.decide(.server(.setMode(2, .maintenance))) == .done)
    }

    @Test("never get the same producer ids, in whatever order they ask")
    func producerIDs() {
        for order in [[1, 2], [2, 1]] as [[UInt32]] {
            var state = cluster(of: 2)
            state.apply(.producerIDsReserved(upTo: 500))
            state.apply(.producerIDsReserved(upTo: 400))
            #expect(
                state.decide(.server(.takeProducerIDs(order[0], count: 10)))
                    == .producerIDs(500..<510))
            #expect(
                state.decide(.server(.takeProducerIDs(order[1], count: 20)))
                    == .producerIDs(510..<530))
            #expect(state.producerIDsEnd == 530)
            #expect(state.server(order[0])?.producerIDs == 500..<510)
            state.apply(.producerIDsReserved(upTo: Int64.max))
            #expect(state.refusal(of: .server(.takeProducerIDs(1, count: 1))) != nil)
        }
    }
}
