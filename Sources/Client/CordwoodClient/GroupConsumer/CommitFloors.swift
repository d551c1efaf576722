// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The offsets below which a member's commits would move back unasked, for each partition that it owns.
struct CommitFloors: Sendable {
    struct Floor: Sendable {
        /// The log start to which the position was reset, while earlier batches may still be in work.
        var logStart: Offset?
        /// The offset of the latest commit, which can be ahead of the processed batches.
        var committed: Offset?
    }

    private var floors: [PartitionOwnership.Grant: Floor] = [:]

    subscript(grant: PartitionOwnership.Grant) -> Floor { floors[grant] ?? Floor() }

    mutating func noteLogStart(_ offset: Offset, under grant: PartitionOwnership.Grant) {
        floors[grant, default: Floor()].logStart = offset
    }

    mutating func noteCommit(_ offset: Offset, under grant: PartitionOwnership.Grant) {
        floors[grant, default: Floor()].committed = offset
    }

    mutating func remove(_ grant: PartitionOwnership.Grant) { floors[grant] = nil }

    mutating func keep(only grants: [GroupPartition: PartitionOwnership.Grant]) {
        let present = Set(grants.values)
        floors = floors.filter { present.contains($0.key) }
    }
}
