// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import RaftCore
internal import Records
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
            log.archive == plan.base, plan.segments.isEmpty || log.isTiering
        else { return false }
        let error = call(replica) { replica, outputs in
            replica.appendEntries(into: &outputs) { () throws(LogError) in
                [try log.append(state, now: now.wall)]
            }
        }
        schedule(replica)
        return error == nil
    }

    /// Evicts the archived segments of a replica that exceed its local retention.
    package func evictExpired(of replica: Replica) {
        guard now.countsAge else { return }
        let needed = replica.firstNeeded(beyond: replica.log.settings.archive.localSize)
        evicting(from: replica) { $0.evictExpired(limits(firstNeeded: needed), now: now.wall) }
    }

    /// Evicts the oldest archived segment of some replicas, for lack of space; returns whether any could be.
    package func evictOldest(of replicas: [Replica]) -> Bool {
        let limits = limits(firstNeeded: nil)
        let candidates = replicas.compactMap { replica in
            replica.log.evictableTime(limits, now: now.wall).map { (time: $0, replica: replica) }
        }
        guard let oldest = candidates.min(by: { $0.time < $1.time }) else { return false }
        evicting(from: oldest.replica) { $0.evictFirst() }
        return true
    }

    /// Evicts a damaged store, if the archive has its entries; returns whether it has.
    package func evict(throughStore path: String, of replica: Replica) -> Bool {
        evicting(from: replica) { $0.evict(throughStore: path) }
    }

    private func limits(firstNeeded: LogIndex?) -> Log.EvictionLimits {
        Log.EvictionLimits(
            firstNeeded: firstNeeded, retryTime: commons.producers.with { $0.idleMin })
    }

    private func evicting<Value>(from replica: Replica, _ evict: (Log) -> Value) -> Value {
        let start = replica.log.localStart
        let value = evict(replica.log)
        guard replica.log.localStart > start else { return value }
        call(replica) { $0.noteLogStart(into: &$1) }
        noteChanged(replica)
        schedule(replica)
        return value
    }
}
