// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import HostCore
internal import Meters
internal import Replication
internal import Threading

// Performs the outputs of the loop.
extension LogThread {
    mutating func performOutputs() {
        while let output = loop.nextOutput() {
            switch output {
            case .adopted(let log): serve(log)
            case .closed(let log): log.failUnanswered()
            case .refuseQueued(let log, let fault): log.refuseWaiting(fault)
            case .refuseUnadmitted(let log, let fault): log.refuseUnadmitted(fault)
            case .rebuilding(let partition): partition.suspendForRebuild()
            case .journalFailed(let log, let error): log.failJournal(error)
            case .ended(let partition, let log, let fault, _):
                partition.end(because: fault)
                log?.failUnanswered(fault)
            case .released(let group, let record): shard.endRelease(of: group, record: record)
            case .appendLast(let log): appendLast(to: log)
            case .needsPermit: shard.askForPermit()
            case .run(let job, let partition): run(job, for: partition)
            case .markIncomplete(let log):
                do throws(Fault) {
                    try log.spec.markIncomplete(in: disk.directory)
                } catch {
                    disk.observe(.lossNotMarked(log.partition, error))
                }
            case .reply(let reply): reply()
            case .event(let partition, let event): note(event, of: partition)
            }
        }
    }

    private mutating func serve(_ log: PartitionReplica) {
        log.publish()
        if log.log.isReadOnly {
            log.partition.refuseAppends(
                Fault(LogError.readOnly(log.log.recovery.damages), of: log.partition.name))
        }
        // Further appends would have to be synced too.
        if !loop.isRunning { log.partition.refuseAppends(.stopping) }
        append(log.partition)
    }

    /// Refuses new records, and writes the queued ones.
    private func appendLast(to log: PartitionReplica) {
        log.partition.refuseAppends(.stopping)
        if disk.isRetired { log.refuseWaiting(.stopping) }
        if let failure = log.appendWaiting(to: node).failure {
            disk.observe(.lastAppendFailed(log.partition, failure))
        }
    }

    private func pool(for job: ShardJob) -> JobPool? {
        switch job {
        case .upload, .download: disk.remote?.uploaders
        case .checkArchive: disk.remote?.confirmers
        case .clean: disk.background.cleaner
        // A removal that frees urgently needed space must not queue behind other background work.
        case .removeSegments, .removeDamagedLog, .removeFolder:
            disk.state == .ok ? disk.background.sweepers : disk.syncers
        case .reopen, .check: disk.syncers
        }
    }

    private func run(_ job: ShardJob, for partition: Partition?) {
        shard.runInBackground(in: pool(for: job)) { [disk] in
            let ended = job.run(
                in: disk.directory, now: disk.clock.now, seed: .random(in: .min ... .max),
                pacing: disk.pacer)
            guard case .removed(let error?) = ended.outcome else { return .jobEnded(ended) }
            switch (job, partition) {
            case (.removeFolder(let folder), _): disk.observe(.folderNotRemoved(folder, error))
            case (.removeDamagedLog, let partition?):
                disk.observe(.asideNotRemoved(partition, Fault(error)))
            case (_, let partition?): disk.observe(.segmentsNotRemoved(partition, error))
            case (_, nil): break
            }
            return .jobEnded(ended)
        }
    }

    private func note(_ event: ShardEvent, of partition: Partition) {
        switch event {
        case .reopened(let log, let forRebuild):
            Handover.reportRecovery(of: log, in: partition)
            if !forRebuild { disk.observe(.reopened(partition)) }
        case .reopeningFailed(let fault): disk.observe(.reopeningFailed(partition, fault))
        case .settingsFailed(let error): disk.observe(.housekeepingFailed(partition, error))
        case .repair(let event):
            if case .damageFound = event { disk.meters.countRepair(isRebuild: false) }
            if case .rebuildBegan = event { disk.meters.countRepair(isRebuild: true) }
            if case .repaired = event { partition.noteRepair() }
            disk.observe(.repair(partition, event))
        case .cleaning(.progressed(let read, let written)):
            disk.meters.countCleaning(read: read, written: written)
        case .cleaning(.finished(let offset)):
            disk.observe(.compacted(partition, cleanOffset: offset))
        case .archive(let event): disk.observe(.archive(partition, event))
        case .download(let event): disk.observe(.download(partition, event))
        case .cleaning(.failed(let error)):
            disk.meters.countFailedPass()
            disk.observe(.compactionFailed(partition, error))
        }
    }
}
