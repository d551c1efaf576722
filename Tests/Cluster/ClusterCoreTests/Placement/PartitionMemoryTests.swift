// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The memory of partitions")
struct PartitionMemoryTests {
    @Test("names the number of partitions that just fit", arguments: [1, 42, 682])
    func partitionsLeft(mebibytes: Int) {
        let capacity = PartitionMemory.capacity(ofBytes: mebibytes << 20)
        let count = PartitionMemory(topicCount: 1).partitionsLeft(of: capacity)
        func fits(_ count: Int) -> Bool {
            PartitionMemory(topicCount: 1, partitionCount: count, replicaCount: count)
                .replicasLeft(of: capacity) >= 0
        }
        #expect(fits(count))
        #expect(!fits(count + 1))
    }

    @Test("sends new replicas to the servers that have memory to spare")
    func placement() throws {
        var loads = [ServerLoad(number: 1), ServerLoad(number: 2)]
        loads[0].replicasMax = 10
        let partitions = try Placement.choose(partitionCount: 100, replicas: .fixed(1), on: loads)
        #expect(partitions.count { $0.voters == [1] } == 8)
    }

    @Test("keeps a balance from filling a server")
    func balance() {
        var cluster = RackedCluster(["", ""])
        cluster.create(Array(repeating: ReplicaSet(voters: [1]), count: 40), replicas: 1)
        // The topic and its partitions take as much as six replicas.
        cluster.capacities[2] = ServerCapacity(replicasMax: 16)
        #expect(BalancePlan.moves(of: cluster.state, on: cluster.loads) { _, _ in 0 }.count == 8)
    }

    @Test("does not keep a lost replica from being rebuilt")
    func rebuild() {
        var cluster = RackedCluster(["", "", "", ""])
        cluster.create([ReplicaSet(voters: [1, 2, 3])], replicas: 3)
        cluster.capacities[4] = ServerCapacity(replicasMax: 0)
        cluster.lost = [3]
        #expect(cluster.plan.count == 1)
    }
}
