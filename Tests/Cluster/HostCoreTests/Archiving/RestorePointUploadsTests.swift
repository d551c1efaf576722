// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

@Suite("The uploads for restore points")
struct RestorePointUploadsTests {
    /// Adds a tiered partition with one replica to server 1.
    private func addPartition(_ number: Int, to cluster: HostCluster) throws -> Replica {
        var settings = TopicSettings()
        settings.remote.isEnabled = true
        let topic = TopicID(high: 2, low: 2)
        let spec = ReplicaSpec(
            group: RaftGroupID(topic: topic, partition: number), topic: "busy",
            content: .partition(ReplicaFolder(topic: topic, partition: number), settings),
            membership: InitialMembership(only: HostCluster.id(1)), hasPeers: true)
        let replica = try spec.open(
            in: cluster.stores[0].directory, record: nil, now: cluster[1].node.now.wall, seed: 1)
        cluster[1].add(replica, spec)
        return replica
    }

    @Test("reach every busy partition, although no attempt has time for all of them")
    func slowBucket() throws {
        let cluster = try HostCluster()
        let host = cluster[1]
        let replicas = try (0..<3 * ReplicaArchiver.uploadsMax).map {
            try addPartition($0, to: cluster)
        }
        var permit = ArchivePermit()
        permit.cluster = StoreID(rawValue: 7)
        host.archiver.configure(SimulatedBucket(), seed: 1)
        host.perform(.permitArchiving(permit))
        cluster.run(seconds: 1)
        for round in UInt64(1)...40 {
            for replica in replicas {
                var builder = BatchBuilder()
                builder.append(key: nil, value: [1], timestamp: .none)
                let batch = builder.finish()
                _ = try host.node.append([batch], bytes: batch.count, to: replica)
            }
            cluster.run(seconds: 1)
            _ = try host.respond(to: .archive(replicas.map(\.group), round: round))
            cluster.run(seconds: 2)
            for step in host.archiver.nextSteps() { host.archiver.end(step, step.run()) }
        }
        #expect(replicas.filter { $0.log.archive == nil }.map(\.group.partition) == [])
    }
}
