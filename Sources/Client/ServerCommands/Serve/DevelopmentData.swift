// SPDX-License-Identifier: Apache-2.0

internal import Commands
internal import Disk
internal import Faults
internal import Foundation
internal import PosixDisk

/// Finds and deletes the data of development servers.
enum DevelopmentData {
    /// The file that identifies a data directory.
    private static let mark = "store.id"
    /// The entries of a data directory, without their suffixes and the lock.
    private static let ownNames = [
        mark, "cluster.bucket", "cluster.id", "cluster.lost", "cluster.promise", "deletions",
        "topic.defaults", "hardstate", "wal", "admin", "arrivals", "reserve", "reserve.start",
        "meta", "groups", "partitions", "restoring",
    ]
    private static let ownSuffixes = ["", ".new", ".damaged", ".moved"]

    /// Describes the data in a directory that a start with this many servers does not show.
    ///
    /// A single server keeps its data in the directory itself, and a cluster in folders below it.
    ///
    /// - Parameter isFresh: Whether the start deletes its own data.
    static func note(on path: String, servers: Int, isFresh: Bool) -> String? {
        func isUsed(_ path: String) -> Bool {
            FileManager.default.fileExists(atPath: "\(path)/\(mark)")
        }
        let clusterSize = DevCluster.counts.last {
            isUsed("\(path)/\(DevCluster.folderPrefix)\($0)")
        }
        if let clusterSize, servers == 1 {
            return "\(path) also holds the data of a cluster, which this single server does not "
                + "use; start it with --servers \(clusterSize)"
        }
        if let clusterSize, clusterSize > servers, !isFresh {
            return "\(path) holds a cluster of \(clusterSize) servers, and only \(servers) of them "
                + "start; use --servers \(clusterSize), or --fresh"
        }
        guard servers > 1, isUsed(path) else { return nil }
        return
            "\(path) also holds the data of a single server, which this cluster does not use; "
            + "start it without --servers"
    }

    /// Deletes the data of all servers of a cluster, or of none.
    ///
    /// - Returns: The directories that had data.
    static func wipeCluster(_ path: String) throws(Fault) -> [String] {
        try wipe(all: content(of: path).filter(DevCluster.isFolder).map { path + "/" + $0 })
    }

    /// Deletes the files that a server has written in a data directory; refuses any other folder.
    ///
    /// The data of a cluster's servers stays, and so do the certificates and the user's own files.
    ///
    /// - Returns: The directory, if it had data.
    @discardableResult
    static func wipe(_ path: String) throws(Fault) -> [String] { try wipe(all: [path]) }

    private static func wipe(all paths: [String]) throws(Fault) -> [String] {
        var used: [String] = []
        var locks: [any FileLock] = []
        for path in paths.sorted() {
            guard try hasData(path) else { continue }
            locks.append(try DataLock.take(path, on: PosixFileSystem()))
            used.append(path)
        }
        for path in used { try removeData(in: path) }
        withExtendedLifetime(locks) {}
        return used
    }

    private static func hasData(_ path: String) throws(Fault) -> Bool {
        let names = try content(of: path).filter {
            !DevCluster.isFolder($0) && $0 != DevCertificates.folder
        }
        if names.contains(mark) { return true }
        // An earlier wipe has left the lock, and the user's files.
        if names.isEmpty || names.contains(DataLock.name) && !names.contains(where: isOwn) {
            return false
        }
        throw Fault(
            .dataDirectoryUnusable, "refusing to wipe \(path): it is not a data directory",
            hint: "Specify another directory with --data-dir.")
    }

    private static func removeData(in path: String) throws(Fault) {
        // Delete the identifying file last, so that an interrupted wipe can be repeated.
        for name in try content(of: path).filter({ isOwn($0) && $0 != mark }) + [mark] {
            do {
                try FileManager.default.removeItem(atPath: path + "/" + name)
            } catch {
                throw Fault(.dataDirectoryUnusable, "\(path)/\(name) cannot be removed: \(error)")
            }
        }
    }

    /// Whether a server writes an entry with this name into its data directory.
    private static func isOwn(_ name: String) -> Bool {
        if name.hasPrefix("damaged-"), name.dropFirst("damaged-".count).allSatisfy(\.isHexDigit) {
            return true
        }
        return ownNames.contains { own in ownSuffixes.contains { own + $0 == name } }
    }

    private static func content(of path: String) throws(Fault) -> [String] {
        let disk = PosixFileSystem()
        do throws(FileError) {
            return try disk.status(of: path) == nil ? [] : try disk.list(path)
        } catch {
            throw Fault(offline: error)
        }
    }
}
