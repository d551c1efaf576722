// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records
internal import Replication
internal import Synchronization

/// Keeps the times at which records arrived over a restart, for the lag of consumer groups.
///
/// Any thread may call; one saves at a time.
final class ArrivalStore: Sendable {
    /// Milliseconds between two saves.
    ///
    /// A crash loses the times since the last one. The timestamps of these records count then.
    static let pause: Int64 = 600_000

    private let disk: DiskContext
    private let partitions: PartitionTable
    /// The times from before the start, until their partitions are opened.
    private let saved: Mutex<[RaftGroupID: ArrivalTimes]>
    /// The sum of the partitions' ends when they were saved last.
    private let savedEnds = Mutex<Int64>(0)

    /// Reads the times that were saved; blocks.
    init(_ disk: DiskContext, partitions: PartitionTable) {
        self.disk = disk
        self.partitions = partitions
        var times: [RaftGroupID: ArrivalTimes]?
        do throws(FileError) {
            let bytes = try ArrivalFile.read(in: disk.directory)
            times = ArrivalFile.decode(bytes, at: disk.clock.time)
            if let latest = ArrivalFile.latestTime(in: bytes) { disk.clock.noteStored(latest) }
        } catch {
            disk.observe(.arrivalsNotRead(error))
        }
        saved = Mutex(times ?? [:])
    }

    /// Gives a partition the times from before the start, before its log is opened.
    func restore(_ partition: Partition) {
        guard let times = saved.withLock({ $0.removeValue(forKey: partition.group) }) else {
            return
        }
        partition.arrivals.withLock { $0 = times }
    }

    /// Saves the times, if there are new ones; blocks.
    func save() {
        guard disk.isInPlace() else { return }
        let times = partitions.ofTopics.map { ($0.group, $0.arrivals.withLock { $0 }) }
        let ends = times.reduce(into: Int64(0)) { $0 &+= $1.1.end.rawValue }
        guard ends != savedEnds.withLock({ $0 }) else { return }
        do throws(FileError) {
            try ArrivalFile.write(
                ArrivalFile.encode(times, at: disk.clock.time), in: disk.directory)
            savedEnds.withLock { $0 = ends }
        } catch {
            disk.observe(.arrivalsNotSaved(error))
        }
    }
}

/// Saves the arrival times while the server runs.
struct ArrivalsJob: BackgroundJob {
    let store: ArrivalStore
    var kind: JobKind { .arrivals }

    func run(on disk: DiskContext) { store.save() }
}
