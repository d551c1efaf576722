// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import Replication

/// A replica without peers, called as the log thread calls it.
final class LoneReplica {
    private let node: ReplicaNode
    private let replica: Replica

    init(_ directory: String, on fileSystem: any FileSystem) throws {
        var log = LogSettings()
        log.segmentSizeMax = 1 << 30
        // A checkpoint needs a sync, which a server runs on another thread and the bare log omits.
        log.checkpointInterval = 1 << 30
        let id = ReplicaID(node: 1, incarnation: 1)
        var settings = ReplicaSettings(
            id: id, group: RaftGroupID(high: 1, low: 1, partition: 0),
            bootstrap: Configuration(voters: [id]), log: log)
        settings.syncing = .never
        let now = NodeTime(wall: Timestamp(milliseconds: 1), milliseconds: 1)
        try fileSystem.createDirectory(directory + "/log")
        replica = try Replica(
            settings, directory: directory + "/log", logGroup: 1, on: fileSystem, record: nil,
            now: now.wall, seed: 1)
        node = ReplicaNode(
            ReplicaNode.Settings(node: 1, cluster: 1, incarnation: 1),
            journal: try HardStateJournal(directory: directory, on: fileSystem), now: now)
        node.add(replica)
        endTurn()
        precondition(replica.isReady, "a group of one leads after one sync")
    }

    func append(_ batch: BatchBuffer) throws {
        let result = try node.append([batch], bytes: batch.count, to: replica)
        if let failure = result.failure { throw failure }
        endTurn()
    }

    private func endTurn() {
        for output in node.endTurn() {
            guard case .sync(let round) = output else { continue }
            node.endSync(round, round.parts.map { $0.run() })
            endTurn()
        }
    }
}
