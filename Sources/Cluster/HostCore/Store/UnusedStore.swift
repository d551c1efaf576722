// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import CommitLog
internal import Disk
package import Faults
internal import Replication

/// Detects and empties a data directory in which no client has stored anything.
///
/// ```
/// replace cluster.id by a reset marker ──▶ remove logs and votes ──▶ remove cluster.id
/// ```
///
/// A starting server that finds the reset marker finishes the removal. Earlier releases cannot
/// parse the marker and refuse to start, so they cannot store data that the removal would then
/// delete.
package struct UnusedStore {
    private let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// The only line of `cluster.id` while the directory is emptied.
    static let marker = "cordwood-reset-1"
    /// The size of the largest log file that is inspected, in bytes; with a larger file, the
    /// directory counts as used.
    private static let fileSizeMax: UInt64 = 16 << 20

    private var files: any FileSystem { directory.fileSystem }

    // MARK: Inspection

    /// Whether the directory holds only the data that a new standalone server writes at its
    /// startup.
    ///
    /// Changes nothing. With any damaged, unknown or unreadable file, the directory counts as used.
    ///
    /// - Parameters:
    ///   - storeID: The directory's own id. Metadata events about any other server count as use.
    ///   - autoCreatedTopic: The name of the topic that the server creates by itself for the
    ///     `log.v1` service. That topic does not count as use while it is empty.
    package func isUnused(storeID: StoreID, autoCreatedTopic: String) -> Bool {
        do {
            guard try files.status(of: directory.path + "/" + DataDirectory.groupsName) == nil,
                let metadata = try intactLogSize(in: directory.metadata, on: files),
                let replayed = try replayedFiles()
            else { return false }
            let check = try StoreCheck(directory.path, on: files)
            let events = check.metadata.events
            guard events.count == metadata.recordCount, check.losses.isEmpty else { return false }
            var use = StoreUse(of: storeID, bookTopic: autoCreatedTopic)
            for event in events { use.add(event) }
            let (folders, strays) = try directory.partitions()
            guard !use.isUsed, strays.isEmpty else { return false }
            let areEmpty = try folders.allSatisfy { folder in
                let log = try intactLogSize(in: directory.path(of: folder), on: replayed)
                return log?.recordCount == 0 && log?.endOffset == 0
            }
            // Also verify each log against the journal of votes, which reveals records that a log
            // once had and has lost.
            return try areEmpty && check.logs().allSatisfy { try $0.verify(on: replayed).isSound }
        } catch {
            // Ignore the error here: the starting server meets the same error again, and reports
            // it.
            return false
        }
    }

    /// A view of the files as they would be after a replay of the write-ahead log.
    ///
    /// It is `nil` if the write-ahead log has lost records.
    private func replayedFiles() throws -> ReplayedView? {
        let isExpected = try HardStateJournal.expectsWAL(in: directory.path, on: files)
        let recovery = try WALRecovery(directory.wal, isExpected: isExpected)
        let view = try ReplayedView(recovery)
        return recovery.loss == nil && view.losses.isEmpty ? view : nil
    }

    /// The record count and end offset of a small log; `nil` if it is large, damaged or has deleted
    /// records.
    private func intactLogSize(in folder: String, on files: any FileSystem) throws -> (
        recordCount: Int, endOffset: Int64
    )? {
        let names = try files.list(folder)
        if names.isEmpty { return (0, 0) }
        for name in names {
            let size = try files.status(of: folder + "/" + name)?.size ?? 0
            guard size <= Self.fileSizeMax else { return nil }
        }
        let report = try LogVerifier.verify(directory: folder, on: files)
        guard report.isSound, report.strayNames.isEmpty, report.givenUp.isEmpty,
            report.segmentCount <= 1, report.offsets.lowerBound == 0
        else { return nil }
        return (report.recordCount, report.offsets.upperBound)
    }

    // MARK: Removal

    /// Begins to empty the directory, by replacing the content of `cluster.id` with the reset
    /// marker.
    package func beginReset() throws(Fault) {
        try directory.write([Self.marker], to: DataDirectory.membershipName)
    }

    /// If `cluster.id` contains the reset marker, removes everything that the server has written
    /// except the store id.
    package func finishReset() throws(Fault) {
        do throws(FileError) {
            let path = directory.path + "/" + DataDirectory.membershipName
            let marker = Array((Self.marker + "\n").utf8)
            guard try files.status(of: path) != nil,
                try files.open(path, .read).bytes(at: 0, count: marker.count + 1) == marker
            else { return }
            for name in try files.list(directory.path + "/partitions") {
                if let folder = ReplicaFolder(name: name) { try directory.remove(folder) }
            }
            try directory.syncPartitions()
            for name in try files.list(directory.metadata) {
                try files.remove(directory.metadata + "/" + name)
            }
            try files.syncDirectory(directory.metadata)
            for name in try files.list(directory.path)
            where name.hasPrefix(HardStateJournal.name)
                || [DataDirectory.arrivalsName, TopicDefaultsFile.fileName].contains(name)
            {
                try files.remove(directory.path + "/" + name)
            }
            try directory.wal.remove()
            // Reset the feature level: the directory no longer holds any newer format.
            try LineFile(StoreIDFile.fileName, in: directory.path, on: files)
                .write(StoreIDFile(id: directory.storeID).lines)
            try files.remove(path)
            try files.syncDirectory(directory.path)
        } catch {
            throw Fault(error)
        }
    }
}
