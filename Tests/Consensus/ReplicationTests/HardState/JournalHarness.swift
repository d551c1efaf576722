// SPDX-License-Identifier: Apache-2.0

import Disk
import RaftCore
import Records
import Replication
import SimulatedDisk

/// A journal on an in-memory disk, with helpers for its tests.
struct JournalHarness {
    static let directory = "/store"
    static let path = directory + "/" + HardStateJournal.name

    let disk: SimulatedFileSystem
    let journal: HardStateJournal

    init(
        disk: SimulatedFileSystem = SimulatedFileSystem(), mayBeMissing: Bool = true,
        sizeMax: UInt64 = 4096, reserve: Int = 0
    ) throws {
        self.disk = disk
        try disk.createDirectory(Self.directory)
        try disk.syncDirectory("/")
        journal = try HardStateJournal(
            directory: Self.directory, on: disk, mayBeMissing: mayBeMissing, sizeMax: sizeMax,
            reserve: reserve)
    }

    static func group(_ number: Int) -> RaftGroupID {
        RaftGroupID(high: 7, low: UInt64(number), partition: UInt32(number))
    }

    static func record(
        _ number: Int, term: UInt64, vote: UInt64? = nil, commit: UInt64 = 0,
        incarnation: UInt64 = 1
    ) -> HardStateRecord {
        HardStateRecord(
            group: group(number), incarnation: incarnation,
            state: HardState(
                term: Term(term), vote: vote.map { ReplicaID(node: $0, incarnation: 100 + $0) }),
            commit: LogIndex(commit))
    }

    func state(_ number: Int, incarnation: UInt64 = 1) -> HardState? {
        journal.record(of: Self.group(number), incarnation: incarnation)?.state
    }

    /// Runs one sync; returns whether it succeeded.
    @discardableResult
    func sync() -> Bool {
        guard let ticket = journal.beginSync() else { return journal.failure == nil }
        journal.endSync(ticket, ticket.run())
        return journal.failure == nil
    }
}

extension HardStateJournal {
    /// Removes a group's term and vote, as a node does when a replica is deleted.
    func forget(_ group: RaftGroupID, incarnation: UInt64) throws(FileError) {
        try append([
            HardStateRecord(
                group: group, incarnation: incarnation, state: HardState(), isForgotten: true)
        ])
    }
}
