// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import Buckets
package import CommitLog
package import Disk
package import Faults
package import Records
package import Replication

/// Blocking work that a ``ShardLoop`` runs on another thread.
///
/// A running job shares no state with the loop.
package enum ShardJob: Sendable {
    /// Reopen a log, with the replica's term and vote from the journal.
    case reopen(ReplicaSpec, HardStateRecord?, startsRebuild: Bool)
    case check(DamageCheck)
    case clean(CleaningStep)
    /// Upload part of a log; runs on the upload threads, since it may wait for the bucket.
    case upload(UploadStep)
    /// Verify a log's objects in the bucket; does not run on the upload threads, so that it does
    /// not queue behind uploads.
    case checkArchive(ArchiveCheck)
    /// Download part of an evicted segment; runs on the upload threads, and only writes to a file
    /// that is already open.
    case download(DownloadStep)
    case removeSegments(RaftGroupID, SegmentRemoval)
    /// Delete the old files of a replica that was rebuilt.
    case removeDamagedLog(ReplicaSpec)
    case removeFolder(ReplicaFolder)

    package enum Outcome {
        case reopened(Result<Replica, Fault>)
        case checked(SegmentCheck.Result)
        case cleaned(LogError?)
        case uploaded(Result<Upload, Upload.Failure>)
        case archiveChecked(BucketError?)
        case downloaded(Download.Failure?)
        /// A removal has ended; after an error, the server removes the remaining files at its next
        /// start.
        case removed(FileError?)
    }

    /// A job that has run, with its outcome.
    ///
    /// `@unchecked Sendable`: the thread that has opened a replica does not use the replica afterwards.
    package struct Ended: @unchecked Sendable {
        package let job: ShardJob
        package let outcome: Outcome
    }

    /// The Raft group of the replica, if the job changes a replica's files.
    var group: RaftGroupID? {
        switch self {
        case .reopen(let spec, _, _), .removeDamagedLog(let spec): spec.group
        case .clean(let step): step.group
        case .removeSegments(let group, _): group
        case .check, .upload, .checkArchive, .download, .removeFolder: nil
        }
    }

    /// Runs the job on the calling thread; blocks.
    package func run(
        in directory: DataDirectory, now: Timestamp, seed: UInt64, pacing: any Pacing = NoPacing()
    ) -> Ended {
        Ended(job: self, outcome: outcome(in: directory, now: now, seed: seed, pacing: pacing))
    }

    private func outcome(
        in directory: DataDirectory, now: Timestamp, seed: UInt64, pacing: any Pacing
    ) -> Outcome {
        do throws(FileError) {
            switch self {
            case .reopen(let spec, let record, let startsRebuild):
                return .reopened(
                    Result { () throws(Fault) in
                        try spec.prepareReopening(in: directory, startingRebuild: startsRebuild)
                        return try spec.open(in: directory, record: record, now: now, seed: seed)
                    })
            case .check(let check): return .checked(check.segment.run())
            case .clean(let step): return .cleaned(step.run(pacing: pacing))
            case .upload(let step): return .uploaded(step.run(pacing: pacing))
            case .checkArchive(let check): return .archiveChecked(check.run())
            case .download(let step): return .downloaded(step.run(pacing: pacing))
            case .removeSegments(_, let removal): try removal.run(pacing: pacing).get()
            case .removeDamagedLog(let spec):
                try spec.removeDamagedLog(in: directory, pacing: pacing)
            case .removeFolder(let folder): try directory.remove(folder, pacing: pacing)
            }
            return .removed(nil)
        } catch {
            return .removed(error)
        }
    }
}
