// SPDX-License-Identifier: Apache-2.0

package import CommitLog
internal import RaftCore
internal import Records

// The calls of a downloader, which brings evicted records back before an archive ends.
extension ReplicaNode {
    /// Takes the next round of a replica whose archive may be ending; called once a second.
    ///
    /// - Parameter mayAsk: Whether all servers know the ``ArchiveNote``.
    package func tickArchiveEnding(of replica: Replica, mayAsk: Bool) {
        call(replica) { $0.tickArchiveEnding(mayAsk: mayAsk, into: &$1) }
        guard replica.log.archiveEnding == .downloading, replica.log.reclaimEvictedRecords() else {
            return
        }
        noteLowerStart(of: replica)
    }

    /// Ends an archive that is due to end, with a state whose manifest no bucket has.
    package func endAbandonedArchive(of replica: Replica) {
        guard replica.log.mayEndArchive,
            let plan = replica.log.planUpload(withTail: false, now: now.wall),
            var manifest = plan.base?.manifest
        else { return }
        manifest.serial = manifest.serial.next(in: replica.raft.term)
        let state = ArchiveState(
            manifest: manifest, start: plan.start, end: plan.end, tailEnd: plan.end)
        // After a refusal the next round tries again.
        _ = commit(state, of: plan, to: replica)
    }

    /// Makes a finished download the first segment of a replica, from which followers can copy.
    package func install(
        _ download: SegmentDownload, in replica: Replica
    ) throws(LogError) -> Log.Installation {
        defer { if replica.log.failure != nil { call(replica) { $0.tellFailure(into: &$1) } } }
        let outcome = try replica.log.install(download)
        guard outcome == .installed else { return outcome }
        replica.raft.extendLog(backTo: replica.log.firstIndex.previous)
        replica.inputCount &+= 1
        noteLowerStart(of: replica)
        return outcome
    }

    private func noteLowerStart(of replica: Replica) {
        noteChanged(replica)
        noteProgress(of: replica)
        schedule(replica)
    }
}
