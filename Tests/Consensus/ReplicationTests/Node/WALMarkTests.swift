// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

/// Earlier releases refuse a journal with the mark, and so never open stores that lack records.
@Suite("The journal's mark for a write-ahead log")
struct WALMarkTests {
    /// A node that leads three groups alone, and whose I/O runs only when the test says so.
    private final class Server {
        let disk = SimulatedFileSystem()
        let folder: WALFolder
        let commons: NodeCommons
        let node: ReplicaNode
        private let groups = (0..<3).map { RaftGroupID(high: 1, low: 2, partition: $0) }
        private var round: SyncRound?
        private var work: [WALWork] = []
        private(set) var batchCount = 0

        init() throws {
            for number in groups.indices { try disk.createDirectory("/data/logs/\(number)") }
            try disk.syncAll(at: "/data")
            folder = WALFolder("/data/wal", forLogsIn: "/data/logs", on: disk)
            let settings = WALSettings(size: WALSettings.sizes.lowerBound)
            commons = NodeCommons(
                shardCount: 1,
                journal: SharedJournal(
                    try HardStateJournal(directory: "/data", on: disk), locks: { nil }),
                wal: WALWriter(in: folder, settings: settings, parked: [], seed: 1),
                copyBytesPerSecond: nil, locks: { nil })
            let now = Timestamp(milliseconds: 1)
            node = ReplicaNode(
                ReplicaNode.Settings(node: 1, cluster: 5, incarnation: 1), shard: 0, of: commons,
                now: NodeTime(wall: now, milliseconds: 0))
            let id = ReplicaID(node: 1, incarnation: 7)
            for (number, group) in groups.enumerated() {
                let settings = ReplicaSettings(
                    id: id, group: group, bootstrap: Configuration(voters: [id]), log: LogSettings()
                )
                node.add(
                    try Replica(
                        settings, directory: "/data/logs/\(number)", logGroup: 99, on: disk,
                        record: nil, now: now, seed: 1))
            }
        }

        var isMarked: Bool {
            get throws { try HardStateJournal.expectsWAL(in: "/data", on: disk) }
        }

        func appendToAll() throws {
            for group in groups { _ = try #require(node.append("record", to: group)) }
        }

        /// Runs the sync rounds, which include the journal, and not the write-ahead log's work.
        func runRounds() {
            endTurn()
            while let round = round.take() {
                node.endSync(round, round.parts.map { $0.run() })
                endTurn()
            }
        }

        /// Runs the write-ahead log's work, and no sync round.
        func runWALWork() {
            endTurn()
            while !work.isEmpty {
                if case .batch = work[0] { batchCount += 1 }
                #expect(node.end(work.removeFirst().run()) == nil)
                endTurn()
            }
        }

        private func endTurn() {
            for case .sync(let begun) in node.endTurn() { round = begun }
            work += node.takeWALWork()
        }
    }

    /// A server whose write-ahead log has its files, while no round has synced the mark yet.
    private func prepared() throws -> Server {
        let server = try Server()
        server.runRounds()
        try server.appendToAll()
        server.runRounds()
        server.runWALWork()
        try #require(try server.folder.exists && !server.isMarked)
        return server
    }

    @Test("is durable before the first batch")
    func beforeFirstBatch() throws {
        let server = try prepared()
        try server.appendToAll()
        server.runWALWork()
        #expect(server.batchCount == 0)
        server.runRounds()
        try server.appendToAll()
        server.runWALWork()
        #expect(server.batchCount > 0)
        server.disk.crash()
        #expect(try server.isMarked)
    }

    @Test("stays while there are records, and goes with the files after a replay")
    func afterReplay() throws {
        let server = try prepared()
        server.runRounds()
        try server.appendToAll()
        server.runWALWork()
        try server.commons.closeWAL(in: server.folder)
        server.disk.crash()
        #expect(try server.isMarked)
        for replay in try WALRecovery(server.folder, isExpected: true).replays {
            try replay.run().get()
        }
        try HardStateJournal(directory: "/data", on: server.disk).retire(server.folder)
        server.disk.crash()
        #expect(try !server.isMarked && !server.folder.exists)
    }
}
