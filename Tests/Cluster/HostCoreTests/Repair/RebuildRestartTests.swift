// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Disk
import HostCore
import RaftCore
import Records
import Testing

@testable import Replication

@Suite("A replica that restarts during its rebuild")
struct RebuildRestartTests {
    /// Restarts a follower whose rebuilt log has caught up, and returns whether it may vote.
    ///
    /// Before the restart, `change` edits the follower's journal record, and `event` acts on its
    /// files.
    private func votes(
        after event: (ReplicaSpec, DataDirectory) throws -> Void = { _, _ in },
        journal change: (inout HardStateRecord) -> Void
    ) throws -> Bool {
        let cluster = try HostCluster()
        var record = cluster[3].node.recordToAsk(of: cluster.replica(3))
        change(&record)
        let (directory, spec) = cluster.stores[2]
        try spec.prepareReopening(in: directory, startingRebuild: true)
        // Use the old files as the log that the rebuild has copied.
        let path = spec.path(in: directory)
        try directory.fileSystem.rename(path + ".damaged/log", to: path)
        try event(spec, directory)
        let replica = try spec.open(in: directory, record: record, now: .none, seed: 1)
        #expect(replica.isReplacement)
        #expect((replica.raft.term > record.state.term) == replica.raft.hasLostEntries)
        return !replica.raft.hasLostEntries
    }

    @Test("a replica that restarts during its rebuild may vote if its log had already caught up")
    func caughtUp() throws {
        #expect(try votes { $0.state = HardState(term: Term(1), vote: nil) })
        #expect(try votes { $0.state = HardState(term: Term(2), vote: HostCluster.id(2)) })
    }

    @Test("a replica that restarts during its rebuild does not vote if its log may be incomplete")
    func incomplete() throws {
        #expect(try !votes { $0.state = HardState(term: Term(2), vote: nil) })
        #expect(try !votes { $0.commit = LogIndex(100) })
        #expect(try !votes { $0.durable.index = LogIndex(100) })
        #expect(
            try !votes {
                try $0.prepareReopening(in: $1, startingRebuild: true)
            } journal: {
                ($0.commit, $0.durable) = (.zero, .none)
                $0.state = HardState(term: Term(1), vote: HostCluster.id(1))
            })
    }

    @Test("a rebuilt replica does not vote after it loses data a second time")
    func lostAgain() throws {
        #expect(try !votes(after: { try $0.markIncomplete(in: $1) }, journal: { _ in }))
        func loseParkedRecords(_ spec: ReplicaSpec, _ directory: DataDirectory) throws {
            let parked = directory.wal.parkedPath(of: try #require(spec.folder).name)
            try directory.fileSystem.createDirectory(directory.wal.path)
            try directory.fileSystem.open(parked, .create).write([1, 2, 3], at: 0)
            _ = try spec.open(in: directory, record: nil, now: .none, seed: 1)
        }
        #expect(try !votes(after: loseParkedRecords, journal: { _ in }))
    }
}
