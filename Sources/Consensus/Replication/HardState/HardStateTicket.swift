// SPDX-License-Identifier: Apache-2.0

public import Disk

/// A sync of the journal up to a certain record, which any thread may run.
public struct HardStateTicket: Sendable {
    enum Work: Sendable {
        case file(JournalSync)
        case shared(SharedJournal)
    }

    let work: Work

    /// Syncs the file; blocks until the disk is done.
    public func run() -> Result<Void, FileError> {
        switch work {
        case .file(let sync): sync.run()
        case .shared(let journal): journal.sync()
        }
    }
}

/// The file calls of one sync of the journal.
struct JournalSync: Sendable {
    let file: any File
    let count: UInt64
    /// Whether to rename the file after the sync.
    let isUnnamed: Bool
    let directory: String
    let fileSystem: any FileSystem

    func run() -> Result<Void, FileError> {
        Result { () throws(FileError) in
            try file.sync()
            guard isUnnamed else { return }
            try fileSystem.rename(
                directory + "/" + HardStateJournal.newName,
                to: directory + "/" + HardStateJournal.name)
            try fileSystem.syncDirectory(directory)
        }
    }
}
