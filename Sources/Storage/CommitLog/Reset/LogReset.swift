// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Replaces all files of a log atomically: a crash leaves either the old or the new ones.
///
/// ```
/// reset.new/   store, term history, checkpoint: written and synced
///    │ rename: commits the reset
/// reset/       1. remove the old files
///              2. move the store up, then the other files
///              3. remove the empty directory
/// ```
///
/// The next start continues after a crash at any step. While the new store is in `reset/`, all
/// files outside of it are old; afterwards, none is.
enum LogReset {
    static let stagedName = "reset"
    static let unfinishedName = "reset.new"

    /// The content of a log that begins after a snapshot.
    struct Content {
        var header: StoreHeader
        var termHistory: TermHistory
        var checkpointSequence: UInt64
    }

    /// Writes the new files to a temporary directory and commits the reset by renaming it.
    ///
    /// - Throws: An error; the log is unchanged unless the directory already has its final name.
    static func stage(
        _ content: Content, in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        let home = directory + "/" + unfinishedName
        try clear(home, on: fileSystem)
        try fileSystem.createDirectory(home)
        let header = content.header
        let head = FrameHeader.head(
            content.termHistory, group: header.group, salt: header.salt,
            after: header.baseIndex.previous, nextOffset: header.baseOffset,
            durableIndex: header.baseIndex.previous)
        let active = try ActiveSegment.create(header, head: head, in: home, on: fileSystem)
        try active.store.sync()
        let bytes = content.termHistory.encoded
        let checksum = CRC32C.checksum(bytes)
        let termHistory = try fileSystem.open(home + "/" + TermHistoryRecovery.name, .create)
        var sealed = bytes
        sealed.appendBigEndian(checksum)
        try termHistory.write(sealed, at: 0)
        try termHistory.sync()
        let checkpoint = checkpoint(of: content, checksum, position: active.size)
        let file = try fileSystem.open(home + "/" + SegmentName.checkpoint, .create)
        try file.write([UInt8](repeating: 0, count: Checkpoint.fileSize), at: 0)
        try Log.write(checkpoint, to: file)
        try fileSystem.syncDirectory(home)
        try fileSystem.rename(home, to: directory + "/" + stagedName)
    }

    static func checkpoint(
        of content: Content, _ termHistoryChecksum: UInt32, position: UInt64
    ) -> Checkpoint {
        let header = content.header
        return Checkpoint(
            sequence: content.checkpointSequence, group: header.group, isClean: false,
            termHistoryChecksum: termHistoryChecksum, term: content.termHistory.lastTerm,
            logStartOffset: header.baseOffset, segment: header.baseOffset, position: position,
            nextIndex: header.baseIndex, nextOffset: header.baseOffset, maxTimestamp: .none)
    }

    /// Completes a reset that was committed, and removes one that was not.
    static func finish(in directory: String, on fileSystem: any FileSystem) throws(FileError) {
        let unfinished = directory + "/" + unfinishedName
        if try fileSystem.status(of: unfinished)?.kind == .directory {
            try clear(unfinished, on: fileSystem)
            try fileSystem.syncDirectory(directory)
        }
        let staged = directory + "/" + stagedName
        guard try fileSystem.status(of: staged)?.kind == .directory else { return }
        // The rename may not be on the disk yet.
        try fileSystem.syncDirectory(directory)
        let stores = try fileSystem.list(staged).filter {
            SegmentName.base(of: $0, suffix: SegmentName.storeSuffix) != nil
        }
        if let store = stores.first {
            for name in try fileSystem.list(directory) where isOfLog(name) {
                do throws(FileError) {
                    try fileSystem.remove(directory + "/" + name)
                } catch  where error.reason == .notFound {
                    // A running sync of the old files has renamed it.
                }
            }
            try fileSystem.syncDirectory(directory)
            try move([store], from: staged, to: directory, on: fileSystem)
        }
        let rest = try fileSystem.list(staged)
        try move(rest, from: staged, to: directory, on: fileSystem)
        try fileSystem.removeDirectory(staged)
        try fileSystem.syncDirectory(directory)
    }

    private static func move(
        _ names: [String], from staged: String, to directory: String,
        on fileSystem: any FileSystem
    ) throws(FileError) {
        for name in names {
            try fileSystem.rename(staged + "/" + name, to: directory + "/" + name)
        }
        try fileSystem.syncDirectory(directory)
        try fileSystem.syncDirectory(staged)
    }

    /// Whether a file name is one that logs use.
    static func isOfLog(_ name: String) -> Bool {
        let suffixes = [
            SegmentName.storeSuffix, SegmentName.indexSuffix, SegmentName.timeIndexSuffix,
        ]
        let names = [
            SegmentName.checkpoint, ProducerSnapshot.name, ProducerSnapshot.cutName,
            ProducerSnapshot.name + ProducerSnapshot.newSuffix,
            TermHistoryRecovery.name, TermHistoryRecovery.newName, SegmentName.rewritten,
            SegmentName.newCheckpoint, CleaningState.name, SegmentName.conflict,
        ]
        return names.contains(name)
            || suffixes.contains { SegmentName.base(of: name, suffix: $0) != nil }
    }

    /// Removes a directory with its files, if it exists.
    static func clear(_ path: String, on fileSystem: any FileSystem) throws(FileError) {
        guard try fileSystem.status(of: path)?.kind == .directory else { return }
        for name in try fileSystem.list(path) { try fileSystem.remove(path + "/" + name) }
        try fileSystem.removeDirectory(path)
    }
}
