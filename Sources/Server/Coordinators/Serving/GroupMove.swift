// SPDX-License-Identifier: Apache-2.0

internal import Coordination
internal import Disk
internal import Faults
internal import GroupCore
internal import HostCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Threading

/// Moves the facts of a standalone server to the topic of groups, once it has founded a cluster.
///
/// ```
/// read groups/ ──▶ append all facts to the topic ──▶ rename groups/ ──▶ remove it ──▶ serve groups
/// ```
///
/// No group is served before, so a move that was interrupted begins anew and repeats the same facts.
/// The rename ends it: a folder with half of its files would pass for older facts.
struct GroupMove: Sendable {
    let replicas: ReplicaManager
    let settings: GroupSettings

    /// The folder's name while it is being removed.
    private static let emptied = GroupStorage.folder + ".moved"

    /// Whether there are facts to move; removes what an earlier move has left.
    static func isNeeded(in directory: DataDirectory) throws(Fault) -> Bool {
        do throws(FileError) {
            try remove(in: directory)
        } catch {
            throw Fault(error)
        }
        return try GroupStorage.hasFolder(in: directory)
    }

    private static func remove(in directory: DataDirectory) throws(FileError) {
        let (path, files) = (directory.path + "/" + emptied, directory.fileSystem)
        guard try files.status(of: path) != nil else { return }
        // The rename must be durable before any file goes.
        try files.syncDirectory(directory.path)
        for name in try files.list(path) { try files.remove(path + "/" + name) }
        try files.removeDirectory(path)
        try files.syncDirectory(directory.path)
    }

    /// Moves the facts to partitions that this server leads; may be repeated after a failure.
    ///
    /// Blocks.
    func run(to partitions: [Partition]) throws(Fault) {
        precondition(partitions.count == GroupsTopic.partitionCount, "all partitions are given")
        let directory = replicas.disk.directory
        let core = try readFolder()
        if let core { try copy(core.snapshotFacts, to: partitions) }
        do throws(FileError) {
            if core != nil {
                try directory.fileSystem.rename(
                    directory.path + "/" + GroupStorage.folder,
                    to: directory.path + "/" + Self.emptied)
            }
            try Self.remove(in: directory)
        } catch {
            throw Fault(error)
        }
    }

    /// Replays the old log and closes it; `nil` if it was renamed already.
    private func readFolder() throws(Fault) -> JointCore? {
        guard let log = try GroupStorage(replicas: replicas, place: .folder).openExisting() else {
            return nil
        }
        defer {
            replicas.perform(.release([log.group], because: .stopping))
            let released = BlockingQueue<Void>()
            replicas.request(.flush) { _ in released.close() }
            _ = released.takeOne()
        }
        var core = JointCore(groups: settings, seed: 0)
        try log.replay(from: .zero) { record throws(Fault) in try core.replay(Fact(record)) }
        return core
    }

    private func copy(_ facts: some Sequence<Fact>, to partitions: [Partition]) throws(Fault) {
        let now = replicas.disk.clock.now
        var batchers = partitions.map { _ in FactBatcher(timestamp: now) }
        let answers = BlockingQueue<Result<Appended, Fault>>()
        func append(_ batch: BatchBuffer?, to number: Int) throws(Fault) {
            guard let batch else { return }
            partitions[number].append(batch) { answers.push($0) }
            _ = try answers.takeOne()?.get()
        }
        for fact in facts {
            let number = GroupsTopic.partition(of: fact.subject)
            try append(batchers[number].add(fact), to: number)
        }
        for number in batchers.indices { try append(batchers[number].flush(), to: number) }
    }
}
