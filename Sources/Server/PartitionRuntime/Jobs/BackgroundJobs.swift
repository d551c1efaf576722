// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Replication
internal import Threading

/// Slow work of a shard: planned on its thread, run on a pool, and applied on its thread again.
///
/// A job carries its input and its outcome, and shares no state with the thread while it runs.
protocol BackgroundJob: Sendable {
    var kind: JobKind { get }
    /// The group whose files the job changes; its replica is not released before the job has ended.
    var group: GroupID? { get }

    /// Does the work and stores the outcome; may block.
    mutating func run(on disk: DiskContext)
    /// Applies the outcome; the replicas may have changed since the job was planned.
    func apply(to thread: inout LogThread)
}

extension BackgroundJob {
    var group: GroupID? { nil }
    func apply(to thread: inout LogThread) {}
}

/// Jobs that share a limit.
enum JobKind: Sendable {
    case scrub, check, places, arrivals, segmentRemoval, folderRemoval, reopening, cleaning

    /// The most jobs that run at once: no kind takes all threads from the syncs.
    var runningMax: Int {
        switch self {
        case .scrub, .places, .arrivals, .cleaning: 1
        case .check, .segmentRemoval, .folderRemoval: 2
        case .reopening: 4
        }
    }
}

/// The background jobs of a shard that have not been applied yet.
///
/// Owned by the log thread.
struct BackgroundJobs {
    private let disk: DiskContext
    private let queue: BlockingQueue<LogThread.Command>
    private var runningCounts: [JobKind: Int] = [:]
    /// Jobs over their kind's limit; one for each folder, run of segments or log to check.
    private var waiting: [JobKind: Deque<any BackgroundJob>] = [:]
    /// The number of jobs that change each group's files.
    private var groupCounts: [GroupID: Int] = [:]

    init(on disk: DiskContext, thenTelling queue: BlockingQueue<LogThread.Command>) {
        self.disk = disk
        self.queue = queue
    }

    var isEmpty: Bool { runningCounts.values.allSatisfy { $0 == 0 } }

    /// Whether a job of a kind would start at once.
    func hasRoom(for kind: JobKind) -> Bool { runningCounts[kind, default: 0] < kind.runningMax }

    /// Whether a job changes a group's files, or waits to do so.
    func changeFiles(of group: GroupID) -> Bool { groupCounts[group] != nil }

    /// Starts a job, now or after earlier ones of its kind.
    mutating func add(_ job: any BackgroundJob) {
        if let group = job.group { groupCounts[group, default: 0] += 1 }
        if hasRoom(for: job.kind) { start(job) } else { waiting[job.kind, default: []].append(job) }
    }

    /// Notes that a job has run, and starts the next one of its kind.
    mutating func end(_ job: any BackgroundJob) {
        if let group = job.group, let count = groupCounts[group] {
            groupCounts[group] = count > 1 ? count - 1 : nil
        }
        runningCounts[job.kind, default: 0] -= 1
        if let next = waiting[job.kind]?.popFirst() { start(next) }
    }

    private mutating func start(_ job: any BackgroundJob) {
        runningCounts[job.kind, default: 0] += 1
        let isTaken = disk.syncers.submit { [disk, queue] in
            var job = job
            job.run(on: disk)
            queue.push(.jobEnded(job))
        }
        precondition(isTaken, "the pools of a disk outlive its log threads")
    }
}
