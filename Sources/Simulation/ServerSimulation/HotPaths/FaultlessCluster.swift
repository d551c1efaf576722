// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

/// Nodes whose disks and messages never fail or wait, and which no oracle watches.
///
/// The first node leads all partitions. Nearly all instructions of a turn are those of the nodes.
final class FaultlessCluster {
    /// The wall clock at the start.
    static let start = Timestamp(milliseconds: 1_000_000)
    /// The most turns of each node for one commit.
    private static let turnsMax = 100

    private let nodes: [ReplicaNode]
    private let leaders: [Replica]
    /// The last published snapshot of each partition at its leader.
    private(set) var snapshots: [LogSnapshot]
    private var milliseconds: Int64 = 0
    private var uncommittedCount = 0

    /// Creates the nodes, and waits for the elections.
    init(nodeCount: Int, partitionCount: Int) throws {
        let members = (1...nodeCount).map { ReplicaID(node: UInt64($0), incarnation: 1) }
        nodes = try members.map { try Self.node($0, of: members, partitionCount: partitionCount) }
        leaders = nodes[0].sortedReplicas
        snapshots = leaders.map(\.log.snapshot)
        try commit()
    }

    private static func node(_ id: ReplicaID, of members: [ReplicaID], partitionCount: Int) throws
        -> ReplicaNode
    {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        for number in 0..<partitionCount { try disk.createDirectory("/data/logs/\(number)") }
        let wal = WALWriter(
            in: WALFolder("/data/wal", forLogsIn: "/data/logs", on: disk),
            settings: WALSettings(size: WALSettings.sizes.lowerBound), parked: [], seed: 1)
        let journal = SharedJournal(try HardStateJournal(directory: "/data", on: disk)) { nil }
        let node = ReplicaNode(
            ReplicaNode.Settings(node: id.node, cluster: 1, incarnation: 1), shard: 0,
            of: NodeCommons(
                shardCount: 1, journal: journal, wal: wal, copyBytesPerSecond: nil, locks: { nil }),
            now: NodeTime(wall: start, milliseconds: 0))
        for number in 0..<partitionCount {
            var settings = ReplicaSettings(
                id: id, group: RaftGroupID(high: 1, low: 1, partition: .init(number)),
                bootstrap: Configuration(voters: members), log: LogSettings())
            settings.leadsFirst = id == members[0]
            node.add(
                try Replica(
                    settings, directory: "/data/logs/\(number)", logGroup: UInt64(number), on: disk,
                    record: nil, now: start, seed: 1))
        }
        return node
    }

    /// Appends a batch at the leader, and returns its offset.
    @discardableResult
    func append(_ batch: BatchBuffer, to partition: Int) throws -> Offset {
        let result = try nodes[0].append([batch], bytes: batch.count, to: leaders[partition])
        guard case .appended(let offset) = result.outcomes.first else {
            throw HotPath.Failure(description: "partition \(partition) has refused a batch")
        }
        uncommittedCount += 1
        return offset
    }

    /// Lets a millisecond pass, and runs turns until no node has work left.
    ///
    /// - Throws: If a batch is not committed by then.
    func commit() throws {
        milliseconds += 1
        for node in nodes {
            node.now = NodeTime(
                wall: Self.start.advanced(by: milliseconds), milliseconds: milliseconds)
        }
        for _ in 0..<Self.turnsMax {
            var isBusy = false
            for node in nodes where try runTurn(of: node) { isBusy = true }
            if !isBusy, uncommittedCount == 0 { return }
        }
        throw HotPath.Failure(description: "\(uncommittedCount) batches are not committed")
    }

    /// Ends a node's turn and does its I/O at once; returns whether there was any output.
    private func runTurn(of node: ReplicaNode) throws -> Bool {
        let outputs = node.endTurn()
        for output in outputs {
            switch output {
            case .send(let message): nodes[Int(message.to) - 1].receive(message)
            case .sync(let round): node.endSync(round, round.parts.map { $0.run() })
            case .read(let read): node.endRead(read, read.run())
            case .changed(let replica) where node === nodes[0]:
                snapshots[Int(replica.group.partition)] = replica.log.snapshot
            case .answered(_, let count, areCommitted: true): uncommittedCount -= count
            default: break
            }
        }
        let work = node.takeWALWork()
        for piece in work {
            if let error = node.end(piece.run()) { throw error }
        }
        return !outputs.isEmpty || !work.isEmpty
    }
}
