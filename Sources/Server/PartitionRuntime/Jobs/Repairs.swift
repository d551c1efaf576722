// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import HostCore
internal import Meters
internal import RaftCore
internal import Replication

/// Finds the damaged frames of a segment.
struct CheckJob: BackgroundJob {
    let check: DamageCheck
    var result: SegmentCheck.Result?

    var kind: JobKind { .check }

    mutating func run(on disk: DiskContext) { result = check.segment.run() }

    func apply(to thread: inout LogThread) {
        if let result, !thread.isStopping { thread.host.repairs.end(check, result) }
    }
}

/// Deletes the earlier files of a replica that was rebuilt.
struct AsideRemovalJob: BackgroundJob {
    let partition: Partition
    let spec: ReplicaSpec

    var kind: JobKind { .folderRemoval }
    var group: GroupID? { spec.group }

    func run(on disk: DiskContext) {
        do throws(Fault) {
            try spec.removeAside(in: disk.directory)
        } catch {
            disk.observe(.asideNotRemoved(partition, error))
        }
    }
}

/// Reads the journal of votes, which the log thread can write anew from its memory.
struct JournalCheckJob: BackgroundJob {
    var damage: HardStateError?

    var kind: JobKind { .check }

    mutating func run(on disk: DiskContext) {
        do throws(HardStateError) {
            try HardStateJournal.checkVotes(in: disk.directory.path, on: disk.directory.fileSystem)
        } catch {
            if case .promiseLost = error { damage = error }
        }
    }

    func apply(to thread: inout LogThread) {
        // Another volume may lie where the data directory was.
        guard let damage, !thread.isStopping, !thread.disk.isRetired, thread.disk.isInPlace() else {
            return
        }
        thread.disk.observe(.journalRewritten(damage))
        thread.node.rewriteJournal()
    }
}

extension LogThread {
    /// Performs the work of the host's repairs.
    mutating func performRepairs() {
        for work in host.repairs.takeWork() {
            switch work {
            case .check(let check): jobs.add(CheckJob(check: check))
            case .rebuild(let group, let members): rebuild(group, formerMembers: members)
            case .mark(let group): if let log = log(of: group) { markIncomplete(log) }
            case .removeAside(let group):
                guard let log = log(of: group) else { continue }
                jobs.add(AsideRemovalJob(partition: log.partition, spec: log.spec))
            case .event(let group, let event):
                guard let partition = log(of: group)?.partition ?? revivals[group]?.partition
                else { continue }
                if case .damageFound = event { disk.meters.countRepair(isRebuild: false) }
                if case .rebuildBegan = event { disk.meters.countRepair(isRebuild: true) }
                if case .repaired = event { partition.noteRepair() }
                disk.observe(.repair(partition, event))
            }
        }
    }

    private func markIncomplete(_ log: PartitionReplica) {
        do throws(Fault) {
            try log.spec.markIncomplete(in: disk.directory)
        } catch {
            disk.observe(.lossNotMarked(log.partition, error))
        }
    }

    private mutating func rebuild(_ group: GroupID, formerMembers: [ReplicaID]) {
        // Another volume may lie where the data directory was.
        guard !disk.isRetired else { return }
        if let log = log(of: group) {
            host.remove(group)
            log.refuseWaiting(log.notLeader)
            log.failUnanswered()
            openLater(log.partition, by: log.spec)
        }
        revivals[group]?.partition.suspendForRebuild()
        revivals[group]?.spec.formerMembers = formerMembers
        revivals[group]?.setsAside = true
        revivals[group]?.next = 0
        beginRevivals()
    }
}
