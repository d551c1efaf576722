// SPDX-License-Identifier: Apache-2.0

package import GroupCore

/// The durable records that hold in a copy of the core, fetched in parts.
package struct GroupRecords: Sequence, IteratorProtocol {
    private let core: GroupCore
    private var part: ArraySlice<GroupRecord> = []
    private var position: GroupCore.SnapshotPosition?
    private var isLast = false

    /// Records per call to the core.
    private static let partCount = 1000

    package init(_ core: GroupCore) { self.core = core }

    package mutating func next() -> GroupRecord? {
        while part.isEmpty, !isLast {
            let (records, next) = core.snapshotRecords(from: position, countMax: Self.partCount)
            part = records[...]
            position = next
            isLast = next == nil
        }
        return part.popFirst()
    }
}
