// SPDX-License-Identifier: Apache-2.0

public import Disk

/// A file system that passes its calls to another one, for types that change some of the calls.
public protocol ForwardingFileSystem: FileSystem {
    var base: any FileSystem { get }
}

extension ForwardingFileSystem {
    public var writtenFilesMax: Int { base.writtenFilesMax }

    public func reserveDescriptors(in directory: String) throws(FileError) {
        try base.reserveDescriptors(in: directory)
    }
    public func createDirectory(_ path: String) throws(FileError) { try base.createDirectory(path) }
    public func list(_ directory: String) throws(FileError) -> [String] { try base.list(directory) }
    public func status(of path: String) throws(FileError) -> FileStatus? {
        try base.status(of: path)
    }
    public func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        try base.open(path, mode)
    }
    public func remove(_ path: String) throws(FileError) { try base.remove(path) }
    public func removeDirectory(_ path: String) throws(FileError) { try base.removeDirectory(path) }
    public func rename(_ path: String, to newPath: String) throws(FileError) {
        try base.rename(path, to: newPath)
    }
    public func syncDirectory(_ path: String) throws(FileError) { try base.syncDirectory(path) }
    public func syncAll(at path: String) throws(FileError) { try base.syncAll(at: path) }
    public func space(at path: String) throws(FileError) -> DiskSpace { try base.space(at: path) }
    public func lock(_ path: String) throws(FileError) -> (any FileLock)? { try base.lock(path) }
}

/// A file that passes its calls to another one, for types that change some of the calls.
public protocol ForwardingFile: File {
    var base: any File { get }
}

extension ForwardingFile {
    public var path: String { base.path }
    public var isInPlace: Bool { base.isInPlace }

    public func size() throws(FileError) -> UInt64 { try base.size() }
    public func read(
        into buffer: UnsafeMutableRawBufferPointer, at position: UInt64
    ) throws(FileError) -> Int {
        try base.read(into: buffer, at: position)
    }
    public func readIfCached(
        into buffer: UnsafeMutableRawBufferPointer, at position: UInt64
    ) throws(FileError) -> Int? {
        try base.readIfCached(into: buffer, at: position)
    }
    public func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? {
        base.bytesOnDisk(at: position, count: count)
    }
    public func write(
        _ pieces: [UnsafeRawBufferPointer], at position: UInt64
    ) throws(FileError) {
        try base.write(pieces, at: position)
    }
    public func truncate(to size: UInt64) throws(FileError) { try base.truncate(to: size) }
    public func sync() throws(FileError) { try base.sync() }
}
