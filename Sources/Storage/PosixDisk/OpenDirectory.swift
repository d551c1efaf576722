// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Glibc

/// The descriptor of a directory, which is closed with its last reference.
final class OpenDirectory: Sendable {
    private let number: Int32
    private let path: String

    init(_ number: Int32, _ path: String) {
        self.number = number
        self.path = path
    }

    deinit {
        SystemCall.close(number)
    }

    /// Makes the directory's names durable.
    func sync() throws(FileError) {
        do throws(FileError) {
            _ = try SystemCall.retrying(.syncDirectory, path) { fsync(number) }
        } catch  where error.code == EINVAL || error.code == EOPNOTSUPP {
            // Shared folders of virtual machines and some network file systems do not support this;
            // nothing more can be done for the durability of names there.
        }
    }
}
