// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import RaftCore
package import Records
internal import Sharing

// The calls of an archiver, which uploads the entries of leaders and evicts those of all replicas.
extension ReplicaNode {
    /// Appends the state that an upload has led to; returns whether it was appended.
    ///
    /// This is the fence: only the leader that has planned the upload appends its state, in the same
    /// term and directly after the state that the upload continues.
    package func commit(_ state: ArchiveState, of plan: UploadPlan, to replica: Replica) -> Bool {
        let log = replica.log
        guard replica.mayAppendControl(in: state.manifest.serial.term), log.isArchiveSettled,
            log.archive == plan.base, !plan.addsSegments || log.isTiering,
            !plan.endsArchive || log.mayEndArchive
        else { return false }
        let error = call(replica) { replica, outputs in
            replica.appendEntries(into: &outputs) { () throws(LogError) in
                [try log.append(state, now: now.wall)]
            }
        }
        schedule(replica)
        return error == nil
    }

    /// The offset after the archived segments of a replica that exceed its local retention.
    package func expiredLocalEnd(of replica: Replica) -> Offset? {
        guard now.countsAge else { return nil }
        let needed = replica.firstNeeded(beyond: replica.log.settings.archive.localSize)
        return replica.log.expiredLocalEnd(limits(firstNeeded: needed), now: now.wall)
    }

    /// The leading segments of a replica that may be evicted for lack of space.
    package func evictableSegments(of replica: Replica) -> [(time: Timestamp, end: Offset)] {
        replica.log.evictableSegments(limits(firstNeeded: nil), now: now.wall)
    }

    /// Evicts the archived segments before an offset, whose objects the caller has just confirmed.
    package func evict(before offset: Offset, from replica: Replica) {
        let start = replica.log.localStart
        replica.log.evict(before: offset)
        guard replica.log.localStart > start else { return }
        call(replica) { $0.noteLogStart(into: &$1) }
        noteChanged(replica)
        schedule(replica)
    }

    private func limits(firstNeeded: LogIndex?) -> Log.EvictionLimits {
        Log.EvictionLimits(
            firstNeeded: firstNeeded, retryTime: commons.producers.with { $0.idleMin })
    }
}
