// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Threading

/// A file of a ``WatchedFileSystem``.
final class WatchedFile: File {
    private let base: any File

    init(_ base: any File) { self.base = base }

    var path: String { base.path }

    var isInPlace: Bool { Pulse.callingDisk { base.isInPlace } }

    func size() throws(FileError) -> UInt64 {
        try Pulse.callingDisk { () throws(FileError) in try base.size() }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int
    {
        try Pulse.callingDisk { () throws(FileError) in try base.read(into: buffer, at: position) }
    }

    func readIfCached(into buffer: UnsafeMutableRawBufferPointer, at position: UInt64)
        throws(FileError) -> Int?
    {
        try base.readIfCached(into: buffer, at: position)
    }

    func bytesOnDisk(at position: UInt64, count: Int) -> [UInt8]? {
        Pulse.callingDisk { base.bytesOnDisk(at: position, count: count) }
    }

    func write(_ pieces: [UnsafeRawBufferPointer], at position: UInt64) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.write(pieces, at: position) }
    }

    func writeBlocks(_ pieces: [[UInt8]], at position: UInt64) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.writeBlocks(pieces, at: position) }
    }

    func truncate(to size: UInt64) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.truncate(to: size) }
    }

    func trimZeros(to size: UInt64) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.trimZeros(to: size) }
    }

    func sync() throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.sync() }
    }
}
