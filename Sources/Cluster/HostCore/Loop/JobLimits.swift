// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Replication

/// Limits how many background jobs of each kind a shard runs at once.
///
/// Without the limits, one kind of job could occupy the I/O threads that syncs need.
struct JobLimits {
    /// Jobs that share a limit.
    enum Kind {
        case reopening, check, cleaning, upload, archiveCheck, download
        case segmentRemoval, folderRemoval

        var runningMax: Int {
            switch self {
            case .cleaning, .download: 1
            case .check, .segmentRemoval, .folderRemoval: 2
            case .reopening: 4
            case .upload: ReplicaArchiver.uploadsMax
            case .archiveCheck: ArchiveCheck.runningMax
            }
        }
    }

    private var runningCounts: [Kind: Int] = [:]
    /// The jobs that wait because their kind is at its limit, oldest first.
    ///
    /// There is at most one job per folder, segment range or log.
    private var waiting: [Kind: Deque<ShardJob>] = [:]
    /// The number of running and waiting jobs that change each replica's files.
    private var groupCounts: [RaftGroupID: Int] = [:]

    /// Whether no job is running.
    var isEmpty: Bool { runningCounts.values.allSatisfy { $0 == 0 } }

    /// Whether a job of a kind would start at once.
    func hasRoom(for kind: Kind) -> Bool { runningCounts[kind, default: 0] < kind.runningMax }

    /// Whether a running or waiting job changes the files of a Raft group's replica.
    func isChangingFiles(of group: RaftGroupID) -> Bool { groupCounts[group] != nil }

    /// Adds a job; returns whether it may start now.
    mutating func add(_ job: ShardJob) -> Bool {
        if let group = job.group { groupCounts[group, default: 0] += 1 }
        guard hasRoom(for: job.kind) else {
            waiting[job.kind, default: []].append(job)
            return false
        }
        runningCounts[job.kind, default: 0] += 1
        return true
    }

    /// Records that a job has ended; returns the waiting job that starts next, if any.
    mutating func end(_ job: ShardJob) -> ShardJob? {
        if let group = job.group, let count = groupCounts[group] {
            groupCounts[group] = count > 1 ? count - 1 : nil
        }
        if let next = waiting[job.kind]?.popFirst() { return next }
        runningCounts[job.kind, default: 0] -= 1
        return nil
    }

    func checkInvariants() {
        for (kind, count) in runningCounts {
            precondition((0...kind.runningMax).contains(count), "\(count) jobs of kind \(kind) run")
        }
        for (kind, jobs) in waiting {
            precondition(
                jobs.isEmpty || !hasRoom(for: kind), "a job of kind \(kind) waits below the limit")
        }
    }
}

extension ShardJob {
    fileprivate var kind: JobLimits.Kind {
        switch self {
        case .reopen: .reopening
        case .check: .check
        case .clean: .cleaning
        case .upload: .upload
        case .checkArchive: .archiveCheck
        case .download: .download
        case .removeSegments: .segmentRemoval
        case .removeDamagedLog, .removeFolder: .folderRemoval
        }
    }
}
