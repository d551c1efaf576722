// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Replication
internal import Threading

/// A partition without a log, to be opened once the missing resource is available again.
struct Revival: Sendable {
    let partition: Partition
    /// The spec with the present settings.
    var spec: ReplicaSpec
    var isUnderWay = false
    /// Whether the files are set aside first, so that the replica is rebuilt.
    var setsAside = false
    /// No attempt before this time, in milliseconds of the monotonic clock; `.max` until a rebuild.
    var next: Int64 = 0
    /// Milliseconds to wait after a failed attempt, since each attempt may copy the end of a log.
    var pause: Int64 = 1000
}

/// Opens the log of a partition while the server runs.
struct ReopeningJob: BackgroundJob {
    let partition: Partition
    let spec: ReplicaSpec
    /// The group's record in the journal of votes.
    let record: HardStateRecord?
    let setsAside: Bool
    var outcome: Result<LogThread.Handover, Fault>?
    var kind: JobKind { .reopening }
    var group: GroupID? { spec.group }

    mutating func run(on disk: DiskContext) {
        do throws(Fault) {
            try spec.prepareReopening(in: disk.directory, settingAside: setsAside)
        } catch {
            outcome = .failure(error)
            return
        }
        outcome = LogThread.Handover.open(partition, by: spec, record: record, isSucceeding: true)
    }

    func apply(to thread: inout LogThread) {
        if let outcome { thread.endRevival(of: partition, outcome) }
        thread.beginRevivals()
    }
}

extension Fault {
    /// Whether a log that could not be opened for this reason may be opened later.
    var isShortage: Bool { code == .diskFull || code == .overloaded }
}

// A log that ran out of disk space at a sync, of descriptors or of memory cannot tell which of its
// last writes are on the disk, so it fails as after a device error. But such a shortage passes:
// once a second these logs are reopened, and recovery finds their durable end.
extension LogThread {
    /// Schedules a partition's log to be opened when that is possible again.
    mutating func openLater(_ partition: Partition, by spec: ReplicaSpec) {
        guard !isStopping else { return partition.end(because: .stopping) }
        revivals[partition.group] = Revival(partition: partition, spec: spec)
    }

    /// Keeps a partition whose log cannot be opened, until it is rebuilt from other replicas.
    mutating func awaitRebuild(of partition: Partition, by spec: ReplicaSpec, because fault: Fault)
    {
        guard !isStopping, shard.hasPeers else { return }
        revivals[partition.group] = Revival(partition: partition, spec: spec, next: .max)
        host.repairs.noteUnopened(partition.group, because: fault)
    }

    /// Releases logs whose failure can pass, and opens those that are due.
    mutating func reviveLogs(of logs: [PartitionReplica]) {
        for log in logs where log.isRevivable && !log.replica.isSyncing {
            guard node.journalFailure == nil else { continue }
            host.remove(log.partition.group)
            log.failUnanswered()
            openLater(log.partition, by: log.spec)
        }
        beginRevivals()
    }

    mutating func beginRevivals() {
        // Opening a log may copy its end, which needs disk space.
        guard !revivals.isEmpty, disk.refusal == nil else { return }
        let now = disk.clock.monotonic()
        let due = revivals.filter { group, revival in
            !revival.isUnderWay && revival.next <= now && !jobs.changeFiles(of: group)
                && host.mayReopen(revival.spec, in: disk.directory)
        }
        for (group, revival) in due.sorted(by: { $0.key < $1.key }) {
            guard jobs.hasRoom(for: .reopening) else { return }
            revivals[group]?.isUnderWay = true
            jobs.add(
                ReopeningJob(
                    partition: revival.partition, spec: revival.spec,
                    record: node.journalRecord(of: group), setsAside: revival.setsAside))
        }
    }

    fileprivate mutating func endRevival(
        of partition: Partition, _ result: Result<Handover, Fault>
    ) {
        // The thread may have stopped meanwhile.
        guard let revival = revivals.removeValue(forKey: partition.group) else { return }
        switch result {
        case .success(let handover):
            adopt(handover)
            if revival.spec != handover.log.spec, let settings = revival.spec.topicSettings {
                configure(partition.group, settings)
            }
            if !revival.setsAside { disk.observe(.reopened(partition)) }
        case .failure(let fault) where fault.isShortage:
            revivals[partition.group] = Revival(
                partition: partition, spec: revival.spec, setsAside: revival.setsAside,
                next: disk.clock.monotonic() + revival.pause,
                pause: min(2 * revival.pause, 60_000))
        case .failure(let fault):
            disk.observe(.reopeningFailed(partition, fault))
            awaitRebuild(of: partition, by: revival.spec, because: fault)
        }
    }
}
