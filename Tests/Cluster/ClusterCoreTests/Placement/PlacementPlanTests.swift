// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

@Suite("Replicas of old partitions")
struct PlacementPlanTests {
    private static let id = TopicID(high: 1, low: 1)

    /// A cluster with a topic.
    private func state(
        servers: Int, partitions: [ReplicaSet], settings: [TopicOverride] = []
    ) -> ClusterState {
        var state = cluster(of: servers)
        state.apply(
            .topic(.create(id: Self.id, name: "t", partitions: partitions, settings: settings)))
        return state
    }

    /// Carries out a plan, and lets the groups follow at once.
    private func carryOut(_ changes: [TopicChange], in state: inout ClusterState) {
        for change in changes {
            #expect(state.decide(.topic(change)) == .done)
            guard case .place(let id, let partition, let assignment, _) = change else { continue }
            let settled = TopicChange.settle(
                id: id, partition: partition, assignment: assignment + 1)
            #expect(state.decide(.topic(settled)) == .done)
        }
    }

    /// Repeats planning until nothing is left to do, and returns the number of rounds.
    @discardableResult
    private func settle(
        _ state: inout ClusterState, silent: Set<UInt32> = [], lost: Set<UInt32> = []
    ) -> Int {
        for round in 0..<100 {
            let changes = PlacementPlan.changes(of: state, silent: silent, lost: lost)
            if changes.isEmpty { return round }
            carryOut(changes, in: &state)
        }
        Issue.record("the plan never ends")
        return 100
    }

    private func wanted(_ state: ClusterState) -> [ReplicaSet] {
        state.topic("t")?.placements.map(\.wanted) ?? []
    }

    @Test("get a copy on the second server and votes on three, led evenly")
    func growth() {
        var state = state(
            servers: 1, partitions: Array(repeating: ReplicaSet(voters: [1]), count: 9))
        #expect(PlacementPlan.changes(of: state).isEmpty)
        state.apply(.server(.admit(store: StoreID(rawValue: 102), name: "b", silent: nil)))
        settle(&state)
        #expect(wanted(state).allSatisfy { $0 == ReplicaSet(voters: [1], learners: [2]) })
        state.apply(.server(.admit(store: StoreID(rawValue: 103), name: "c", silent: nil)))
        #expect(
            PlacementPlan.changes(of: state, silent: [3]).isEmpty,
            "two votes would let the loss of either server stop the partition")
        settle(&state)
        #expect(wanted(state).allSatisfy { $0.voters.sorted() == [1, 2, 3] })
        for server in 1...3 as ClosedRange<UInt32> {
            #expect(wanted(state).count { $0.voters[0] == server } == 3)
        }
        let loads = state.loads
        #expect(loads.allSatisfy { $0.leaderCount == 3 && $0.replicaCount == 9 })
        state.apply(.server(.admit(store: StoreID(rawValue: 104), name: "d", silent: nil)))
        #expect(PlacementPlan.changes(of: state).isEmpty, "they stay where they are")
    }

    @Test("of one topic are led evenly, whatever else a server leads")
    func leadersOfTopics() {
        var state = state(
            servers: 3, partitions: Array(repeating: ReplicaSet(voters: [1]), count: 3))
        let more = Array(repeating: ReplicaSet(voters: [2]), count: 8)
        state.apply(
            .topic(
                .create(id: TopicID(high: 1, low: 2), name: "a", partitions: more, settings: [])))
        settle(&state)
        #expect(wanted(state).compactMap(\.voters.first).sorted() == [1, 2, 3])
    }

    @Test("leave a drained server, which can be removed then")
    func draining() {
        var state = state(
            servers: 4,
            partitions: [
                ReplicaSet(voters: [1, 2, 3]), ReplicaSet(voters: [2, 3, 4]),
                ReplicaSet(voters: [4]),
            ])
        state.apply(.server(.setMode(3, .draining)))
        settle(&state)
        #expect(wanted(state).allSatisfy { $0.voters.sorted() == [1, 2, 4] })
        #expect(state.decide(.server(.remove(3))) == .done)
        state.apply(.server(.setMode(4, .draining)))
        settle(&state)
        #expect(wanted(state).allSatisfy { $0.voters.sorted() == [1, 2] })
        #expect(state.decide(.server(.remove(4))) == .done)
        #expect(PlacementPlan.changes(of: state).isEmpty, "both copies keep their votes")
        state.apply(.server(.setMode(1, .draining)))
        settle(&state)
        #expect(wanted(state).allSatisfy { $0 == ReplicaSet(voters: [2]) })
        #expect(state.decide(.server(.remove(1))) == .done)
    }

    @Test("replace those of a lost server, if the others have a majority and a server is free")
    func lost() {
        var state = state(
            servers: 4, partitions: [ReplicaSet(voters: [1, 2, 3]), ReplicaSet(voters: [3])],
            settings: [TopicOverride(name: "replicas", value: "3")])
        #expect(
            PlacementPlan.changes(of: state, silent: [3]).isEmpty, "it may come back")
        #expect(PlacementPlan.changes(of: state, silent: [1, 2], lost: [1]).isEmpty)
        var maintained = state
        maintained.apply(.server(.setMode(2, .maintenance)))
        settle(&maintained, silent: [2], lost: [2])
        #expect(wanted(maintained)[0].voters.contains(2), "it comes back")
        settle(&state, lost: [3])
        #expect(wanted(state)[0].voters.sorted() == [1, 2, 4])
        #expect(wanted(state)[1] == ReplicaSet(voters: [3]), "nobody else has its records")
        #expect(PlacementPlan.changes(of: state, lost: [4]).count == 2)
        #expect(PlacementPlan.changes(of: state, lost: [3, 4]).isEmpty, "no server is free")
    }

    @Test("move in steps, and are sent elsewhere if their new server is lost")
    func steps() {
        var state = state(
            servers: 4, partitions: Array(repeating: ReplicaSet(voters: [1]), count: 120))
        let first = PlacementPlan.changes(of: state, silent: [4])
        #expect(first.count == PlacementPlan.movesMax)
        for change in first { state.apply(.topic(change)) }
        #expect(state.movingCount == PlacementPlan.movesMax)
        #expect(PlacementPlan.changes(of: state).isEmpty, "the groups have not followed yet")
        let redirected = PlacementPlan.changes(of: state, lost: [3])
        #expect(redirected.count == PlacementPlan.movesMax)
        for case .place(_, _, let assignment, let replicas) in redirected {
            #expect(assignment == 2)
            #expect(replicas.voters.sorted() == [1, 2, 4])
        }
    }

    @Test("are as many as the topic's setting says")
    func settings() {
        var state = state(
            servers: 5, partitions: [ReplicaSet(voters: [1, 2, 3])],
            settings: [TopicOverride(name: "replicas", value: "5")])
        settle(&state)
        #expect(wanted(state)[0].voters.count == 5)
        let less = [TopicOverride(name: "replicas", value: "2")]
        state.apply(.topic(.configure(id: Self.id, set: less, reset: [])))
        settle(&state)
        #expect(wanted(state)[0].voters.count == 2)
        state.apply(.topic(.configure(id: Self.id, set: [], reset: ["replicas"])))
        settle(&state)
        #expect(wanted(state)[0].voters.count == 3)
    }

    @Test("stay on a drained server while the others would have no majority")
    func drainWithoutMajority() {
        var state = state(servers: 3, partitions: [ReplicaSet(voters: [1, 2, 3])])
        state.apply(.server(.setMode(3, .draining)))
        #expect(PlacementPlan.changes(of: state, silent: [2]).isEmpty)
        #expect(PlacementPlan.changes(of: state).count == 1)
    }

    @Test("of the group log are five from five servers on, if these can catch up")
    func groupLog() {
        let three = [ReplicaSet(voters: [1, 2, 3])]
        var state = state(servers: 5, partitions: three)
        state.apply(.topic(.create(id: .groupLog, name: "__g", partitions: three, settings: [])))
        func voters() -> [UInt32]? {
            state.topic(id: .groupLog)?.placements[0].wanted.voters.sorted()
        }
        #expect(PlacementPlan.changes(of: state, silent: [5]).isEmpty)
        var repaired = state
        settle(&repaired, silent: [5], lost: [3])
        #expect(repaired.topic(id: .groupLog)?.placements[0].wanted.voters.sorted() == [1, 2, 4])
        for change in PlacementPlan.changes(of: state) { state.apply(.topic(change)) }
        #expect(voters() == [1, 2, 3, 4, 5])
        settle(&state, lost: [5])
        #expect(voters() == [1, 2, 3], "server 5 was lost before it had caught up")
        settle(&state)
        #expect(voters() == [1, 2, 3, 4, 5])
        #expect(wanted(state) == three)
        settle(&state, lost: [5])
        #expect(voters() == [1, 2, 3, 4, 5], "no server can take its place")
        state.apply(.server(.setMode(4, .draining)))
        settle(&state, silent: [2])
        #expect(voters() == [1, 3, 5])
        #expect(state.decide(.server(.remove(4))) == .done)
    }

    @Test("keep their number of votes in any cluster, and come to rest", arguments: 0..<200)
    func properties(seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        let count = UInt32.random(in: 1...7, using: &generator)
        let partitions = (0..<Int.random(in: 1...70, using: &generator)).map { _ in
            let servers = (1...count).shuffled(using: &generator)
            let voters = Int.random(in: 1...Int(count), using: &generator)
            let learners = Int.random(in: 0...(Int(count) - voters), using: &generator)
            return ReplicaSet(
                voters: Array(servers.prefix(voters)),
                learners: Array(servers.dropFirst(voters).prefix(learners)))
        }
        var state = state(servers: Int(count), partitions: partitions)
        for server in 1...count where Int.random(in: 0..<4, using: &generator) == 0 {
            let mode = ServerMode.allCases.randomElement(using: &generator)
            state.apply(.server(.setMode(server, try #require(mode))))
        }
        let silent = Set((1...count).filter { _ in Int.random(in: 0..<5, using: &generator) == 0 })
        let lost = silent.filter { _ in Bool.random(using: &generator) }
        let usable = state.servers.count { $0.mode != .draining }
        var rounds = 0
        while true {
            let changes = PlacementPlan.changes(of: state, silent: silent, lost: lost)
            #expect(changes == PlacementPlan.changes(of: state, silent: silent, lost: lost))
            if changes.isEmpty { break }
            rounds += 1
            try #require(rounds < 5, "it never comes to rest")
            let before = wanted(state)
            carryOut(changes, in: &state)
            for case .place(_, let partition, _, let next) in changes {
                let voters = before[Int(partition)].voters
                #expect(next.voters.count >= min(voters.count, usable))
                #expect(Set(next.servers).count == next.servers.count)
                let new = Set(next.servers).subtracting(before[Int(partition)].servers)
                #expect(new.isDisjoint(with: silent))
                #expect(new.allSatisfy { state.server($0)?.mode == .open })
            }
        }
        guard silent.isEmpty, state.servers.allSatisfy({ $0.mode != .maintenance }) else { return }
        for replicas in wanted(state) {
            #expect(replicas.servers.allSatisfy { state.server($0)?.mode == .open })
            #expect(replicas.voters.count >= (count < 3 ? 1 : min(3, usable)))
        }
    }
}
