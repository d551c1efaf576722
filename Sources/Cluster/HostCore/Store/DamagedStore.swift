// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
package import Faults
internal import Replication

/// Replaces a cluster member's data if its Raft votes or its metadata log are damaged.
///
/// The data directory is emptied, and gets a new store id.
///
/// After the cluster has admitted the new store id, the steps are:
///
/// 1. Move the journal of votes, and then all logs, to a `damaged-` folder.
/// 2. Replace `store.id`.
/// 3. Replace `cluster.id`.
///
/// The cluster admits the new store id only if other servers have all the data. Until the last
/// step, the directory has a `cluster.id` but no votes. After a crash, the server therefore finds
/// the directory damaged again, and continues the replacement.
package struct DamagedStore {
    private let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    private var files: any FileSystem { directory.fileSystem }

    /// The folder into which the data directory's old files are moved.
    package var damagedFilesPath: String { directory.path + "/damaged-" + directory.storeID.text }

    /// The same data directory under its new store id.
    package var successor: DataDirectory { DataDirectory(replacing: directory) }

    /// Whether the server failed to start because its Raft votes or its metadata log are damaged.
    ///
    /// To decide, this method may read the journal of votes.
    package func isCause(of fault: Fault) -> Bool {
        switch fault.code {
        case .dataLoss, .partitionReadOnly: true
        // This error code has other causes too, so check the journal of votes. If the journal
        // cannot be checked, assume that it is intact.
        case .dataDirectoryUnusable:
            (try? StoreCheck(directory.path, on: files))?.hasLostVotes ?? false
        default: false
        }
    }

    /// Moves the votes and logs to ``damagedFilesPath``, and writes the new store id to `store.id`.
    package func replace() throws(Fault) {
        do throws(FileError) {
            let level = try? directory.readFeatureLevel()
            try files.createDirectory(damagedFilesPath)
            try files.syncDirectory(directory.path)
            try move([HardStateJournal.name])
            let groups = DataDirectory.groupsName
            let suffix = DamagedLogFolder.suffix
            try move([
                "meta", "meta" + suffix, "partitions", DataDirectory.walName, groups,
                DataDirectory.arrivalsName, DataDirectory.lostServersName,
                DataDirectory.promiseName,
            ])
            try files.createDirectory(directory.metadata)
            try files.createDirectory(directory.path + "/partitions")
            var idFile = StoreIDFile(id: successor.storeID)
            idFile.featureLevel = level ?? idFile.featureLevel
            try LineFile(StoreIDFile.fileName, in: directory.path, on: files).write(idFile.lines)
        } catch {
            throw Fault(error)
        }
    }

    /// Moves these files and folders of the data directory to ``damagedFilesPath``, durably.
    private func move(_ names: [String]) throws(FileError) {
        for name in names {
            let source = directory.path + "/" + name
            let target = damagedFilesPath + "/" + name
            // Skip a name whose target exists, because it was moved before a crash. Its source may
            // exist too, since a restarting server creates empty folders again.
            guard try files.status(of: source) != nil, try files.status(of: target) == nil else {
                continue
            }
            try files.rename(source, to: target)
        }
        try files.syncDirectory(damagedFilesPath)
        try files.syncDirectory(directory.path)
    }
}
