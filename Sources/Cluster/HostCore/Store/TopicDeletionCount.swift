// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Faults

/// The content of the file `deletions`, which counts the topics that a standalone server has
/// deleted.
///
/// The file also has an upper bound on the Raft terms of these topics.
///
/// Earlier releases ignore the file, so deleting a topic does not prevent a downgrade.
package struct TopicDeletionCount {
    package var count: UInt64 = 0
    /// A Raft term above the terms of all deleted topics.
    package var termFloor: UInt64 = 0

    static let fileName = "deletions"
    private static let header = "cordwood-deletions-1"

    package init() {}

    /// Reads the file; ignores damage, which ``StoreCheck`` has already reported.
    package init(in directory: DataDirectory) throws(Fault) {
        let file = LineFile(Self.fileName, in: directory.path, on: directory.fileSystem)
        self = try file.readLines().flatMap(Self.init(lines:)) ?? TopicDeletionCount()
    }

    init?(lines: [Substring]) {
        guard lines.count == 3, lines[0] == Self.header, let count = UInt64(lines[1]),
            let termFloor = UInt64(lines[2]), max(count, termFloor) <= ClusterState.termFloorMax
        else { return nil }
        self.count = count
        self.termFloor = termFloor
    }

    var lines: [String] { [Self.header, "\(count)", "\(termFloor)"] }

    /// Replaces the file.
    package func write(in directory: DataDirectory) throws(Fault) {
        try directory.write(lines, to: Self.fileName)
    }
}
