// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Disk
package import Faults

/// A server's data directory.
///
/// ```
/// lock                       held by the server that uses the folder
/// store.id                   the folder's identity, generated once, and its feature level
/// cluster.*                  the server's membership in its cluster
/// deletions                  the number of topics that a standalone server has deleted
/// reserve                    space that is freed when the disk is full
/// reserve.start              space that is freed for a start on a disk without a free byte
/// meta/                      the metadata log, with all changes of topics
/// hardstate                  the terms and votes of all partitions
/// wal/                       the write-ahead log, while the server runs and after a crash
/// arrivals                   the times at which records arrived
/// groups/                    the log of consumer groups, created with its first record
/// partitions/ID-NUMBER/      one log each, named by topic id and partition, never by topic name;
///                            a replica that a reassignment has added has a further suffix,
///                            the sequence number of that assignment
/// restoring/                 a replica's files while they are restored from the bucket
/// meta.damaged/              the metadata log's old files, kept while that log is rebuilt
/// partitions/NAME.damaged/   a partition's old files, kept while its replica is rebuilt
/// damaged-ID/                the directory's former content, moved here because the votes or the
///                            metadata log were damaged; ID is the former id from store.id
/// ```
package struct DataDirectory: Sendable {
    package let path: String
    package let fileSystem: any FileSystem
    package let storeID: StoreID

    /// The folder with the consumer groups of a standalone server.
    package static let groupsName = "groups"
    /// The file with the times at which records arrived.
    package static let arrivalsName = "arrivals"

    /// The path of the metadata log's folder.
    package var metadata: String { path + "/meta" }

    package func path(of folder: ReplicaFolder) -> String { path + "/partitions/\(folder.name)" }

    /// The path of the file that reserves disk space; the server deletes it when the disk is full.
    package static func reservePath(in directory: String) -> String { directory + "/reserve" }

    package var startReserve: StartReserve { StartReserve(in: path, on: fileSystem) }

    /// The path of the file that the running server locks.
    package static func lockPath(in directory: String) -> String { directory + "/lock" }

    /// Locks a data directory against other servers, and creates the directory if needed.
    ///
    /// The directory stays locked for the lifetime of the returned value.
    package static func lock(
        _ path: String, on fileSystem: any FileSystem
    ) throws(Fault) -> any FileLock {
        do throws(FileError) {
            // A directory without an id may come from a start that was killed before its syncs.
            let isNew = try fileSystem.status(of: path + "/" + StoreIDFile.fileName) == nil
            try fileSystem.createDirectory(path)
            if isNew { try syncAncestors(of: path, on: fileSystem) }
            if let lock = try fileSystem.lock(lockPath(in: path)) { return lock }
        } catch {
            throw unusable(error)
        }
        throw Fault(.dataDirectoryLocked, "\(path) is in use by another server")
    }

    /// Makes a directory's name durable, so that no power cut removes it with its synced content.
    private static func syncAncestors(
        of path: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        let parent = parent(of: path)
        guard path != "/", parent != path else { return }
        do throws(FileError) {
            try fileSystem.syncDirectory(parent)
        } catch  where error.reason == .permission || error.reason == .readOnly {
            // The server has created nothing in a directory that it may not use.
            return
        }
        try syncAncestors(of: parent, on: fileSystem)
    }

    static func parent(of path: String) -> String {
        let name = path.last == "/" ? path.dropLast() : path[...]
        guard let slash = name.lastIndex(of: "/") else { return "." }
        return slash == name.startIndex ? "/" : String(name[..<slash])
    }

    /// The fault for a file error that makes the data directory unusable, or for a full disk.
    static func unusable(_ error: FileError) -> Fault {
        Fault(error.reason == .noSpace ? .diskFull : .dataDirectoryUnusable, error.description)
    }

    /// Opens a locked data directory and creates missing subfolders.
    ///
    /// - Parameter newID: A random id, which the directory gets if it has none.
    /// - Throws: ``Faults/ErrorCode/unsupportedFormat`` if a newer release has raised the feature
    ///   level, and ``Faults/ErrorCode/dataLoss`` if a standalone server has lost its id.
    package init(_ path: String, on fileSystem: any FileSystem, newID: StoreID) throws(Fault) {
        self.path = path
        self.fileSystem = fileSystem
        let file = LineFile(StoreIDFile.fileName, in: path, on: fileSystem)
        let found = try Self.readIDFile(in: path, on: fileSystem)
        if found == nil { try StoreCheck(path, on: fileSystem).requireStandaloneStore() }
        storeID = found?.id ?? newID
        do throws(FileError) {
            try fileSystem.createDirectory(path + "/meta")
            try fileSystem.createDirectory(path + "/partitions")
            if found == nil { try file.write(StoreIDFile(id: newID).lines) }
            try fileSystem.syncDirectory(path)
            // Sync `partitions/`: a killed server may have created folders that are only in the
            // page cache.
            try syncPartitions()
        } catch {
            throw Self.unusable(error)
        }
    }

    /// Throws if a starting server would refuse the directory's `store.id` or `cluster.id`; changes
    /// nothing.
    package static func checkIdentity(in path: String, on fileSystem: any FileSystem) throws(Fault)
    {
        _ = try readIDFile(in: path, on: fileSystem)
        _ = try LineFile(membershipName, in: path, on: fileSystem).read { lines in
            lines == [UnusedStore.marker[...]] || StoreMembership(lines) != nil ? () : nil
        }
    }

    /// Reads `store.id`; throws if this release does not support the feature level in it.
    private static func readIDFile(
        in path: String, on fileSystem: any FileSystem
    ) throws(Fault) -> StoreIDFile? {
        let idFile = try LineFile(StoreIDFile.fileName, in: path, on: fileSystem).read(
            as: StoreIDFile.init)
        try idFile?.requireKnownLevel(in: path)
        return idFile
    }

    /// Creates the replacement of a damaged data directory, with the same path and a new store id.
    ///
    /// No file is changed.
    init(replacing directory: DataDirectory) {
        path = directory.path
        fileSystem = directory.fileSystem
        storeID = directory.storeID.successor
    }

    /// Lists the replicas' folders in `partitions/`, and the names of all other entries there.
    package func partitions() throws(Fault) -> (known: [ReplicaFolder], strays: [String]) {
        let names: [String]
        do throws(FileError) {
            names = try fileSystem.list(path + "/partitions")
        } catch {
            throw Fault(error)
        }
        var known: [ReplicaFolder] = []
        var strays: [String] = []
        for name in names {
            let own =
                Self.isDamagedLogFolder(name)
                ? String(name.dropLast(DamagedLogFolder.suffix.count)) : name
            if let folder = ReplicaFolder(name: own) {
                if own == name || !names.contains(own) { known.append(folder) }
            } else {
                strays.append(name)
            }
        }
        return (known, strays)
    }

    /// Whether a folder holds the old files of a log that is being rebuilt.
    package static func isDamagedLogFolder(_ name: String) -> Bool {
        name.hasSuffix(DamagedLogFolder.suffix)
    }

    /// Makes the folders of replicas, durably.
    package func createFolders(_ folders: [ReplicaFolder]) throws(FileError) {
        for folder in folders { try fileSystem.createDirectory(path(of: folder)) }
        try syncPartitions()
    }

    /// Makes the creation and removal of folders durable.
    package func syncPartitions() throws(FileError) {
        try fileSystem.syncDirectory(path + "/partitions")
    }

    /// Builds a replica's folder in a staging directory, and then moves it into place durably; blocks.
    ///
    /// Does nothing if the folder exists, so a replica that is in use is never replaced.
    package func build(_ folder: ReplicaFolder, by fill: (String) throws(Fault) -> Void)
        throws(Fault)
    {
        func onDisk<Value>(_ body: () throws(FileError) -> Value) throws(Fault) -> Value {
            try Result(catching: body).mapError { Fault($0) }.get()
        }
        let staging = path + "/restoring"
        let target = path(of: folder)
        if try onDisk({ () throws(FileError) in try fileSystem.status(of: target) }) == nil {
            try onDisk { () throws(FileError) in
                if try fileSystem.status(of: staging) != nil { try fileSystem.removeTree(staging) }
                try fileSystem.createDirectory(staging)
                try fileSystem.syncDirectory(path)
            }
            do throws(Fault) {
                try fill(staging)
            } catch {
                // Ignore a failure to remove the staging directory: the next call removes it.
                try? fileSystem.removeTree(staging)
                throw error
            }
            try onDisk { () throws(FileError) in try fileSystem.rename(staging, to: target) }
        }
        try onDisk { () throws(FileError) in
            try syncPartitions()
            try fileSystem.syncDirectory(path)
        }
    }

    /// Removes all files of a replica; a missing folder is no error.
    package func remove(_ folder: ReplicaFolder, pacing: any Pacing = NoPacing()) throws(FileError)
    {
        let folder = path(of: folder)
        try DamagedLogFolder(of: folder, on: fileSystem).remove(pacing: pacing)
        guard try fileSystem.status(of: folder) != nil else { return }
        try fileSystem.removeTree(folder, pacing: pacing)
        try syncPartitions()
    }
}
