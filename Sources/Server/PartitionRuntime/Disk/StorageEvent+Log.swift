// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import Logging
internal import RaftCore
internal import Records
internal import Replication

// The line of each event in the server's log. Scripts search for the messages and fields.
extension StorageEvent {
    /// Logs the event.
    func log(to logger: Logger) { logger.log(level: level, message, metadata: fields) }

    private var level: Logger.Level {
        switch self {
        case .replica(_, .lostEntries), .repair(_, .conflicts), .repair(_, .damageFound),
            .repair(_, .rebuildNeeded), .asideNotRemoved, .lossNotMarked, .journalRewritten:
            .error
        case .archive(_, .failed): .error
        case .archive(_, .resumed): .notice
        case .archive: .debug
        case .download(_, .finished): .notice
        case .download(_, .failed): .error
        case .repair(_, .keepsFailing), .objectLost: .critical
        case .repair, .walReplayed: .notice
        case .walFailed, .walNotRemoved, .gaveWay: .warning
        case .replica, .arrivalsNotRead, .arrivalsNotSaved, .compacted: .debug
        case .opening, .indexRebuilt: .info
        case .diskHasRoom, .tornTailCut, .reopened, .clockIsWrong(nil): .notice
        case .diskNotMeasured, .diskLow, .reserveNotHeld, .reserveNotReleased, .strayFile,
            .checkpointLost, .cleaningStateLost, .datedInFuture, .clockIsWrong, .housekeepingFailed,
            .segmentsNotRemoved, .folderNotRemoved, .indexNotRebuilt, .compactionFailed:
            .warning
        case .diskFull, .closingFailed, .resourcesLacking, .lastAppendFailed, .scrubFailed: .error
        case .directoryLost, .journalFailed, .damaged, .openingFailed,
            .reopeningFailed, .storageFailed, .scrubFoundDamage:
            .critical
        }
    }

    private var message: Logger.Message {
        switch self {
        case .diskNotMeasured: "cannot determine free disk space"
        case .diskFull: "the disk is full: writes are rejected until space is freed"
        case .diskLow: "disk space is low"
        case .diskHasRoom: "disk space has recovered"
        case .reserveNotHeld: "cannot allocate the disk reserve"
        case .reserveNotReleased: "cannot release the disk reserve"
        case .directoryLost:
            "the data directory is missing; writes are rejected until the server is restarted"
        case .folderNotRemoved:
            "cannot delete the files of a removed replica; retrying at the next startup"
        case .arrivalsNotRead: "cannot read record arrival times"
        case .arrivalsNotSaved: "cannot save record arrival times"
        case .journalFailed:
            "the vote journal failed; all partitions reject writes until a restart"
        case .walReplayed: "replayed the write-ahead log"
        case .walFailed:
            "write-ahead log I/O failed; partitions are synced individually if necessary"
        case .walNotRemoved:
            "cannot remove the write-ahead log; it will be replayed at the next startup"
        case .opening: "opening partitions"
        case .tornTailCut:
            "truncated a torn tail that was never acknowledged under durability fsync"
        case .strayFile: "unexpected file"
        case .checkpointLost: "the checkpoint was lost; scanned the entire log"
        case .cleaningStateLost:
            "the file cleaned is lost or does not match the stores, which may have deleted keys"
        case .damaged: "the partition is damaged and read-only until it is repaired"
        case .openingFailed: "cannot open a partition"
        case .reopened: "reopened a partition"
        case .reopeningFailed:
            "cannot reopen a partition; it rejects writes until a restart or a rebuild"
        case .closingFailed:
            "a log was not closed cleanly; it will be recovered at the next startup"
        case .storageFailed:
            "storage failed; the partition rejects writes until the server is restarted or the replica is rebuilt"
        case .resourcesLacking: "a partition rejects writes until system resources are available"
        case .lastAppendFailed: "records were rejected during shutdown"
        case .datedInFuture:
            "record timestamps are in the future; retention uses their arrival time"
        case .clockIsWrong(nil): "the clock is in sync with the other servers again"
        case .clockIsWrong:
            "clock skew from the other servers exceeds a minute: time-based retention is suspended"
        case .housekeepingFailed: "housekeeping failed"
        case .segmentsNotRemoved: "cannot delete old segments; retrying at the next startup"
        case .compacted: "compacted a partition"
        case .compactionFailed: "cannot compact a partition; retrying later"
        case .archive(_, .uploaded): "uploaded records"
        case .archive(_, .fenced): "an upload was abandoned after a leader change"
        case .archive(_, .failed): "cannot upload to the bucket; the records stay on disk"
        case .archive(_, .resumed): "uploads to the bucket have resumed"
        case .download(_, .finished): "downloaded the evicted records of a partition"
        case .download(_, .failed): "cannot download evicted records; the archive stays"
        case .objectLost: "an object in the bucket is missing or damaged"
        case .indexRebuilt: "rebuilt an index"
        case .indexNotRebuilt: "cannot rebuild an index"
        case .scrubFoundDamage: "the scrubber found damaged records"
        case .scrubFailed: "the scrubber cannot read a partition"
        case .repair(_, let event): event.message
        case .lossNotMarked:
            "cannot record that a replica lacks records; do not restart the server until it has caught up"
        case .journalRewritten: "the vote journal is damaged; rewriting it from memory"
        case .asideNotRemoved:
            "cannot delete the old files of a rebuilt replica; retrying at the next startup"
        case .gaveWay:
            "a leader gave way because its records do not reach the followers; check the network's MTU"
        case .replica(_, let observation): observation.message
        }
    }

    private var fields: Logger.Metadata {
        switch self {
        case .diskHasRoom: [:]
        case .diskLow(let free): ["free": "\(free)"]
        case .diskFull(let free, let fault):
            ["free": "\(free)", "error": "\(fault.message)", "err_code": "\(fault.code.text)"]
        case .diskNotMeasured(let error), .reserveNotHeld(let error),
            .reserveNotReleased(let error), .arrivalsNotRead(let error),
            .arrivalsNotSaved(let error):
            ["error": "\(error)"]
        case .folderNotRemoved(let folder, let error):
            ["folder": "\(folder.name)", "error": "\(error)"]
        case .directoryLost(let path, let fault):
            ["data_dir": "\(path)", "err_code": "\(fault.code.text)"]
        case .walReplayed(let count): ["records": "\(count)"]
        case .walFailed(let error): ["error": "\(error)"]
        case .walNotRemoved(let error): ["error": "\(error)"]
        case .journalRewritten(let error): ["error": "\(error)"]
        case .journalFailed(let error):
            ["error": "\(error)", "err_code": "\(ErrorCode.storageFailed.text)"]
        case .checkpointLost(let partition), .cleaningStateLost(let partition),
            .reopened(let partition), .gaveWay(let partition):
            ["partition": "\(partition.name)"]
        case .opening(let opened, let total): ["opened": "\(opened)", "total": "\(total)"]
        case .tornTailCut(let partition, let bytes):
            ["partition": "\(partition.name)", "bytes": "\(bytes)"]
        case .strayFile(let partition, let name):
            ["partition": "\(partition.name)", "name": "\(name)"]
        case .damaged(let partition, let damage), .scrubFoundDamage(let partition, let damage):
            [
                "partition": "\(partition.name)", "damage": "\(damage)",
                "err_code": "\(ErrorCode.dataLoss.text)", "hint": "\(ErrorCode.dataLoss.remedy)",
            ]
        case .openingFailed(let partition, let fault):
            fault.logFields.merging(["partition": partition.name]) { $1 }.mapValues { .string($0) }
        case .reopeningFailed(let partition, let fault),
            .asideNotRemoved(let partition, let fault), .lossNotMarked(let partition, let fault):
            [
                "partition": "\(partition.name)", "error": "\(fault.message)",
                "err_code": "\(fault.code.text)",
            ]
        case .storageFailed(let partition, let error):
            [
                "partition": "\(partition.name)", "error": "\(error)",
                "err_code": "\(ErrorCode.storageFailed.text)",
            ]
        case .resourcesLacking(let partition, let error),
            .segmentsNotRemoved(let partition, let error):
            ["partition": "\(partition.name)", "error": "\(error)"]
        case .closingFailed(let partition, let error), .lastAppendFailed(let partition, let error),
            .housekeepingFailed(let partition, let error),
            .compactionFailed(let partition, let error),
            .indexNotRebuilt(let partition, let error), .scrubFailed(let partition, let error):
            ["partition": "\(partition.name)", "error": "\(error)"]
        case .clockIsWrong(let milliseconds):
            milliseconds.map { ["seconds_ahead": "\($0 / 1000)"] } ?? [:]
        case .datedInFuture(let partition, let latest):
            [
                "topic": "\(partition.topic)", "partition": "\(partition.name)",
                "timestamp_ms": "\(latest.rawValue)",
            ]
        case .compacted(let partition, let offset):
            ["partition": "\(partition.name)", "clean_offset": "\(offset)"]
        case .indexRebuilt(let partition, let segment):
            ["partition": "\(partition.name)", "segment": "\(segment.rawValue)"]
        case .repair(let partition, .damageFound(let path)):
            [
                "partition": "\(partition.name)", "file": "\(path)",
                "err_code": "\(ErrorCode.dataLoss.text)",
            ]
        case .repair(let partition, .rebuildNeeded(let reason)),
            .repair(let partition, .conflicts(let reason)):
            ["partition": "\(partition.name)", "reason": "\(reason)"]
        case .archive(let partition, .failed(let reason)),
            .download(let partition, .failed(let reason)):
            ["partition": "\(partition.name)", "error": "\(reason)"]
        case .objectLost(let partition, let damage):
            [
                "partition": "\(partition.name)", "damage": "\(damage)",
                "err_code": "\(ErrorCode.dataLoss.text)",
            ]
        case .repair(let partition, _), .archive(let partition, _), .download(let partition, _):
            ["partition": "\(partition.name)"]
        case .replica(let partition, let observation):
            ["partition": "\(partition.name)", "event": "\(observation)"]
        }
    }
}

extension Observation {
    /// Each event has a message of its own, since the log limits how often one is repeated.
    fileprivate var message: Logger.Message {
        switch self {
        case .electionStarted(_, isPreVote: true): "replica started a pre-vote"
        case .electionStarted: "replica started an election"
        case .becameLeader: "replica became leader"
        case .steppedDown: "replica lost leadership"
        case .fellQuiet: "replica became idle"
        case .woke: "replica became active"
        case .lostEntries:
            "a replica lacks records that it had acknowledged; it fetches them before it votes again"
        case .truncated, .probing, .sentSnapshot, .installedSnapshot, .halted: "replica"
        }
    }
}

extension RepairEvent {
    fileprivate var message: Logger.Message {
        switch self {
        case .damageFound: "a segment is damaged; fetching the records from another replica"
        case .repaired: "damaged records were repaired"
        case .rebuildNeeded:
            "a replica is unusable; it is rebuilt if the other replicas have a majority without it"
        case .conflicts: "stopped a replica that conflicts with another replica"
        case .rebuildBegan: "rebuilding a replica; its files are kept until the copy is complete"
        case .rebuilt: "a replica was rebuilt"
        case .keepsFailing:
            "a replica has failed again after three rebuilds within an hour; check the disk"
        }
    }
}
