// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Faults

/// The file `reserve.start`, whose space lets a server start on a disk without a free byte.
///
/// A start replaces files, such as `cluster.id` and the journal of votes, and needs room for both
/// versions. The file `reserve` is no help once it was released: copies from other servers or other
/// programs may have used up its space. They may also take any space that this file releases, so it
/// shrinks in small steps and lasts for many starts.
package struct StartReserve {
    /// The size that a server keeps for its own files, and does not release for partitions.
    package static let essentialSize: UInt64 = 1 << 20
    private static let sizeMax: UInt64 = 4 << 20
    /// The bytes to release before each further attempt of a write; together more than `sizeMax`.
    private static let steps: [UInt64] = (0..<10).map { (16 << 10) << $0 }

    private let directory: String
    private let fileSystem: any FileSystem

    package init(in directory: String, on fileSystem: any FileSystem) {
        self.directory = directory
        self.fileSystem = fileSystem
    }

    package var path: String { directory + "/reserve.start" }

    /// The size of the whole file for a value of `disk.reserve`.
    package static func size(forReserveOf bytes: UInt64) -> UInt64 { min(bytes, sizeMax) }

    /// Runs a write; while it fails for lack of space, releases more space and repeats it.
    ///
    /// Blocks.
    ///
    /// - Parameter keptSize: The size below which the file does not shrink.
    package func makingRoom<Value, Failure: SpaceError>(
        keeping keptSize: UInt64 = 0, for write: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        for step in Self.steps {
            do throws(Failure) {
                return try write()
            } catch {
                guard error.isOutOfSpace, release(step, keeping: keptSize) else { throw error }
            }
        }
        return try write()
    }

    /// Removes the file `reserve`, or else shortens this file; returns whether to write again.
    private func release(_ bytes: UInt64, keeping keptSize: UInt64) -> Bool {
        let reservePath = DataDirectory.reservePath(in: directory)
        do throws(FileError) {
            if try fileSystem.status(of: reservePath) != nil {
                try fileSystem.remove(reservePath)
                return true
            }
            guard let size = try fileSystem.status(of: path)?.size, size > keptSize else {
                return false
            }
            let rest = size - min(bytes, size - keptSize)
            if rest > 0 {
                try fileSystem.open(path, .readWrite).truncate(to: rest)
            } else {
                try fileSystem.remove(path)
            }
            return true
        } catch {
            // A copy-on-write file system needs space to shorten a file. A later step removes it.
            return error.isOutOfSpace
        }
    }
}

/// An error that a lack of disk space may have caused.
package protocol SpaceError: Error {
    var isOutOfSpace: Bool { get }
}

extension FileError: SpaceError {
    package var isOutOfSpace: Bool { reason == .noSpace }
}

extension Fault: SpaceError {
    package var isOutOfSpace: Bool { code == .diskFull }
}
