// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import SimulatedDisk

/// A deliberate bug that the simulator must find.
public enum Sabotage: String, Sendable, CaseIterable {
    /// The simulated client gets an acknowledgement after the write, without a sync.
    case acknowledgesAtWrite
    /// Syncs of files do nothing.
    case skipsSync
    /// Syncs of directories do nothing.
    case skipsDirectorySync
    /// A failed sync is retried on the file opened anew, and the second result is trusted.
    case retriesSync
    /// Some writes change one byte.
    case writesWrongByte
    /// Some writes store only half of their bytes and report success.
    case writesShort
    /// Truncating a file does nothing.
    case skipsTruncation
    /// On startup the log does not restore its idempotent producers.
    case forgetsProducers
    /// A duplicate batch is acknowledged before the original is committed.
    case acknowledgesDuplicatesAtOnce
    /// The log remembers four batches of a producer, which has up to five in flight.
    case remembersFourBatches
}

/// A file system that changes the calls that the sabotage is about.
final class SabotagedFileSystem: ForwardingFileSystem {
    let base: any FileSystem
    private let sabotage: Sabotage

    init(_ base: any FileSystem, _ sabotage: Sabotage) {
        self.base = base
        self.sabotage = sabotage
    }

    func syncDirectory(_ path: String) throws(FileError) {
        if sabotage != .skipsDirectorySync { try base.syncDirectory(path) }
    }

    func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        SabotagedFile(try base.open(path, mode), on: base, sabotage)
    }
}

private final class SabotagedFile: ForwardingFile {
    let base: any File
    private let fileSystem: any FileSystem
    private let sabotage: Sabotage

    init(_ base: any File, on fileSystem: any FileSystem, _ sabotage: Sabotage) {
        self.base = base
        self.fileSystem = fileSystem
        self.sabotage = sabotage
    }

    func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError) {
        // Affects a small subset of positions, the same in each run.
        guard path.hasSuffix(".store"), position % 17 == 3 else {
            return try base.write(pieces, at: position)
        }
        var bytes = pieces.flatMap { Array($0) }
        switch sabotage {
        case .writesWrongByte: bytes[bytes.count / 2] ^= 0x10
        case .writesShort: bytes.removeLast(bytes.count / 2)
        default: break
        }
        let result = bytes.withUnsafeBytes { buffer in
            Result { () throws(FileError) in try base.write([buffer], at: position) }
        }
        try result.get()
    }

    func truncate(to size: UInt64) throws(FileError) {
        if sabotage != .skipsTruncation { try base.truncate(to: size) }
    }

    func sync() throws(FileError) {
        switch sabotage {
        case .skipsSync: return
        case .retriesSync:
            do throws(FileError) {
                try base.sync()
            } catch {
                try fileSystem.open(path, .readWrite).sync()
            }
        default: try base.sync()
        }
    }
}
