// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Disk
internal import HostCore

/// Looks at a disk once a second, and reports its room for records and replicas.
///
/// Owned by one log thread of the disk.
struct DiskWatch {
    private let disk: DiskContext
    private let partitions: PartitionTable
    private let replicasMax: Int
    /// The values that were reported last.
    private var reported: (isFull: Bool?, capacity: ServerCapacity?)
    private var lookCount = -1
    /// The looks at a quiet disk after which its room is measured again.
    private static let quietLooks = 5

    init(_ disk: DiskContext, partitions: PartitionTable, memory: MemorySettings) {
        self.disk = disk
        self.partitions = partitions
        replicasMax = PartitionMemory.capacity(ofBytes: memory.partitionBytes)
    }

    /// Returns the changes since the last look.
    ///
    /// - Parameter isQuiet: Whether no log has changed, so that only other programs take room.
    mutating func look(isQuiet: Bool) -> [ReplicaReport] {
        var reports: [ReplicaReport] = []
        let isFull = disk.refusal != nil
        if isFull != reported.isFull {
            reported.isFull = isFull
            reports.append(.diskIsFull(isFull))
        }
        lookCount += 1
        if !isQuiet || lookCount.isMultiple(of: Self.quietLooks), let capacity = measureCapacity(),
            reported.capacity.map(capacity.differs) ?? true
        {
            reported.capacity = capacity
            reports.append(.capacity(capacity))
        }
        return reports
    }

    private func measureCapacity() -> ServerCapacity? {
        let fileSystem = disk.directory.fileSystem
        // The guardian reports a disk that cannot be measured.
        guard let space = try? fileSystem.space(at: disk.directory.path) else { return nil }
        return ServerCapacity(
            totalBytes: space.total, freeBytes: space.free,
            replicaBytes: partitions.all.reduce(0) { $0 + $1.size },
            replicasMax: replicasMax)
    }
}
