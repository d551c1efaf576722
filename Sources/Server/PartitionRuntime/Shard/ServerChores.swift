// SPDX-License-Identifier: Apache-2.0

internal import HostCore
internal import Replication

/// The periodic work that a server does once, whatever its number of shards.
///
/// Owned by the first log thread.
struct ServerChores {
    private let disk: DiskContext
    private let arrivals: ArrivalStore
    private var diskWatch: DiskWatch
    private var nextArrivalsSave: Int64
    /// Whether the clock differs too much from those of the other servers.
    private var isClockWrong = false

    init(
        _ disk: DiskContext, partitions: PartitionTable, arrivals: ArrivalStore,
        memory: MemorySettings
    ) {
        self.disk = disk
        self.arrivals = arrivals
        diskWatch = DiskWatch(disk, partitions: partitions, memory: memory)
        nextArrivalsSave = disk.clock.monotonic() + ArrivalStore.pause
    }

    /// Called once a second; returns the changes of the disk's room.
    ///
    /// - Parameter isQuiet: Whether no log of this thread has changed.
    mutating func look(
        at node: ReplicaNode, isQuiet: Bool, jobs: inout BackgroundJobs
    ) -> [ReplicaReport] {
        let error = node.now.verdict.error
        if (error != nil) != isClockWrong {
            isClockWrong = error != nil
            disk.observe(.clockIsWrong(milliseconds: error))
        }
        if node.now.milliseconds >= nextArrivalsSave, jobs.hasRoom(for: .arrivals) {
            nextArrivalsSave = node.now.milliseconds + ArrivalStore.pause
            jobs.add(ArrivalsJob(store: arrivals))
        }
        return diskWatch.look(isQuiet: isQuiet)
    }
}
