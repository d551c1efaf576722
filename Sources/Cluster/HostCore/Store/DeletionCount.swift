// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Faults

/// The content of `deletions`: what a standalone server keeps of the topics that it has deleted.
///
/// Earlier releases ignore the file, so a deletion does not prevent a rollback.
package struct DeletionCount {
    package var count: UInt64 = 0
    /// A term above those of all deleted topics.
    package var termFloor: UInt64 = 0

    private static let (fileName, head) = ("deletions", "cordwood-deletions-1")

    package init() {}

    /// Reads the file; a damaged one counts as none, which loses no data.
    package init(in directory: DataDirectory) {
        let file = LineFile(Self.fileName, in: directory.path, on: directory.fileSystem)
        self = (try? file.read(as: Self.init(lines:))) ?? DeletionCount()
    }

    private init?(lines: [Substring]) {
        guard lines.count == 3, lines[0] == Self.head, let count = UInt64(lines[1]),
            let termFloor = UInt64(lines[2]), max(count, termFloor) <= ClusterState.termFloorMax
        else { return nil }
        (self.count, self.termFloor) = (count, termFloor)
    }

    /// Replaces the file.
    package func write(in directory: DataDirectory) throws(Fault) {
        try directory.write([Self.head, "\(count)", "\(termFloor)"], to: Self.fileName)
    }
}
