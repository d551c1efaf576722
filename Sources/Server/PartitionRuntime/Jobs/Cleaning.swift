// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import HostCore
internal import Meters
internal import Replication

/// Runs a step of a pass of compaction.
struct CleaningJob: BackgroundJob {
    let step: CleaningStep
    var error: LogError?

    var kind: JobKind { .cleaning }
    var group: GroupID? { step.group }

    mutating func run(on disk: DiskContext) { error = step.run() }

    func apply(to thread: inout LogThread) {
        if thread.cleans { thread.host.cleaner.end(step, error) }
    }
}

extension LogThread {
    /// Starts the next step of compaction if one is due, and reports the earlier ones.
    mutating func performCleaning() {
        if let step = host.cleaner.nextStep() { jobs.add(CleaningJob(step: step)) }
        for (group, event) in host.cleaner.takeEvents() {
            guard let partition = log(of: group)?.partition else { continue }
            switch event {
            case .progressed(let read, let written):
                disk.meters.countCleaning(read: read, written: written)
            case .finished(let offset): disk.observe(.compacted(partition, cleanOffset: offset))
            case .failed(let error):
                disk.meters.countFailedPass()
                disk.observe(.compactionFailed(partition, error))
            }
        }
    }
}
