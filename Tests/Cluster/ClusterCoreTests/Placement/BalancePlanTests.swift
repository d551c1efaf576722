// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Testing

@Suite("Moves that even out servers")
struct BalancePlanTests {
    private static let id = TopicID(high: 1, low: 1)

    private func state(servers: Int, _ partitions: [ReplicaSet]) -> ClusterState {
        var state = cluster(of: servers)
        state.apply(
            .topic(.create(id: Self.id, name: "t", partitions: partitions, settings: [])))
        return state
    }

    private func moves(
        _ state: ClusterState, _ sizes: [Int], _ change: (inout ServerLoad) -> Void = { _ in }
    ) -> [BalancePlan.Move] {
        let loads = state.loads.map { load in
            var load = load
            change(&load)
            return load
        }
        return BalancePlan.moves(of: state, on: loads) { UInt64(sizes[$1]) }
    }

    /// Carries moves out, and lets the groups follow at once.
    private func carryOut(_ moves: [BalancePlan.Move], in state: inout ClusterState) {
        for change in BalancePlan.changes(for: moves, of: state) {
            #expect(state.decide(.topic(change)) == .done)
            guard case .place(let id, let partition, let assignment, _) = change else { continue }
            let settled = TopicChange.settle(
                id: id, partition: partition, assignment: assignment + 1)
            #expect(state.decide(.topic(settled)) == .done)
        }
    }

    @Test("give a new server its share, and nothing more")
    func newServer() {
        var state = state(
            servers: 4, Array(repeating: ReplicaSet(voters: [1, 2, 3]), count: 8))
        let sizes = Array(repeating: 1 << 30, count: 8)
        let moves = moves(state, sizes)
        #expect(moves.count == 6 && moves.allSatisfy { $0.to == 4 && $0.bytes == 1 << 30 })
        carryOut(moves, in: &state)
        #expect(state.loads.map(\.replicaCount) == [6, 6, 6, 6])
        #expect(self.moves(state, sizes).isEmpty)
    }

    @Test("exchange large partitions for small ones where the numbers are even")
    func exchanges() {
        let placements = [1, 1, 2, 2].map { ReplicaSet(voters: [$0]) }
        var state = state(servers: 2, placements)
        let sizes = [8 << 30, 8 << 30, 1 << 30, 1 << 30]
        let moves = moves(state, sizes)
        #expect(moves.count == 2 && moves.map(\.bytes).sorted() == [1 << 30, 8 << 30])
        carryOut(moves, in: &state)
        #expect(state.loads.map(\.replicaCount) == [2, 2])
        #expect(self.moves(state, sizes).isEmpty)
        #expect(self.moves(self.state(servers: 2, placements), [9, 9, 1, 1]).isEmpty, "too little")
    }

    @Test("avoid servers without space, those that do not answer, and those out of use")
    func limits() {
        let state = state(
            servers: 4, Array(repeating: ReplicaSet(voters: [1, 2, 3]), count: 8))
        let sizes = Array(repeating: 100, count: 8)
        #expect(moves(state, sizes) { if $0.number == 4 { $0.isSilent = true } }.isEmpty)
        #expect(moves(state, sizes) { if $0.number == 4 { $0.mode = .maintenance } }.isEmpty)
        let some = moves(state, sizes) {
            if $0.number == 4 { ($0.totalBytes, $0.freeBytes) = (1000, 450) }
        }
        #expect(some.count == 2, "200 of 1000 bytes stay free")
        let unknown = BalancePlan.moves(of: state, on: state.loads) { _, _ in nil }
        #expect(unknown.isEmpty, "no leader can be asked")
    }

    @Test("never make servers less even, end, and respect racks and disks", arguments: 0..<300)
    func properties(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let serverCount = Int.random(in: 2...7, using: &random)
        let rackCount = Int.random(in: 1...4, using: &random)
        let partitions = (0..<Int.random(in: 1...40, using: &random)).map { _ in
            let servers = (1...UInt32(serverCount)).shuffled(using: &random)
            return ReplicaSet(
                voters: Array(
                    servers.prefix(Int.random(in: 1...min(3, serverCount), using: &random))))
        }
        let sizes = partitions.map { _ in Int.random(in: 0...(4 << 30), using: &random) }
        var state = state(servers: serverCount, partitions)
        let disks = (0..<serverCount).map { _ in
            Int.random(in: (10 << 30)...(200 << 30), using: &random)
        }
        func rack(_ server: UInt32) -> String { "\(Int(server) % rackCount)" }
        func prepare(_ load: inout ServerLoad) {
            load.rack = rack(load.number)
            load.totalBytes = UInt64(disks[Int(load.number) - 1])
            load.freeBytes = load.totalBytes / 2
        }
        /// The unevenness of the numbers of replicas, then of the bytes.
        func unevenness() -> (Int, Double) {
            let placements = state.topic("t")?.placements ?? []
            let bytes = (1...UInt32(serverCount)).map { server in
                zip(placements, sizes).reduce(0.0) { sum, partition in
                    partition.0.wanted.servers.contains(server)
                        ? sum + Double(partition.1) / Double(1 << 30) : sum
                }
            }
            return (
                state.loads.reduce(0) { $0 + $1.replicaCount * $1.replicaCount },
                bytes.reduce(0) { $0 + $1 * $1 }
            )
        }
        func rackCounts() -> [Int] {
            (state.topic("t")?.placements ?? []).map { Set($0.wanted.servers.map(rack)).count }
        }
        let (before, racks) = (unevenness(), rackCounts())
        let moves = moves(state, sizes, prepare)
        for server in 1...UInt32(serverCount) {
            let added = moves.filter { $0.to == server }.reduce(0) { $0 + $1.bytes }
            let disk = UInt64(disks[Int(server) - 1])
            #expect(added == 0 || disk / 2 - added >= disk / 5)
        }
        carryOut(moves, in: &state)
        let after = unevenness()
        #expect(moves.isEmpty ? after == before : after < before)
        #expect(zip(racks, rackCounts()).allSatisfy { $0 <= $1 })
        #expect(
            (state.topic("t")?.placements ?? []).map(\.wanted.servers.count)
                == partitions.map(\.servers.count))
    }
}
