// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// The files of a replica that is being rebuilt, which are kept until the new copy is complete.
///
/// The folder also is the durable mark of the rebuild: while it exists, the replica starts without a vote,
/// unless its log is a fresh copy that had caught up.
struct AsideFolder {
    /// The end of the folder's name; the rest is that of the replica's folder.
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

    /// The replica's earlier folder, inside of this one.
    private var keptPath: String { path + "/log" }

    private var freshPath: String { path + "/fresh" }

    /// Whether the replica's log began empty after the latest loss.
    var hasFreshCopy: Bool {
        get throws(FileError) { try files.status(of: freshPath) != nil }
    }

    /// Marks a loss in the present log, durably.
    func make() throws(FileError) {
        try files.createDirectory(path)
        try files.removeTree(freshPath)
        try files.syncDirectory(path)
        try files.syncDirectory(parent)
    }

    /// Takes the replica's files; after an unfinished rebuild it keeps the earlier ones instead.
    func fill() throws(FileError) {
        try make()
        if try files.status(of: keptPath) != nil {
            try files.removeTree(logPath)
        } else if try files.status(of: logPath) != nil {
            try files.rename(logPath, to: keptPath)
            try files.syncDirectory(path)
        }
        try files.syncDirectory(parent)
        try files.createDirectory(freshPath)
        try files.syncDirectory(path)
    }

    /// Puts the earlier files in place of the new copy, and keeps the mark; returns whether there are any.
    func restore() throws(FileError) -> Bool {
        guard try files.status(of: keptPath) != nil else { return false }
        try make()
        try files.removeTree(logPath)
        try files.rename(keptPath, to: logPath)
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
        // This takes long, and the copy has to stay fresh meanwhile.
        try files.removeTree(keptPath)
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
