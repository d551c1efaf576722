// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// The folder that keeps a replica's old files until its rebuild is complete.
///
/// The folder is also the durable mark of the rebuild. While it exists, the replica starts without
/// a vote, unless its log is a fresh copy that has caught up.
struct AsideFolder {
    /// The suffix that is appended to the name of the replica's folder.
    static let suffix = ".damaged"

    private let logPath: String
    private let files: any FileSystem

    init(of logPath: String, on files: any FileSystem) {
        self.logPath = logPath
        self.files = files
    }

    private var path: String { logPath + Self.suffix }
    private var parent: String { DataDirectory.parent(of: logPath) }

    var exists: Bool {
        get throws(FileError) { try files.status(of: path) != nil }
    }

    /// The replica's old folder, after it was moved into this folder.
    private var oldLogPath: String { path + "/log" }

    private var freshPath: String { path + "/fresh" }

    /// Whether the replica's log was started empty after the latest loss.
    var hasFreshCopy: Bool {
        get throws(FileError) { try files.status(of: freshPath) != nil }
    }

    /// Durably marks the current log as having lost entries.
    func markLoss() throws(FileError) {
        try files.createDirectory(path)
        try files.removeTree(freshPath)
        try files.syncDirectory(path)
        try files.syncDirectory(parent)
    }

    /// Moves the replica's files aside; if an unfinished rebuild has already done so, deletes them
    /// instead.
    func moveLogAside() throws(FileError) {
        try markLoss()
        if try files.status(of: oldLogPath) != nil {
            try files.removeTree(logPath)
        } else if try files.status(of: logPath) != nil {
            try files.rename(logPath, to: oldLogPath)
            try files.syncDirectory(path)
        }
        try files.syncDirectory(parent)
        try files.createDirectory(freshPath)
        try files.syncDirectory(path)
    }

    /// Replaces the new copy with the old files, and keeps the mark; returns `false` if there are
    /// no old files.
    func restore() throws(FileError) -> Bool {
        guard try files.status(of: oldLogPath) != nil else { return false }
        try markLoss()
        try files.removeTree(logPath)
        try files.rename(oldLogPath, to: logPath)
        try files.syncDirectory(parent)
        try files.syncDirectory(path)
        return true
    }

    /// Makes the folder of the new copy, unless it exists.
    func makeLogFolder() throws(FileError) {
        try files.createDirectory(logPath)
        try files.syncDirectory(parent)
    }

    func remove() throws(FileError) {
        guard try exists else { return }
        // Remove the old files first: that takes long, and the `fresh` mark must exist until the end.
        try files.removeTree(oldLogPath)
        try files.removeTree(path)
        try files.syncDirectory(parent)
    }
}

extension FileSystem {
    /// Removes a file, or a directory with its content; a missing one is no error.
    ///
    /// Follows no symbolic link below `path`.
    func removeTree(_ path: String) throws(FileError) {
        guard let status = try status(of: path) else { return }
        guard status.kind == .directory else { return try remove(path) }
        for name in try list(path) { try removeTree(path + "/" + name) }
        try removeDirectory(path)
    }
}
