// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import HostCore
internal import Replication

/// Chooses the logs whose files are checked for being in place.
///
/// A file that was removed, or hidden by a newly mounted volume, still accepts writes and syncs, but
/// its data is lost at the next start. Each second the logs in use are checked, and a few idle ones,
/// since many partitions would keep a server busy.
struct PresenceWatch {
    /// The most logs in use, and idle ones, that are checked each time.
    private static let (activeMax, idleMax) = (256, 32)

    /// Where the next check begins among the logs in use, and among all.
    private var watched = (active: 0, idle: 0)

    /// Whether a check has failed all logs, because the data directory is gone.
    var isDirectoryLost = false

    /// Plans the next check.
    ///
    /// - Parameter active: The logs to which something has happened lately.
    mutating func plan(over replicas: [Replica], active: [PartitionReplica]) -> PresenceJob {
        let chosen =
            Self.next(Self.activeMax, of: active.map(\.replica), from: &watched.active)
            + Self.next(Self.idleMax, of: replicas, from: &watched.idle)
        return PresenceJob(
            files: chosen.filter { $0.log.failure == nil }
                .map { ($0.group, $0.log.activeFile) })
    }

    /// Returns the next replicas of a list that is walked round and round, and advances the position.
    private static func next(
        _ count: Int, of replicas: [Replica], from position: inout Int
    ) -> [Replica] {
        let first = replicas.isEmpty ? 0 : position % replicas.count
        position = first + count
        return (0..<min(count, replicas.count)).map { replicas[(first + $0) % replicas.count] }
    }
}

/// Checks whether the data directory and some logs' files are in place.
struct PresenceJob: BackgroundJob {
    /// The files to check; after the run, those that are lost.
    var files: [(group: RaftGroupID, file: any File)]
    var isDirectoryLost = false
    var kind: JobKind { .presence }

    mutating func run(on disk: DiskContext) {
        // Another shard may have noticed it.
        isDirectoryLost = disk.isLost || !disk.isInPlace()
        files = isDirectoryLost ? [] : files.filter { !$0.file.isInPlace }
    }

    func apply(to thread: inout LogThread) {
        if isDirectoryLost {
            thread.presence.isDirectoryLost = true
            thread.report([.failed(thread.disk.loseDirectory())])
            for log in thread.loop.replicas { lose(log, in: thread.node) }
        }
        for (group, file) in files {
            // The log may have rolled to another file meanwhile, or be lost already.
            guard let log = thread.log(of: group), log.log.activeFile === file,
                log.log.failure == nil
            else { continue }
            lose(log, in: thread.node)
        }
    }

    private func lose(_ log: PartitionReplica, in node: ReplicaNode) {
        node.fail(
            log.replica, FileError(.write, log.log.activeFile.path, code: 0, reason: .replaced))
    }
}
