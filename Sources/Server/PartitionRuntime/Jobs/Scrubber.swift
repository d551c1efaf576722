// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// Reads all closed segments slowly and repeatedly, to find damage before a reader does.
///
/// Owned by the log thread; sync threads do the reading.
struct Scrubber {
    /// Bytes to read per second; 0 turns the scrubber off.
    let bytesPerSecond: UInt64
    private var lastPartition: String?
    private var cursor: ScrubCursor?
    /// The steps to leave out, since no partition had a closed segment.
    private var idleSteps = 0
    private static let idleStepsMax = 10

    init(bytesPerSecond: UInt64) {
        self.bytesPerSecond = bytesPerSecond
    }

    /// Plans the next stretch, if there is one; not while the last one is still being read.
    mutating func plan(over logs: [PartitionReplica]) -> ScrubJob? {
        guard bytesPerSecond > 0 else { return nil }
        guard idleSteps == 0 else {
            idleSteps -= 1
            return nil
        }
        guard let log = choose(from: logs) else {
            idleSteps = Self.idleStepsMax
            return nil
        }
        lastPartition = log.partition.name
        return ScrubJob(
            partition: log.partition, snapshot: log.log.snapshot, bytesMax: bytesPerSecond,
            cursor: cursor)
    }

    /// Records where the last stretch ended.
    mutating func end(reachedBy next: ScrubCursor?) { cursor = next }

    /// The partition being scrubbed, or the next one by name that has closed segments.
    private func choose(from logs: [PartitionReplica]) -> PartitionReplica? {
        if cursor != nil, let log = logs.first(where: { $0.partition.name == lastPartition }) {
            return log
        }
        let candidates = logs.filter { $0.log.segmentCount > 1 }
            .sorted { $0.partition.name < $1.partition.name }
        return candidates.first { $0.partition.name > lastPartition ?? "" } ?? candidates.first
    }
}

/// Reads a stretch of a log's closed segments.
struct ScrubJob: BackgroundJob {
    let partition: Partition
    let snapshot: LogSnapshot
    let bytesMax: UInt64
    /// Where the stretch begins; after the run, where the next one does.
    var cursor: ScrubCursor?
    var kind: JobKind { .scrub }

    mutating func run(on disk: DiskContext) {
        do throws(LogError) {
            let step = try snapshot.scrub(from: cursor, bytesMax: bytesMax)
            cursor = step.next
            for damage in step.damages {
                partition.note(damage)
                disk.observe(.scrubFoundDamage(partition, damage))
            }
        } catch {
            cursor = nil
            disk.observe(.scrubFailed(partition, error))
        }
    }

    func apply(to thread: inout LogThread) { thread.scrubber.end(reachedBy: cursor) }
}
