// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("The cluster's topics")
struct TopicsTests {
    private static let id = TopicID(high: 1, low: 1)
    private static let other = TopicID(high: 2, low: 2)

    private func create(
        _ partitions: [ReplicaSet], id: TopicID = id, name: String = "t"
    ) -> ClusterEvent {
        .topic(.create(id: id, name: name, partitions: partitions, settings: []))
    }

    @Test("of a cluster of one server lie on the founder")
    func oldTopics() throws {
        var state = ClusterState()
        state.apply(.topicCreated(id: Self.id, name: "t", partitionCount: 2, settings: []))
        state.apply(.partitionsAdded(id: Self.id, partitionCount: 3))
        // No partition is ever taken away, nor given to a topic that is gone.
        state.apply(.partitionsAdded(id: Self.id, partitionCount: 1))
        state.apply(.topicCreated(id: Self.other, name: "u", partitionCount: 1, settings: []))
        state.apply(.topicDeleted(id: Self.other))
        state.apply(.partitionsAdded(id: Self.other, partitionCount: 9))
        #expect(state.decide(.server(.found(store: StoreID(rawValue: 1), name: "a"))) == .server(1))
        let placement = Placement(ReplicaSet(voters: [1]))
        #expect(state.topic("t")?.placements == [placement, placement, placement])
        #expect(state.deletions.map(\.unconfirmed) == [[1]])
    }

    @Test("that two servers create at once go to the first in the log")
    func twoCreations() {
        let first = create([ReplicaSet(voters: [1])])
        let second = create([ReplicaSet(voters: [2])], id: Self.other)
        for (events, winner) in [([first, second], Self.id), ([second, first], Self.other)] {
            var state = cluster(of: 2)
            #expect(state.decide(events[0]) == .done)
            #expect(
                state.refusal(of: events[1])
                    == Fault(.topicExists, "topic t already exists"))
            #expect(state.topic("t")?.id == winner)
        }
    }

    @Test("exist already before anything else is wrong with them")
    func existsFirst() {
        var state = cluster(of: 1)
        state.apply(create([ReplicaSet(voters: [1])]))
        let again = create([ReplicaSet(voters: [9])], id: Self.other)
        #expect(state.refusal(of: again)?.code == .topicExists)
    }

    @Test("have up to 10,000 partitions from feature level 15, and 1,024 before")
    func largeTopics() {
        func sets(_ count: Int) -> [ReplicaSet] {
            Array(repeating: ReplicaSet(voters: [1]), count: count)
        }
        func grow(from first: UInt32, by count: Int) -> ClusterEvent {
            .topic(.addPartitions(id: Self.id, first: first, partitions: sets(count)))
        }
        var state = cluster(of: 1)
        state.start(1)
        state.apply(.server(.raiseFeatureLevel(to: 14)))
        #expect(state.refusal(of: create(sets(1025)))?.code == .invalidPartitionCount)
        #expect(state.decide(create(sets(1024))) == .done)
        #expect(state.refusal(of: grow(from: 1024, by: 1))?.code == .invalidPartitionCount)
        state.apply(.server(.raiseFeatureLevel(to: 15)))
        #expect(state.decide(grow(from: 1024, by: 8976)) == .done)
        #expect(state.refusal(of: grow(from: 10_000, by: 1))?.code == .invalidPartitionCount)
        #expect(ClusterEvent(ClusterEvent.state(state).encoded) == .state(state))
    }

    @Test("are refused without servers, names and numbers that fit")
    func refusals() {
        var state = cluster(of: 2)
        let good = ReplicaSet(voters: [1])
        let events: [(ClusterEvent, ErrorCode)] = [
            (create([good], name: "a/b"), .invalidTopicName),
            (create([]), .invalidPartitionCount),
            (create(Array(repeating: good, count: 1025)), .invalidPartitionCount),
            (create([good, ReplicaSet(voters: [3])]), .memberNotFound),
            (create([ReplicaSet(voters: [], learners: [1])]), .invalidArgument),
            (create([ReplicaSet(voters: [1], learners: [1])]), .invalidArgument),
            (create([ReplicaSet(voters: [1, 2, 1])]), .invalidArgument),
            (create([ReplicaSet(voters: Array(1...8))]), .invalidArgument),
            (
                .topicCreated(
                    id: Self.id, name: "t", partitionCount: Int(UInt32.max), settings: []),
                .invalidPartitionCount
            ),
            (.topicDeleted(id: Self.id), .topicNotFound),
            (.topicConfigured(id: Self.id, settings: []), .topicNotFound),
            (.partitionsAdded(id: Self.id, partitionCount: 1), .topicNotFound),
        ]
        for (event, code) in events { #expect(state.refusal(of: event)?.code == code) }
        state.apply(create([good]))
        #expect(state.refusal(of: create([good], name: "u"))?.code == .invalidArgument)
        state.apply(.topicDeleted(id: Self.id))
        #expect(state.refusal(of: create([good]))?.code == .invalidArgument, "the id is used up")
    }

    @Test("get the highest number of partitions that was asked for, in any order")
    func growth() {
        let one = ReplicaSet(voters: [1])
        let two = ReplicaSet(voters: [2])
        let toThree = ClusterEvent.topic(
            .addPartitions(id: Self.id, first: 1, partitions: [one, one]))
        let toFour = ClusterEvent.topic(
            .addPartitions(id: Self.id, first: 1, partitions: [two, two, two]))
        var state = cluster(of: 2)
        state.apply(create([one]))
        var reversed = state
        #expect(state.decide(toThree) == .done)
        #expect(state.decide(toFour) == .done)
        #expect(state.topic("t")?.placements.map(\.wanted) == [one, one, one, two])
        #expect(reversed.decide(toFour) == .done)
        #expect(
            reversed.refusal(of: toThree)
                == Fault(
                    .invalidPartitionCount,
                    "t has 4 partitions; the new count must be higher, not 3"))
        let gap = ClusterEvent.topic(.addPartitions(id: Self.id, first: 5, partitions: [one]))
        #expect(state.refusal(of: gap)?.code == .invalidPartitionCount)
    }

    @Test("keep a replica's assignment number until it has left and comes back")
    func assignments() throws {
        var state = cluster(of: 4)
        state.apply(create([ReplicaSet(voters: [1, 2, 3])]))
        func place(_ assignment: UInt32, _ voters: [UInt32]) -> ClusterEvent {
            .topic(
                .place(
                    id: Self.id, partition: 0, assignment: assignment, ReplicaSet(voters: voters)))
        }
        func replicas(_ state: ClusterState) -> [Placement.Replica]? {
            state.topic("t")?.placements[0].replicas
        }
        #expect(state.decide(place(1, [4, 1, 2])) == .done)
        #expect(state.refusal(of: place(1, [1]))?.code == .invalidArgument, "it was changed")
        #expect(
            replicas(state) == [
                Placement.Replica(server: 4, assignment: 2, role: .voter),
                Placement.Replica(server: 1, assignment: 1, role: .voter),
                Placement.Replica(server: 2, assignment: 1, role: .voter),
                Placement.Replica(server: 3, assignment: 1, role: .leaving),
            ])
        var early = state
        #expect(early.decide(place(2, [1, 2, 3])) == .done)
        #expect(replicas(early)?.map(\.assignment) == [1, 1, 1, 2], "its files are still there")
        let settled = ClusterEvent.topic(.settle(id: Self.id, partition: 0, assignment: 2))
        #expect(early.refusal(of: settled) != nil, "server 3 is wanted again")
        #expect(state.decide(settled) == .done)
        #expect(state.decide(place(2, [1, 2, 3])) == .done)
        #expect(replicas(state)?.map(\.assignment) == [1, 1, 3, 2])
        #expect(
            state.refusal(of: .topic(.settle(id: Self.id, partition: 1, assignment: 1)))?.code
                == .partitionNotFound)
    }

    @Test("keep the settings that two servers change at once")
    func settings() {
        func change(_ name: String, reset: [String] = []) -> ClusterEvent {
            .topic(
                .configure(
                    id: Self.id, set: [TopicOverride(name: name, value: "1")], reset: reset))
        }
        var state = cluster(of: 1)
        state.apply(create([ReplicaSet(voters: [1])]))
        var reversed = state
        for name in ["b", "a"] { #expect(state.decide(change(name)) == .done) }
        for name in ["a", "b"] { #expect(reversed.decide(change(name)) == .done) }
        #expect(state == reversed)
        #expect(state.topic("t")?.overrides.map(\.name) == ["a", "b"])
        #expect(state.decide(change("c", reset: ["a"])) == .done)
        #expect(state.topic("t")?.overrides.map(\.name) == ["b", "c"])
        state.apply(.topicConfigured(id: Self.id, settings: []))
        #expect(state.topic("t")?.overrides == [])
    }

    @Test("that were deleted are forgotten once no server has files of them")
    func deletions() {
        var state = cluster(of: 2)
        state.apply(create([ReplicaSet(voters: [1])]))
        state.apply(.topicDeleted(id: Self.id))
        #expect(state.topics.isEmpty)
        #expect(state.deleted == [Self.id])
        for _ in 1...2 {
            #expect(state.decide(.server(.filesAreGone(2, of: [Self.id]))) == .done)
            #expect(state.deletions.map(\.unconfirmed) == [[1]])
        }
        #expect(state.decide(.server(.filesAreGone(1, of: [Self.other, Self.id]))) == .done)
        #expect(state.deleted.isEmpty)
    }

    @Test("have the cluster's defaults, sorted")
    func defaults() {
        var state = cluster(of: 1)
        let settings = ["b", "a"].map { TopicOverride(name: $0, value: "1") }
        #expect(state.decide(.topic(.setDefaults(settings))) == .done)
        #expect(state.topicDefaults == settings.reversed())
    }
}
