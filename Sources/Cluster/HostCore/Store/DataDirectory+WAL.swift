// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk
package import Faults
package import Replication

// The write-ahead log, and its replay.

extension WALFolder {
    /// The write-ahead log of a data directory.
    package init(inDataDirectory path: String, on fileSystem: any FileSystem) {
        self.init(
            path + "/" + DataDirectory.walName, forLogsIn: path + "/partitions", on: fileSystem)
    }

    /// Replays all records into their logs, and then empties the write-ahead log; blocks.
    ///
    /// Records that cannot be replayed into their log now are parked: they are saved in a separate
    /// file until that log is opened.
    ///
    /// - Parameter runAll: Runs the replays, in parallel if it can.
    /// - Returns: The number of records, and the folders of the logs with parked records.
    /// - Throws: ``Faults/ErrorCode/dataLoss`` if records may be lost, and it is unknown to which
    ///   logs they belong. In that case no file is changed.
    @discardableResult
    package func recover(
        expectedBy journal: HardStateJournal,
        runAll: ([LogReplay]) -> [Result<Void, WALError>]
    ) throws(Fault) -> (recordCount: Int, parked: [String]) {
        do throws(WALError) {
            let recovery = try WALRecovery(self, isExpected: journal.expectsWAL)
            if let loss = recovery.loss { throw loss }
            for result in runAll(recovery.replays) { try result.get() }
            do throws(FileError) {
                return (recovery.recordCount, try journal.retire(self))
            } catch {
                throw .file(error)
            }
        } catch {
            throw Fault(error)
        }
    }
}

extension DataDirectory {
    package static let walName = "wal"

    package var wal: WALFolder { WALFolder(inDataDirectory: path, on: fileSystem) }
}

extension Fault {
    package init(_ error: WALError) {
        switch error {
        case .file(let error): self.init(error)
        case .unsupportedFormat: self.init(.unsupportedFormat, "\(error)")
        case .damaged:
            self.init(
                .dataLoss, "the write-ahead log is damaged: \(error)",
                hint: "Without other replicas, restore from a backup or accept the loss: "
                    + "cordwood debug repair DIR")
        }
    }
}
