// SPDX-License-Identifier: Apache-2.0

/// The room for replicas on a server, as it tells the others.
public struct ServerCapacity: Sendable, Equatable {
    /// The size of the data directory's disk; 0 if it is unknown.
    public var totalBytes: UInt64
    /// The free space of that disk.
    public var freeBytes: UInt64
    /// The size of the server's replicas.
    public var replicaBytes: UInt64
    /// The server's `memory.partitions`, as a number of replicas.
    ///
    /// Earlier releases tell the number for which they may open enough files.
    public var replicasMax: Int

    /// A capacity with these values.
    public init(
        totalBytes: UInt64 = 0, freeBytes: UInt64 = 0, replicaBytes: UInt64 = 0,
        replicasMax: Int = .max
    ) {
        self.totalBytes = totalBytes
        self.freeBytes = freeBytes
        self.replicaBytes = replicaBytes
        self.replicasMax = replicasMax
    }

    /// Whether the others should be told again: if the free space or the replicas have changed by a
    /// hundredth of the disk.
    public func differs(from told: ServerCapacity) -> Bool {
        func isFar(_ one: UInt64, _ other: UInt64) -> Bool {
            max(one, other) - min(one, other) > totalBytes / 100
        }
        return totalBytes != told.totalBytes || replicasMax != told.replicasMax
            || isFar(freeBytes, told.freeBytes) || isFar(replicaBytes, told.replicaBytes)
    }
}
