// SPDX-License-Identifier: Apache-2.0

/// A periodic check of a shard: planned on its thread, run on a pool, and applied on its thread again.
///
/// A job carries its input and its outcome, and shares no state with the thread while it runs.
protocol BackgroundJob: Sendable {
    var kind: JobKind { get }

    /// Does the work and stores the outcome; may block.
    mutating func run(on disk: DiskContext)
    /// Applies the outcome; the replicas may have changed since the job was planned.
    func apply(to thread: inout LogThread)
}

extension BackgroundJob {
    func apply(to thread: inout LogThread) {}
}

/// The kinds of jobs; one of each runs at a time.
enum JobKind: Sendable { case scrub, journal, presence, arrivals }

/// The background jobs of a shard that have not been applied yet.
///
/// Owned by the log thread.
struct BackgroundJobs {
    private let shard: LogShard
    private var running: Set<JobKind> = []

    init(of shard: LogShard) { self.shard = shard }

    var isEmpty: Bool { running.isEmpty }

    func hasRoom(for kind: JobKind) -> Bool { !running.contains(kind) }

    /// Starts a job, unless one of its kind runs.
    mutating func add(_ job: any BackgroundJob) {
        guard running.insert(job.kind).inserted else { return }
        shard.runInBackground(in: job.kind == .scrub ? shard.disk.background.sweepers : nil) {
            [disk = shard.disk] in
            var job = job
            job.run(on: disk)
            return .checkEnded(job)
        }
    }

    mutating func end(_ job: any BackgroundJob) { running.remove(job.kind) }
}
