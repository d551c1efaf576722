// SPDX-License-Identifier: Apache-2.0

package import Disk
internal import Threading

/// A file system whose operations show in the ``Threading/Pulse`` of the calling thread.
package struct WatchedFileSystem: FileSystem {
    private let base: any FileSystem

    package init(_ base: any FileSystem) { self.base = base }

    package var writtenFilesMax: Int { base.writtenFilesMax }

    package func reserveDescriptors(in directory: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.reserveDescriptors(in: directory) }
    }

    package func createDirectory(_ path: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.createDirectory(path) }
    }

    package func list(_ directory: String) throws(FileError) -> [String] {
        try Pulse.callingDisk { () throws(FileError) in try base.list(directory) }
    }

    package func status(of path: String) throws(FileError) -> FileStatus? {
        try Pulse.callingDisk { () throws(FileError) in try base.status(of: path) }
    }

    package func open(_ path: String, _ mode: OpenMode) throws(FileError) -> any File {
        WatchedFile(try Pulse.callingDisk { () throws(FileError) in try base.open(path, mode) })
    }

    package func remove(_ path: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.remove(path) }
    }

    package func removeDirectory(_ path: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.removeDirectory(path) }
    }

    package func rename(_ path: String, to newPath: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.rename(path, to: newPath) }
    }

    package func syncDirectory(_ path: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.syncDirectory(path) }
    }

    package func syncAll(at path: String) throws(FileError) {
        try Pulse.callingDisk { () throws(FileError) in try base.syncAll(at: path) }
    }

    package func space(at path: String) throws(FileError) -> DiskSpace {
        try Pulse.callingDisk { () throws(FileError) in try base.space(at: path) }
    }

    package func lock(_ path: String) throws(FileError) -> (any FileLock)? {
        try Pulse.callingDisk { () throws(FileError) in try base.lock(path) }
    }
}
