// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import HostCore
internal import RaftCore
internal import Replication

/// Reads all segments slowly and repeatedly, to find damage before a reader does.
///
/// Owned by the log thread; background threads do the reading.
struct Scrubber {
    /// The beginning of a stretch: a log, and a place in it unless that is its start.
    struct Location: Sendable {
        var group: RaftGroupID
        var cursor: ScrubCursor?
    }

    /// The most logs in one stretch, however small they are.
    private static let logsMax = 32
    /// The steps to leave out between two passes, so that a small server is idle most of the time.
    private static let idleStepsMax = 10

    /// Bytes to read per second; 0 turns the scrubber off.
    let bytesPerSecond: UInt64
    /// `nil` before a pass.
    private var next: Location?
    private var idleSteps = 0

    init(bytesPerSecond: UInt64) {
        self.bytesPerSecond = bytesPerSecond
    }

    /// Plans the next stretch, if there is one; not while the last one is still being read.
    ///
    /// - Parameter replicas: Sorted by group.
    mutating func plan(over replicas: [Replica]) -> ScrubJob? {
        guard bytesPerSecond > 0 else { return nil }
        guard idleSteps == 0 else {
            idleSteps -= 1
            return nil
        }
        let rest = replicas.drop { replica in next.map { replica.group < $0.group } ?? false }
        let chosen = rest.prefix(Self.logsMax).filter { !$0.raft.hasFailed }.compactMap(
            \.partitionReplica)
        return ScrubJob(
            logs: chosen.map { ($0.partition, $0.log.snapshot) }, bytesMax: bytesPerSecond,
            first: next,
            next: rest.dropFirst(Self.logsMax).first.map { Location(group: $0.group) })
    }

    /// Records where the next stretch begins; `nil` after the last one of a pass.
    mutating func end(reachedBy next: Location?) {
        self.next = next
        if next == nil { idleSteps = Self.idleStepsMax }
    }
}

/// Reads a stretch of some logs.
struct ScrubJob: BackgroundJob {
    let logs: [(partition: Partition, snapshot: LogSnapshot)]
    let bytesMax: UInt64
    let first: Scrubber.Location?
    /// The place after these logs; after the run, where the next stretch begins.
    var next: Scrubber.Location?
    /// The errors of the run.
    var findings: [(partition: Partition, error: LogError)] = []

    var kind: JobKind { .scrub }

    mutating func run(on disk: DiskContext) {
        var byteCount: UInt64 = 0
        for (partition, snapshot) in logs {
            let group = partition.group
            guard byteCount < bytesMax else {
                next = Scrubber.Location(group: group)
                return
            }
            do throws(LogError) {
                let step = try snapshot.scrubAll(
                    from: first?.group == group ? first?.cursor : nil,
                    bytesMax: bytesMax - byteCount, pacing: disk.pacer)
                byteCount += step.byteCount
                findings += step.damages.map { (partition, .damaged($0)) }
                if let cursor = step.next {
                    next = Scrubber.Location(group: group, cursor: cursor)
                    return
                }
            } catch {
                findings.append((partition, error))
            }
        }
    }

    func apply(to thread: inout LogThread) {
        thread.scrubber.end(reachedBy: next)
        if next == nil, thread.node.shard == 0, thread.shard.hasPeers, !thread.loop.isClosed {
            thread.jobs.add(JournalCheckJob())
        }
        for (partition, error) in findings {
            // Retention, compaction or a leader's conflicting entries may have removed what was read.
            guard let log = thread.log(of: partition), let path = error.path,
                let read = logs.first(where: { $0.partition === partition })?.snapshot,
                log.log.hasStore(path, of: read)
            else { continue }
            if thread.host.archiver.evictor.scheduleEviction(
                ofDamagedSegment: path, in: partition.group)
            {
                continue
            }
            if log.replica.hasCopies {
                thread.host.repairs.reportDamage(in: partition.group, segmentPath: path)
            } else if case .damaged(let damage) = error {
                if partition.note(damage) {
                    thread.disk.observe(.scrubFoundDamage(partition, damage))
                }
            } else {
                thread.disk.observe(.scrubFailed(partition, error))
            }
        }
    }
}
