// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Faults
import Testing

@Suite("Replicas of new partitions")
struct PlacementChoiceTests {
    private func servers(_ count: Int) -> [ServerLoad] {
        (0..<count).map { ServerLoad(number: UInt32($0 + 1)) }
    }

    private func choose(
        _ count: Int, _ replicas: ReplicaCount, on servers: [ServerLoad]
    ) throws(Fault) -> [ReplicaSet] {
        try Placement.choose(partitionCount: count, replicas: replicas, on: servers)
    }

    @Test("are one voter on one or two servers, and three from three on")
    func auto() throws {
        #expect(try choose(1, .auto, on: servers(1)) == [ReplicaSet(voters: [1])])
        #expect(
            try choose(2, .auto, on: servers(2)) == [
                ReplicaSet(voters: [1], learners: [2]), ReplicaSet(voters: [2], learners: [1]),
            ])
        for count in 3...9 {
            let chosen = try choose(1, .auto, on: servers(count))[0]
            #expect(chosen.voters.count == 3 && chosen.learners.isEmpty)
        }
    }

    @Test("are refused where they need more servers than there are")
    func tooFew() {
        let few = #expect(throws: Fault.self) { try choose(1, .fixed(3), on: servers(2)) }
        #expect(
            few
                == Fault(
                    .invalidSetting, "replication factor 3 exceeds the number of servers (2)"))
        for count in [0, 8, Int.min, Int.max] {
            #expect(throws: Fault.self) { try choose(1, .fixed(count), on: servers(9)) }
        }
        #expect(throws: Fault.self) { try choose(1, .auto, on: []) }
        #expect(throws: Fault.self) { try choose(10_001, .auto, on: servers(1)) }
        var drained = servers(3)
        drained[0].mode = .draining
        let used = #expect(throws: Fault.self) { try choose(1, .fixed(3), on: drained) }
        #expect(used?.message.contains("available servers (2 of 3)") == true)
    }

    @Test("avoid drained servers, those in maintenance and full disks")
    func limits() throws {
        var load = servers(6)
        load[0].mode = .maintenance
        load[1].mode = .draining
        (load[2].totalBytes, load[2].freeBytes) = (1000, 199)
        (load[3].totalBytes, load[3].freeBytes) = (1000, 200)
        for chosen in try choose(20, .auto, on: load) {
            #expect(chosen.voters.sorted() == [4, 5, 6])
        }
        load[5].mode = .draining
        #expect(
            try choose(1, .auto, on: load)[0].voters.sorted() == [3, 4, 5],
            "a replica less would be worse")
    }

    @Test("go to full disks where all are full")
    func fullDisks() throws {
        var load = servers(3)
        for index in load.indices { (load[index].totalBytes, load[index].freeBytes) = (1000, 10) }
        #expect(try choose(1, .auto, on: load)[0].voters.count == 3)
        load[0].mode = .maintenance
        load[1].mode = .maintenance
        #expect(try choose(1, .auto, on: load) == [ReplicaSet(voters: [3])])
    }

    @Test("prefer other racks, then servers that answer, have few replicas, few bytes, much space")
    func order() throws {
        var load = servers(4)
        for (index, rack) in ["a", "a", "a", "b"].enumerated() { load[index].rack = rack }
        load[3].replicaCount = 100
        load[0].replicaCount = 1
        #expect(try choose(1, .fixed(2), on: load)[0].servers.sorted() == [2, 4])
        load[1].isSilent = true
        #expect(try choose(1, .fixed(2), on: load)[0].servers.sorted() == [3, 4])
        (load[2].totalBytes, load[2].freeBytes) = (1000, 500)
        load[1].isSilent = false
        #expect(try choose(1, .fixed(2), on: load)[0].servers.sorted() == [2, 4])
        (load[1].totalBytes, load[1].freeBytes) = (1000, 400)
        #expect(try choose(1, .fixed(2), on: load)[0].servers.sorted() == [3, 4])
        load[2].replicaBytes = 1
        #expect(try choose(1, .fixed(2), on: load)[0].servers.sorted() == [2, 4])
    }

    @Test("are led by servers that answer")
    func silentLeaders() throws {
        var load = servers(3)
        load[0].isSilent = true
        let chosen = try choose(10, .auto, on: load)
        #expect(chosen.allSatisfy { $0.voters[0] != 1 && $0.voters.contains(1) })
    }

    @Test("and their leaders are spread evenly over equal servers", arguments: 1...7)
    func evenness(replicas: Int) throws {
        var generator = SplitMix64(seed: UInt64(replicas))
        for _ in 0..<40 {
            let count = Int.random(in: replicas...12, using: &generator)
            let partitions = Int.random(in: 1...60, using: &generator)
            let chosen = try choose(partitions, .fixed(replicas), on: servers(count))
            for lists in [chosen.map(\.voters), chosen.map { [$0.voters[0]] }] {
                let counts = (1...count).map { server in
                    lists.count { $0.contains(UInt32(server)) }
                }
                #expect(counts.max()! - counts.min()! <= 1)
            }
            #expect(chosen.allSatisfy { Set($0.voters).count == replicas })
        }
    }

    @Test("are in as many racks as there are, in any cluster")
    func racks() throws {
        var generator = SplitMix64(seed: 3)
        for _ in 0..<300 {
            var load = servers(Int.random(in: 3...12, using: &generator))
            for index in load.indices {
                load[index].rack = ["a", "b", "c", "d"].randomElement(using: &generator)!
                load[index].replicaCount = Int.random(in: 0...20, using: &generator)
                load[index].isSilent = Bool.random(using: &generator)
            }
            let replicas = Int.random(in: 1...min(7, load.count), using: &generator)
            let racks = Set(load.map(\.rack)).count
            for chosen in try choose(5, .fixed(replicas), on: load) {
                let used = Set(chosen.voters.map { load[Int($0) - 1].rack }).count
                #expect(used == min(replicas, racks))
            }
        }
    }

    @Test("depend on all placements of the state, but not on replicas that leave")
    func loads() {
        var state = cluster(of: 3)
        let id = TopicID(high: 1, low: 1)
        let partitions = [ReplicaSet(voters: [2, 1]), ReplicaSet(voters: [2], learners: [3])]
        state.apply(.topic(.create(id: id, name: "t", partitions: partitions, settings: [])))
        state.apply(
            .topic(.place(id: id, partition: 0, assignment: 1, ReplicaSet(voters: [1, 3]))))
        state.apply(.server(.setMode(2, .draining)))
        #expect(
            state.loads == [
                ServerLoad(number: 1, replicaCount: 1, leaderCount: 1),
                ServerLoad(number: 2, mode: .draining, replicaCount: 1, leaderCount: 1),
                ServerLoad(number: 3, replicaCount: 2),
            ])
    }
}
