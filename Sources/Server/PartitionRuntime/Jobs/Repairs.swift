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

extension LogThread {
    /// Performs the work of the host's repairs.
    mutating func performRepairs() {
        for work in host.repairs.takeWork() {
            switch work {
            case .check(let check): jobs.add(CheckJob(check: check))
            case .rebuild(let group, let members): rebuild(group, formerMembers: members)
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

    private mutating func rebuild(_ group: GroupID, formerMembers: [ReplicaID]) {
        // Another volume may lie where the data directory was.
        guard !disk.isRetired else { return }
        if let log = log(of: group) {
            host.remove(group, forgetting: false)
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
