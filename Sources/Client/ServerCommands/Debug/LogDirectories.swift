// SPDX-License-Identifier: Apache-2.0

internal import Commands
internal import Disk
internal import Faults
internal import HostCore
internal import PosixDisk

/// The logs of a data directory, or a single log.
struct LogDirectories {
    let logs: [StoredLog]
    /// The losses beside the logs; none for a single log.
    let losses: [StoreCheck.Loss]
    /// The data directory, unless a single log was named.
    let dataDirectory: String?
    /// The names of the logs for the output.
    let names: LogNames
    /// Whether the data directory belongs to a cluster, whose other servers may have replicas.
    let isInCluster: Bool
    /// The write-ahead log of the data directory; `nil` for a log outside of one.
    let wal: StoppedWAL?
    /// Keeps servers from starting meanwhile; `nil` if there is nothing to lock.
    private let lock: (any FileLock)?

    /// Finds the logs, and locks their data directory.
    init(_ path: String, on disk: PosixFileSystem) throws(Fault) {
        let path = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        // A single log is in its node's folder, or in `partitions/` there.
        var owner: String?
        for candidate in [path, path + "/..", path + "/../.."] where owner == nil {
            if try Self.isDataDirectory(candidate, disk) { owner = candidate }
        }
        guard let owner else {
            (logs, losses, dataDirectory) = ([StoredLog(path: path)], [], nil)
            (names, isInCluster, wal, lock) = (LogNames(), false, nil, nil)
            return
        }
        lock = try DataLock.take(owner, on: disk)
        wal = StoppedWAL(in: owner, on: disk)
        let check = try StoreCheck(owner, on: disk)
        (names, isInCluster) = (LogNames(check.metadata.state), check.isMember)
        guard owner != path else {
            (logs, losses, dataDirectory) = (try check.logs(), check.losses, path)
            return
        }
        let name = LogNames.folder(of: path)
        var log =
            try check.logs().first { LogNames.folder(of: $0.path) == name } ?? .init(path: path)
        log.path = path
        (logs, losses, dataDirectory) = ([log], [], nil)
    }

    /// Whether a directory has any of the files that only a data directory has.
    private static func isDataDirectory(_ path: String, _ disk: PosixFileSystem) throws(Fault)
        -> Bool
    {
        do throws(FileError) {
            let names = Set(try disk.list(path))
            return !names.isDisjoint(with: ["store.id", "hardstate"])
                || names.isSuperset(of: ["meta", "partitions"])
        } catch {
            throw Fault(offline: error)
        }
    }
}
