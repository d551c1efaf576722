// SPDX-License-Identifier: Apache-2.0

package import Disk

/// The files of a write-ahead log; all calls block.
///
/// ```
/// manifest      the live files, in order
/// 0 … 63        batches, or zeros
/// FOLDER.redo   the parked records of a log that has failed
/// ```
package struct WALFolder: Sendable {
    package let path: String
    /// The directory with the folders of the logs that it serves.
    let logsPath: String
    let fileSystem: any FileSystem

    private static let (parkedSuffix, temporarySuffix) = (".redo", ".new")
    /// The bytes of zeros that are synced at a time, so that a batch waits for no more.
    private static let fillStep = 256 << 10

    package init(_ path: String, forLogsIn logsPath: String, on fileSystem: any FileSystem) {
        self.path = path
        self.logsPath = logsPath
        self.fileSystem = fileSystem
    }

    var manifestPath: String { path + "/manifest" }
    private var parent: String { path.lastIndex(of: "/").map { String(path[...$0]) } ?? "." }

    func path(ofFile number: Int) -> String { "\(path)/\(number)" }
    package func parkedPath(of folder: String) -> String { "\(path)/\(folder)\(Self.parkedSuffix)" }

    package var exists: Bool {
        get throws(FileError) { try fileSystem.status(of: path) != nil }
    }

    // MARK: The manifest

    /// Opens and reads the manifest; `nil` if it is missing or has no sound slot.
    func openManifest(_ mode: OpenMode) throws(WALError) -> (file: any File, content: WALManifest)?
    {
        let file = try WALError.wrapping { () throws(FileError) in
            try fileSystem.status(of: manifestPath) == nil
                ? nil : try fileSystem.open(manifestPath, mode)
        }
        guard let file else { return nil }
        return try WALManifest.read(file).map { (file, $0) }
    }

    /// Makes the manifest list no file, then removes the files; creates folder and manifest if needed.
    @discardableResult
    func empty(firstSequence: UInt64 = 0) throws(FileError) -> (any File, WALManifest) {
        try fileSystem.createDirectory(path)
        var manifest = WALManifest(firstSequence: firstSequence)
        let file: any File
        // Only a manifest that can be read is overwritten, which needs no space.
        if let found = try? openManifest(.readWrite) {
            (file, manifest.revision) = (found.file, found.content.revision + 1)
            try manifest.write(to: file, last: found.content.slot)
        } else {
            try replace(manifestPath) { file throws(FileError) in try manifest.write(to: file) }
            file = try fileSystem.open(manifestPath, .readWrite)
        }
        try fileSystem.syncDirectory(path)
        try fileSystem.syncDirectory(parent)
        for name in try fileSystem.list(path)
        where Int(name) != nil || name.hasSuffix(Self.temporarySuffix) {
            try fileSystem.remove(path + "/" + name)
        }
        return (file, manifest)
    }

    /// Has a new file written and synced, and gives it a name; the caller syncs the folder.
    func replace(
        _ target: String, by write: (any File) throws(FileError) -> Void
    ) throws(FileError) {
        _ = try create(target + Self.temporarySuffix, by: write)
        try fileSystem.rename(target + Self.temporarySuffix, to: target)
    }

    private func create(
        _ target: String, by write: (any File) throws(FileError) -> Void
    ) throws(FileError) -> any File {
        try removeIfPresent(target)
        let file = try fileSystem.open(target, .create)
        do throws(FileError) {
            try write(file)
        } catch {
            // Free the space; if that fails too, the next attempt does.
            try? fileSystem.remove(target)
            throw error
        }
        return file
    }

    func removeIfPresent(_ target: String) throws(FileError) {
        do throws(FileError) {
            try fileSystem.remove(target)
        } catch  where error.reason == .notFound {}
    }

    // MARK: Files

    /// Creates a file of zeros, so that the sync of a batch has no metadata to write.
    func fill(_ number: Int, size: Int) throws(FileError) -> any File {
        let zeros = [UInt8](repeating: 0, count: min(size, Self.fillStep))
        let file = try create(path(ofFile: number)) { file throws(FileError) in
            for start in stride(from: 0, to: size, by: zeros.count) {
                try file.writeBlocks([Array(zeros.prefix(size - start))], at: UInt64(start))
                try file.sync()
            }
        }
        try fileSystem.syncDirectory(path)
        return file
    }

    /// The folders of the logs that have parked records, sorted.
    package func parkedFolders() throws(FileError) -> [String] {
        guard try exists else { return [] }
        return try fileSystem.list(path).filter { $0.hasSuffix(Self.parkedSuffix) }
            .map { String($0.dropLast(Self.parkedSuffix.count)) }.filter(WALRecord.isFolderName)
    }

    /// Whether the folder of a log is durably removed.
    func isGone(_ folder: String) throws(FileError) -> Bool {
        guard try fileSystem.status(of: logsPath + "/" + folder) == nil else { return false }
        try fileSystem.syncDirectory(logsPath)
        return true
    }

    /// Removes the parked records of logs that are gone, and returns the folders of the others.
    func sweep() throws(FileError) -> [String] {
        var kept: [String] = []
        for folder in try parkedFolders() {
            if try isGone(folder) {
                try removeIfPresent(parkedPath(of: folder))
            } else {
                kept.append(folder)
            }
        }
        return kept
    }

    /// Empties the log, all of whose records are flushed or parked.
    ///
    /// - Returns: The folders of the parked logs; without any, ``remove()`` may follow.
    package func clear() throws(FileError) -> [String] {
        guard try exists else { return [] }
        // The names of parked records first.
        try fileSystem.syncDirectory(path)
        try empty()
        return try sweep()
    }

    /// Removes a cleared folder, once nothing says any more that it must exist.
    package func remove() throws(FileError) {
        guard try exists else { return }
        for name in try fileSystem.list(path) { try fileSystem.remove(path + "/" + name) }
        try fileSystem.removeDirectory(path)
        try fileSystem.syncDirectory(parent)
    }
}
