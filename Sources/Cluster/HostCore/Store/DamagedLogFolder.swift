// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk

/// The `.damaged` folder, which keeps a replica's old files until its rebuild is complete.
///
/// The folder's existence also records durably that a rebuild is in progress. While the folder
/// exists, the replica starts without the right to vote. It may vote again only if its new log was
/// started empty after the latest loss of entries, and has caught up since.
struct DamagedLogFolder {
    /// The suffix that is appended to the name of the replica's folder.
    static let suffix = ".damaged"

    /// The path of the replica's own folder, which contains its current log.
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

    /// The path of an empty marker directory.
    ///
    /// If the marker exists, the replica's log was started empty and has lost no entries since.
    private var freshPath: String { path + "/fresh" }

    /// Whether the replica's log was started empty for the rebuild, and has lost no entries since.
    var hasFreshCopy: Bool {
        get throws(FileError) { try files.status(of: freshPath) != nil }
    }

    /// Records durably that the current log has lost entries.
    func recordLostEntries() throws(FileError) {
        try files.createDirectory(path)
        try files.removeTree(freshPath)
        try files.syncDirectory(path)
        try files.syncDirectory(parent)
    }

    /// Moves the replica's files into this folder.
    ///
    /// If this folder already has the files of an unfinished rebuild, the replica's current files
    /// are deleted instead.
    func moveLogAside() throws(FileError) {
        try recordLostEntries()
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

    /// Replaces the partly rebuilt log with the old files; returns `false` if there are no old
    /// files.
    ///
    /// This folder stays, so the replica still counts as being rebuilt.
    func restoreOldLog() throws(FileError) -> Bool {
        guard try files.status(of: oldLogPath) != nil else { return false }
        try recordLostEntries()
        try files.removeTree(logPath)
        try files.rename(oldLogPath, to: logPath)
        try files.syncDirectory(parent)
        try files.syncDirectory(path)
        return true
    }

    /// Creates the folder of the rebuilt log, unless it exists.
    func makeLogFolder() throws(FileError) {
        try files.createDirectory(logPath)
        try files.syncDirectory(parent)
    }

    func remove(pacing: any Pacing = NoPacing()) throws(FileError) {
        guard try exists else { return }
        // Remove the old log first, because that takes long. If a crash interrupts the removal, the
        // marker directory `fresh` still shows that the rebuilt log is intact.
        try files.removeTree(oldLogPath, pacing: pacing)
        try files.removeTree(path)
        try files.syncDirectory(parent)
    }
}

extension FileSystem {
    /// Removes a file, or a directory with its content; does nothing if the path does not exist.
    ///
    /// Follows no symbolic link below `path`.
    func removeTree(_ path: String, pacing: any Pacing = NoPacing()) throws(FileError) {
        guard let status = try status(of: path) else { return }
        guard status.kind == .directory else {
            return try pacing.step { () throws(FileError) in try remove(path) }
        }
        for name in try list(path) { try removeTree(path + "/" + name, pacing: pacing) }
        try removeDirectory(path)
    }
}
