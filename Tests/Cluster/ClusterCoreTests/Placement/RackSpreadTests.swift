// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Faults
import Testing

@Suite("The spread of voters over racks")
struct RackSpreadTests {
    private static let racks = ["a", "a", "b", "b", "c", "c"]

    /// Six servers, and partitions with two of three replicas in rack a.
    private func crowded(partitions: Int = 1) -> RackedCluster {
        var cluster = RackedCluster(Self.racks)
        cluster.settle()
        cluster.create(Array(repeating: ReplicaSet(voters: [1, 2, 3]), count: partitions))
        return cluster
    }

    @Test("lets every group survive any rack after servers have joined", arguments: 0..<40)
    func growth(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let racks = seed % 2 == 0 ? Self.racks : Self.racks.shuffled(using: &random)
        var cluster = RackedCluster([racks[0]])
        try cluster.create(partitionCount: 4, id: .groupLog)
        for rack in racks.dropFirst() {
            try cluster.create(partitionCount: Int.random(in: 1...8, using: &random))
            cluster.join(rack)
            for _ in 0..<Int.random(in: 0...2, using: &random) { cluster.step() }
            if Bool.random(using: &random) { cluster.balance() }
        }
        cluster.settle()
        #expect(cluster.survivesEachRack && cluster.problems().isEmpty)
        #expect(cluster.groups.prefix(5).allSatisfy { $0.count == 5 })
        #expect(cluster.groups.dropFirst(5).allSatisfy { $0.count == 3 })
        cluster.balance()
        #expect(cluster.survivesEachRack && cluster.plan.isEmpty)
    }

    @Test("comes to rest in any cluster, and nothing else disturbs it", arguments: 0..<120)
    func properties(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let names = ["a", "b", "c", seed % 3 == 0 ? "" : "d"]
        let count = UInt32.random(in: 4...9, using: &random)
        var cluster = RackedCluster((1...count).map { _ in names.randomElement(using: &random)! })
        func draw(_ voters: Int) -> ReplicaSet {
            ReplicaSet(voters: Array((1...count).shuffled(using: &random).prefix(voters)))
        }
        cluster.create((0..<3).map { _ in draw(3) }, id: .groupLog)
        cluster.create((0..<8).map { _ in draw(3) })
        cluster.create((0..<3).map { _ in draw(4) }, replicas: 4)
        for _ in 0..<4 {
            (cluster.silent, cluster.lost, cluster.capacities) = ([], [], [:])
            for server in 1...count {
                let trouble = Int.random(in: 0..<16, using: &random)
                let mode: ServerMode =
                    trouble == 0 ? .maintenance : trouble == 1 ? .draining : .open
                cluster.state.apply(.server(.setMode(server, mode)))
                if trouble == 2 || trouble == 3 { cluster.silent.insert(server) }
                if trouble == 3 { cluster.lost.insert(server) }
                if trouble == 4 { cluster.capacities[server] = RackedCluster.full }
            }
            cluster.settle()
            #expect(cluster.problems().allSatisfy { $0.isWarning }, "status would wait in vain")
            guard cluster.silent.isEmpty, cluster.state.servers.allSatisfy({ $0.mode == .open })
            else { continue }
            try cluster.create(partitionCount: 2)
            #expect(cluster.plan.isEmpty, "new partitions are spread")
            cluster.balance()
            #expect(cluster.plan.isEmpty, "a balance is not undone")
            let (topic, wanted) = (try #require(cluster.state.topic("t1")), draw(3))
            let placement = topic.placements[0]
            let check = Result {
                try RackSpread(cluster.loads).checkMove(from: placement.wanted, to: wanted)
            }
            guard case .success = check else { continue }
            cluster.carryOut([
                .place(id: topic.id, partition: 0, assignment: placement.assignment, wanted)
            ])
            #expect(cluster.plan.isEmpty, "an accepted move is not undone")
        }
        (cluster.silent, cluster.lost, cluster.capacities) = ([], [], [:])
        for server in 1...count { cluster.state.apply(.server(.setMode(server, .open))) }
        cluster.settle()
        for voters in cluster.groups {
            let racks = voters.map(cluster.rack).filter { !$0.isEmpty }
            let most = racks.map { rack in racks.count { $0 == rack } }.max() ?? 0
            for server in 1...count where !voters.contains(server) && cluster.rack(server) != "" {
                #expect(racks.count { $0 == cluster.rack(server) } >= most - 1)
            }
        }
    }

    @Test("waits for servers that are silent, in maintenance, or without room")
    func obstacles() {
        var cluster = crowded()
        cluster.silent = [5]
        for capacity in [RackedCluster.full, ServerCapacity(replicasMax: 0)] {
            cluster.capacities[6] = capacity
            #expect(cluster.plan.isEmpty)
        }
        cluster.capacities = [:]
        #expect(cluster.plan.count == 1)
        for server in [2, 6] as [UInt32] {
            var cluster = cluster
            cluster.state.apply(.server(.setMode(server, .maintenance)))
            #expect(cluster.plan.isEmpty)
        }
        cluster.silent = [3]
        #expect(cluster.plan.isEmpty)
    }

    @Test("leaves room for repairs, and on the disks")
    func pace() {
        var cluster = crowded(partitions: 60)
        #expect(cluster.plan.count == PlacementPlan.movesMax / 2)
        for server in 1...3 as ClosedRange<UInt32> {
            cluster.capacities[server] = ServerCapacity(replicaBytes: 6000)
        }
        for server in 5...6 as ClosedRange<UInt32> {
            cluster.capacities[server] = ServerCapacity(totalBytes: 10000, freeBytes: 2250)
        }
        #expect(cluster.plan.count == 6, "three replicas of 100 bytes use up each server's room")
        for change in cluster.plan { cluster.state.apply(.topic(change)) }
        #expect(cluster.plan.isEmpty, "copies that are under way count")
    }

    @Test("moves nothing from or to servers without a rack")
    func withoutRacks() {
        for racks in [["", "", "", ""], ["", "", "", "a", "b"], ["a", "a", "b", ""]] {
            var cluster = RackedCluster(racks)
            cluster.create([ReplicaSet(voters: [1, 2, 3])])
            #expect(cluster.plan.isEmpty && cluster.problems().isEmpty)
        }
    }

    @Test("refuses a manual move that the controller would undo, now or later")
    func manualMoves() throws {
        var cluster = RackedCluster(Self.racks)
        func check(_ present: [UInt32], _ wanted: [UInt32]) throws(Fault) {
            try RackSpread(cluster.loads)
                .checkMove(from: ReplicaSet(voters: present), to: ReplicaSet(voters: wanted))
        }
        try check([1, 3, 5], [6, 2, 4])
        try check([1, 2, 3], [3, 2, 1])
        let fault = #expect(throws: Fault.self) { try check([1, 3, 5], [1, 2, 3]) }
        #expect(
            fault?.message
                == "rack a would have 2 of the partition's 3 replicas and rack c 0, so the "
                + "controller would move one again")
        #expect(throws: Fault.self) { try check([1, 2, 3], [1, 2, 4]) }
        cluster.silent = [5, 6]
        try check([1, 2, 3], [1, 2, 4])
        #expect(throws: Fault.self) { try check([1, 3, 5], [1, 2, 3]) }
        for server in [5, 6] as [UInt32] {
            cluster.state.apply(.server(.setMode(server, .draining)))
        }
        try check([1, 3, 5], [1, 2, 3])
    }

    @Test("is not undone by a balance that was planned before")
    func staleBalance() {
        var cluster = RackedCluster(Self.racks)
        cluster.create([ReplicaSet(voters: [1, 2, 3]), ReplicaSet(voters: [1, 2, 3])])
        let moves = BalancePlan.moves(of: cluster.state, on: cluster.loads) { _, _ in 1 }
            .filter { $0.from == 1 && $0.to == 4 }
        #expect(BalancePlan.changes(for: moves, of: cluster.state).count == 1)
        cluster.settle()
        cluster.carryOut(BalancePlan.changes(for: moves, of: cluster.state))
        #expect(cluster.survivesEachRack)
    }

    @Test("is an error in the status until the groups have their new voters")
    func status() {
        var cluster = crowded()
        let before = [[1, 2, 3]] + cluster.groups.dropFirst()
        cluster.settle()
        #expect(cluster.problems().isEmpty)
        let problems = cluster.problems(voters: before)
        #expect(
            problems.map(\.message) == [
                "the loss of rack a would take the metadata log, t0-0 offline"
            ])
        #expect(problems.map(\.isWarning) == [false])
    }

    @Test("is a warning where waiting does not help")
    func warnings() {
        var blocked = crowded()
        blocked.capacities = [5: RackedCluster.full, 6: RackedCluster.full]
        #expect(blocked.problems().map(\.isWarning) == [true])
        #expect(blocked.problems().first?.remedy.contains("20 %") == true)
        var old = RackedCluster(Self.racks, level: 3)
        old.controllers = [1, 2, 3]
        #expect(old.problems().map(\.isWarning) == [true], "an old controller moves nothing")
        var lopsided = RackedCluster(["a", "a", "a", "b", "c"])
        lopsided.settle()
        #expect(
            lopsided.problems().map(\.message) == [
                "the loss of rack a would take the metadata log offline"
            ]
        )
        #expect(lopsided.problems().map(\.isWarning) == [true])
        var two = RackedCluster(["a", "a", "b", "b"])
        two.settle()
        #expect(two.problems().isEmpty)
    }
}
