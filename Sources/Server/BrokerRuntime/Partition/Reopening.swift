// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Disk
internal import Faults
internal import Replication

/// How to reopen a partition's log while the server runs.
struct Reopening: Sendable {
    /// Opens the log on a sync thread, given its group's record in the journal of votes.
    let open: @Sendable (HardStateRecord?) throws(Fault) -> LogThread.Handover
    /// The log's present settings; `nil` if they never change.
    var settings: (@Sendable () -> (LogSettings, TopicSettings.Durability)?)?
}

/// A partition without a log, to be opened once the missing resource is available again.
struct Revival: Sendable {
    let partition: Partition
    let reopening: Reopening
    var isUnderWay = false
    /// No attempt before this time, in milliseconds of the monotonic clock.
    var next: Int64 = 0
    /// Milliseconds to wait after a failed attempt, since each attempt may copy the end of a log.
    var pause: Int64 = 1000
}

// A log that ran out of disk space at a sync, of descriptors or of memory cannot tell which of its
// last writes are on the disk, so it fails as after a device error. But such a shortage passes:
// once a second these logs are reopened, and recovery finds their durable end.
extension LogThread {
    /// Schedules a partition's log to be opened when that is possible again.
    mutating func openLater(_ partition: Partition, by reopening: Reopening) {
        guard !isStopping else { return partition.end(because: Broker.stopping) }
        revivals[partition.group] = Revival(partition: partition, reopening: reopening)
    }

    /// Releases logs whose failure can pass, and opens those that are due.
    mutating func reviveLogs(of logs: [PartitionReplica]) {
        for log in logs where log.isRevivable && !log.replica.isSyncing {
            guard node.journal.failure == nil, let reopening = log.reopening else { continue }
            node.remove(log.partition.group, forgetting: false)
            log.failUnanswered()
            openLater(log.partition, by: reopening)
        }
        // Opening a log may copy its end, which needs disk space.
        guard !revivals.isEmpty, threads.refusal == nil else { return }
        let now = threads.clock.monotonic()
        for group in revivals.keys.sorted() {
            guard let revival = revivals[group], !revival.isUnderWay, revival.next <= now else {
                continue
            }
            revivals[group]?.isUnderWay = true
            begin(revival)
        }
    }

    private func begin(_ revival: Revival) {
        let record = node.journal.record(of: revival.partition.group)
        let queue = threads.queue
        threads.syncers.submit {
            let result = Result { () throws(Fault) in try revival.reopening.open(record) }
            queue.push(.run { $0.end(revival, result) })
        }
    }

    private mutating func end(_ revival: Revival, _ result: Result<Handover, Fault>) {
        let partition = revival.partition
        // The replica may have been released meanwhile.
        guard revivals[partition.group]?.partition === partition else { return }
        switch result {
        case .success(let handover):
            revivals[partition.group] = nil
            adopt(handover)
            if let (settings, durability) = revival.reopening.settings?() {
                configure(partition, settings, durability)
            }
            threads.observe(.reopened(partition))
        case .failure(let fault) where fault.code == .diskFull || fault.code == .overloaded:
            revivals[partition.group] = Revival(
                partition: partition, reopening: revival.reopening,
                next: threads.clock.monotonic() + revival.pause,
                pause: min(2 * revival.pause, 60_000))
        case .failure(let fault):
            revivals[partition.group] = nil
            threads.observe(.reopeningFailed(partition, fault))
        }
    }
}
