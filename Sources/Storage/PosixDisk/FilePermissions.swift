// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Reads permissions for modules that import NIO, where the compiler may hide the members of `stat`.
package enum FilePermissions {
    /// The permission bits of an open file; `nil` unless it is a regular file.
    package static func ofRegularFile(_ descriptor: Int32) -> UInt32? {
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return nil
        }
        return status.st_mode & 0o777
    }
}
