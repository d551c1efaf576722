// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

extension Log {
    /// The term of the last entry, which may have been removed; 0 before the first entry.
    public var lastTerm: Term { termHistory.lastTerm }

    /// The first entry that has not been removed, or the next one.
    public var firstIndex: LogIndex { (closed.first?.header ?? active.header).baseIndex }

    /// The term of the entry before the first one; 0 if it does not exist or is not known.
    public var startTerm: Term { termHistory.term(at: firstIndex.previous) ?? .zero }

    /// The term of an entry; `nil` if the entry is not in the log or its term is not known.
    public func term(at index: LogIndex) -> Term? {
        guard index >= firstIndex.previous, index <= lastIndex else { return nil }
        return index == .zero ? .zero : termHistory.term(at: index)
    }

    /// The checksum of the encoded term history, with which a checkpoint identifies the file `lineage`.
    ///
    /// The checksum is cached, since terms and members rarely change.
    func termHistoryChecksum() -> UInt32? {
        guard settings.commitRule == .byCaller else { return nil }
        if termHistoryFile?.termHistory != termHistory {
            termHistoryFile = TermHistoryFile(
                termHistory: termHistory, checksum: CRC32C.checksum(termHistory.encoded),
                isWritten: false)
        }
        return termHistoryFile?.checksum
    }

    /// The file content that a checkpoint requires; `nil` if it was written already.
    func termHistoryToWrite(for checkpoint: Checkpoint) -> [UInt8]? {
        guard let checksum = checkpoint.termHistoryChecksum, var file = termHistoryFile,
            !file.isWritten
        else { return nil }
        precondition(file.checksum == checksum, "a checkpoint of another lineage")
        file.isWritten = true
        termHistoryFile = file
        var bytes = file.termHistory.encoded
        bytes.appendBigEndian(checksum)
        return bytes
    }

    /// Replaces the file `lineage` atomically.
    ///
    /// A full disk is not an error: the checksum in the checkpoint then does not match the file,
    /// and the next start reads the last segment instead.
    static func write(
        _ bytes: [UInt8], termHistoryIn directory: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        do throws(FileError) {
            let path = directory + "/" + TermHistoryRecovery.newName
            if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
            let file = try fileSystem.open(path, .create)
            try file.write(bytes, at: 0)
            try file.sync()
            try fileSystem.rename(path, to: directory + "/" + TermHistoryRecovery.name)
            try fileSystem.syncDirectory(directory)
        } catch {
            if error.reason != .noSpace { throw error }
        }
    }
}

/// The content of the file `lineage` as of the last or the next checkpoint.
struct TermHistoryFile {
    var termHistory: TermHistory
    var checksum: UInt32
    var isWritten: Bool
}
