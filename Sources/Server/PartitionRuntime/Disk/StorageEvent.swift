// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// An event of a node's storage, for logs and metrics.
///
/// The log thread and everything below it report events to ``DiskContext/observe``, and log
/// nothing themselves.
enum StorageEvent: Sendable {
    // MARK: The disk

    case diskNotMeasured(FileError)
    /// Appends fail with this fault until there is space.
    case diskFull(free: UInt64, Fault)
    case diskLow(free: UInt64)
    /// The disk is no longer full or low.
    case diskHasRoom
    case reserveNotHeld(FileError)
    case reserveNotReleased(FileError)
    /// The data directory was removed, or another volume was mounted over it.
    case directoryLost(path: String, Fault)
    case folderNotRemoved(ReplicaFolder, FileError)
    case arrivalsNotRead(FileError)
    case arrivalsNotSaved(FileError)

    // MARK: The journal of votes

    /// The journal's file was damaged while the server ran.
    case journalRewritten(HardStateError)
    case journalFailed(FileError)

    // MARK: The write-ahead log

    case walReplayed(recordCount: Int)
    /// No partition fails with it.
    case walFailed(WALError)
    case walNotRemoved(FileError)

    // MARK: Opening and closing logs

    /// Opening the logs of many partitions takes long, as after a crash.
    case opening(opened: Int, total: Int)
    case tornTailCut(Partition, bytes: UInt64)
    case strayFile(Partition, name: String)
    case checkpointLost(Partition)
    case cleaningStateLost(Partition)
    /// Recovery found damage, and made the partition read-only.
    case damaged(Partition, Damage)
    case openingFailed(Partition, Fault)
    /// The log was opened again after a failure that has passed.
    case reopened(Partition)
    case reopeningFailed(Partition, Fault)
    /// A log was not closed cleanly.
    case closingFailed(Partition, LogError)

    // MARK: Open logs

    /// A write or sync failed; the partition accepts no records until a restart or a rebuild.
    case storageFailed(Partition, FileError)
    /// The log lacks disk space, descriptors or memory, and will be opened again.
    case resourcesLacking(Partition, FileError)
    /// Queued records could not be written before the server stopped.
    case lastAppendFailed(Partition, LogError)
    /// Records have timestamps in the future.
    case datedInFuture(Partition, latest: Timestamp)
    /// The clock differs too much from those of the other servers to remove records by age; `nil` once
    /// it is right.
    case clockIsWrong(milliseconds: Int64?)
    case housekeepingFailed(Partition, LogError)
    case segmentsNotRemoved(Partition, FileError)
    /// A pass of compaction has ended.
    case compacted(Partition, cleanOffset: Int64)
    case compactionFailed(Partition, LogError)
    case archive(Partition, ArchiveEvent)
    case download(Partition, DownloadEvent)
    /// A read has found an object in the bucket missing or damaged.
    case objectLost(Partition, Damage)
    case indexRebuilt(Partition, segment: Offset)
    case indexNotRebuilt(Partition, LogError)
    /// The scrubber found damage.
    case scrubFoundDamage(Partition, Damage)
    case scrubFailed(Partition, LogError)
    /// A step of a repair from other replicas.
    case repair(Partition, RepairEvent)
    case asideNotRemoved(Partition, Fault)
    case lossNotMarked(Partition, Fault)
    /// A leader has given way, because its records did not reach the followers.
    case gaveWay(Partition)
    /// An event of a replica's Raft core.
    case replica(Partition, Observation)
}
