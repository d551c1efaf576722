// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import HostCore
import RaftCore
import Records
import Replication
import Testing

@Suite("The removal of a replica's folder")
struct DeletionBarrierTests {
    private let cluster: HostCluster
    private let folder = ReplicaFolder(topic: HostCluster.group.topic, partition: 0)

    init() throws { cluster = try HostCluster(group: .metadata, cluster: 7) }

    @Test("a replica's folder is removed only once the metadata log's commit index is on disk")
    func waits() throws {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: .init(milliseconds: 1))
        let host = cluster[1]
        let before = cluster.replica(1).raft.commit
        _ = try host.node.append([builder.finish()], bytes: 100, to: cluster.replica(1))
        for _ in 0..<100 where cluster.replica(1).raft.commit == before {
            cluster.run(milliseconds: 10)
        }
        let commit = cluster.replica(1).raft.commit
        try #require(commit > before)
        var permit = host.permitDeletion()
        #expect(permit == nil)
        for _ in 0..<100 where permit == nil {
            cluster.run(milliseconds: 10)
            permit = host.permitDeletion()
        }
        #expect(permit == .granted)
        #expect(host.node.journal.record(of: .metadata)?.commit == commit)
        #expect(host.filterRemovable([folder], by: .granted) == [folder])
    }

    @Test("a replica's folder is not removed while the server has no metadata log")
    func withheld() throws {
        let host = cluster[1]
        host.remove([.metadata])
        let permit = try #require(host.permitDeletion())
        #expect(host.filterRemovable([folder], by: permit).isEmpty)
        #expect(host.takeFoldersAwaitingRemoval() == [folder])
    }
}
