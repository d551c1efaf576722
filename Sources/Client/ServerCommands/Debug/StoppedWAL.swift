// SPDX-License-Identifier: Apache-2.0

internal import Commands
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import PosixDisk
internal import Replication

/// The write-ahead log of a locked data directory; all calls block.
struct StoppedWAL: Sendable {
    /// The result of a comparison with the segments.
    struct Inspection: Sendable {
        /// The files as a replay would leave them.
        var view: any FileSystem
        /// The findings by which acknowledged records are lost.
        var losses: [WALError] = []
    }

    private let directory: String
    private let disk: PosixFileSystem
    private var folder: WALFolder { WALFolder(inDataDirectory: directory, on: disk) }

    init(in directory: String, on disk: PosixFileSystem) {
        self.directory = directory
        self.disk = disk
    }

    /// Whether the journal says that there is a log; a damaged one says nothing.
    private var isExpected: Bool {
        (try? HardStateJournal.expectsWAL(in: directory, on: disk)) ?? false
    }

    /// Changes nothing.
    func inspect() throws -> Inspection {
        do throws(WALError) {
            let recovery = try WALRecovery(folder, isExpected: isExpected)
            let view = try WALError.wrapping { () throws(FileError) in try ReplayedView(recovery) }
            let losses = view.losses.sorted { $0.key < $1.key }.map(\.value)
            return Inspection(view: view, losses: [recovery.loss].compactMap(\.self) + losses)
        } catch {
            throw Fault(error)
        }
    }

    /// Writes all records to their segments and removes the log, as a start and a clean stop would.
    ///
    /// - Returns: The number of records in its files.
    @discardableResult
    func replay(acceptsLoss: Bool) throws -> Int {
        let isExpected = isExpected
        do throws(WALError) {
            let exists = try WALError.wrapping { () throws(FileError) in try folder.exists }
            guard isExpected || exists else { return 0 }
            let recovery = try WALRecovery(folder, isExpected: isExpected)
            if let loss = recovery.loss, !acceptsLoss { throw loss }
            for replay in recovery.replays { try replay.run(acceptsLoss: acceptsLoss).get() }
            for name in try WALError.wrapping({ () throws(FileError) in try folder.clear() }) {
                try LogReplay.replayParked(name, in: folder, acceptsLoss: acceptsLoss)
            }
            try retire()
            return recovery.recordCount
        } catch {
            throw Fault(error)
        }
    }

    /// Has the journal expect no log.
    ///
    /// A journal that is cut stays as it is: rewriting it would hide from a start that votes are lost.
    private func retire() throws(WALError) {
        let journal: HardStateJournal
        do throws(HardStateError) {
            try HardStateJournal.checkVotes(in: directory, on: disk)
            journal = try HardStateJournal(directory: directory, on: disk)
        } catch {
            if case .file(let error) = error { throw .file(error) }
            // A start deals with the journal, and removes the empty log.
            return
        }
        _ = try WALError.wrapping { () throws(FileError) in try journal.retire(folder) }
    }
}
