// SPDX-License-Identifier: Apache-2.0

/// The interface to a file system, with all operations that Cordwood needs.
///
/// `PosixDisk` implements it in production, and `SimulatedDisk`, with seeded faults, in tests.
/// Calls block and are made on I/O threads. Paths are absolute or relative to the process, with `/`
/// as separator. Implementations are safe to call from several threads.
public protocol FileSystem: Sendable {
    /// Creates a directory and its parents; does nothing if it exists.
    func createDirectory(_ path: String) throws(FileError)

    /// The names in a directory, sorted, without `.` and `..`.
    func list(_ directory: String) throws(FileError) -> [String]

    /// The type and size of the file at a path; `nil` if it does not exist.
    func status(of path: String) throws(FileError) -> FileStatus?

    /// Opens a file for reading and, unless `mode` says otherwise, writing.
    func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File

    /// Removes a file; threads that have it open can still read it.
    func remove(_ path: String) throws(FileError)

    /// Removes an empty directory.
    func removeDirectory(_ path: String) throws(FileError)

    /// Renames a file or directory, replacing the target if it exists.
    ///
    /// Atomic for readers; durable after the parent directory is synced.
    func rename(_ path: String, to newPath: String) throws(FileError)

    /// Makes creations, removals and renames in a directory durable.
    ///
    /// Does nothing on a file system that cannot sync directories.
    func syncDirectory(_ path: String) throws(FileError)

    /// Makes everything written to the file system of `path` durable, in one call.
    ///
    /// An error may come from a write of another program; ``File/sync()`` then tells which files
    /// are affected.
    func syncAll(at path: String) throws(FileError)

    /// The maximum number of files with unsynced writes at a time; `.max` for no limit.
    ///
    /// At this limit, the first write to a further file waits for the sync of another one.
    var writtenFilesMax: Int { get }

    /// Keeps a directory open, and also each file that is opened directly in it from now on.
    ///
    /// Calls of these files and syncs of the directory then cannot fail for lack of descriptors.
    func reserveDescriptors(in directory: String) throws(FileError)

    /// The free and total space of the file system of `path`.
    func space(at path: String) throws(FileError) -> DiskSpace

    /// Takes an exclusive lock until the process ends; `nil` if another process holds it.
    func lock(_ path: String) throws(FileError) -> (any FileLock)?
}

extension FileSystem {
    public var writtenFilesMax: Int { .max }

    public func reserveDescriptors(in directory: String) throws(FileError) {}
}

/// An open file.
///
/// Safe to use from several threads: reads may run in parallel with each other and with a write to
/// another range. Only one owner writes.
public protocol File: AnyObject, Sendable {
    /// The path that the file was opened with.
    var path: String { get }

    /// The file's length in bytes.
    func size() throws(FileError) -> UInt64

    /// Reads at `position` until the buffer is full or the file ends; returns the number of bytes
    /// read.
    func read(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int

    /// Reads like ``read(into:at:)`` but without disk access; `nil` if the call would block.
    func readIfCached(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int?

    /// Writes the pieces consecutively, starting at `position`.
    ///
    /// After an error, any part of them may be in the file.
    func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError)

    /// Writes pieces as whole blocks of 4 KiB at a multiple of that, and fills the last one with zeros.
    ///
    /// The blocks bypass the page cache where that is safe. They still need a ``sync()``. No other call may read or write through this object meanwhile; the
    /// kernel drops the pages that other readers of the file have cached.
    func writeBlocks(_ pieces: [[UInt8]], at position: UInt64) throws(FileError)

    /// Sets the file's length by truncating it or appending zeros.
    func truncate(to size: UInt64) throws(FileError)

    /// Cuts off zeros at the end of the file, which may be there again after a power failure.
    ///
    /// Unlike ``truncate(to:)``, this leaves no unsynced write, and a sync need not cover it.
    func trimZeros(to size: UInt64) throws(FileError)

    /// Makes everything written to the file durable, including its length (`fdatasync`).
    ///
    /// After an error, nothing written since the last success counts as durable, and each later or
    /// overlapping call on this object fails too. A log relies on that: it syncs from two threads,
    /// and Linux reports a lost write only once. A sync of the file opened anew proves nothing.
    func sync() throws(FileError)

    /// Reads synced bytes from the device, bypassing the page cache; `nil` if that fails, or if the file
    /// system does not promise it.
    func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]?

    /// Whether the path still refers to this file; false if it was removed or replaced, or if
    /// another volume was mounted over it.
    var isInPlace: Bool { get }
}

extension File {
    public func writeBlocks(_ pieces: [[UInt8]], at position: UInt64) throws(FileError) {
        var bytes: [UInt8] = []
        for piece in pieces { bytes += piece }
        bytes += repeatElement(0, count: -bytes.count & 4095)
        try write(bytes, at: position)
    }

    public func trimZeros(to size: UInt64) throws(FileError) { try truncate(to: size) }

    public func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? { nil }

    public var isInPlace: Bool { true }
}

/// A lock on a path, held until this object is released.
public protocol FileLock: AnyObject, Sendable {
    /// Whether the path still refers to the locked file.
    var isInPlace: Bool { get }
}

extension FileLock {
    public var isInPlace: Bool { true }
}

/// How to open a file.
public enum OpenMode: Sendable, Equatable {
    /// Opens an existing file for reading.
    case read
    /// Opens an existing file for reading and writing.
    case readWrite
    /// Creates a file for reading and writing; fails if it exists.
    case create
}

/// The type and size of a file.
public struct FileStatus: Sendable, Equatable {
    /// The types that Cordwood distinguishes.
    public enum Kind: Sendable, Equatable {
        case file
        case directory
        /// A symbolic link, device or socket; never followed or read.
        case other
    }

    /// The type of the file.
    public var kind: Kind
    /// The length in bytes; 0 unless it is a regular file.
    public var size: UInt64

    /// A status with these values.
    public init(kind: Kind, size: UInt64) {
        self.kind = kind
        self.size = size
    }
}

/// The space on a file system in bytes; both are `UInt64.max` if it is unlimited.
public struct DiskSpace: Sendable, Equatable {
    /// The space available to unprivileged users.
    public var free: UInt64
    /// The size of the file system.
    public var total: UInt64

    /// Room with these values.
    public init(free: UInt64, total: UInt64) {
        self.free = free
        self.total = total
    }
}
