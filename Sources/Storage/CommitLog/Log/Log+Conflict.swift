// SPDX-License-Identifier: Apache-2.0

internal import Disk

extension Log {
    /// Records durably that the log contradicts another replica's.
    ///
    /// Only an operator removes the mark.
    package func markConflict() throws(LogError) {
        guard !hasConflictMark else { return }
        try onDisk { () throws(FileError) in
            try fileSystem.open(directory + "/" + SegmentName.conflict, .create).sync()
            try fileSystem.syncDirectory(directory)
        }
        hasConflictMark = true
    }
}
