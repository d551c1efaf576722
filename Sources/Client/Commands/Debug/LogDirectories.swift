// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import PosixDisk
internal import Replication

/// The logs of a data directory, or a single log.
struct LogDirectories {
    /// The folders of the logs, sorted.
    let paths: [String]
    /// The names of the logs for the output.
    let names: LogNames
    /// Whether the data directory belongs to a cluster, whose other servers may have replicas.
    let isInCluster: Bool
    /// The write-ahead log of the data directory; `nil` for a log outside of one.
    let wal: StoppedWAL?
    /// Keeps servers from starting meanwhile; `nil` if there is nothing to lock.
    private let lock: (any FileLock)?
    /// The durable extents that the node's journal states, by the names of the logs' folders.
    private let vouched: [String: DurableExtent]

    /// Finds the logs, and locks their data directory.
    init(_ path: String, on disk: PosixFileSystem) throws(Fault) {
        let path = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        let names = try Self.list(path, disk)
        let isNode = names.contains("store.id")
        if isNode {
            let partitions = try Self.list(path + "/partitions", disk)
            // The log of consumer groups exists only after the first group was created.
            paths =
                [path + "/meta"] + names.filter { $0 == "groups" }.map { "\(path)/\($0)" }
                + partitions.filter { !DataDirectory.isAside($0) }.sorted().map {
                    "\(path)/partitions/\($0)"
                }
        } else {
            paths = [path]
        }
        // A single log is in its node's folder, or in `partitions/` there.
        let owners = isNode ? [path] : [path + "/../..", path + "/.."]
        var found: (any FileLock)?
        var metadata: String?
        var wal: StoppedWAL?
        var isInCluster = false
        var vouched: [String: DurableExtent] = [:]
        for owner in owners where try Self.list(owner, disk).contains("store.id") {
            found = try DataLock.take(owner, on: disk)
            metadata = owner + "/meta"
            wal = StoppedWAL(in: owner, on: disk)
            isInCluster = try Self.list(owner, disk).contains("cluster.id")
            vouched = try Self.extents(of: owner, disk)
        }
        lock = found
        self.wal = wal
        self.isInCluster = isInCluster
        self.vouched = vouched
        self.names = LogNames(metadata: metadata, on: disk)
    }

    /// The durable extent that the journal states for a log; none for the metadata log.
    func vouched(of path: String) -> DurableExtent {
        let name = path.split(separator: "/").last.map(String.init) ?? path
        return vouched[name] ?? .none
    }

    private static func extents(
        of owner: String, _ disk: PosixFileSystem
    ) throws(Fault) -> [String: DurableExtent] {
        let records = Dictionary(try journal(of: owner, disk).map { ($0.group, $0) }) { $1 }
        var extents = ["groups": records[.consumerGroups]?.durable ?? .none]
        let store = DataDirectory.storeID(in: owner, on: disk)
        let names = Set(
            try list(owner, disk).contains("partitions") ? list(owner + "/partitions", disk) : [])
        // The journal describes neither another replica of the partition, nor an unfinished new copy.
        let rebuilt = Set(names.filter(DataDirectory.isAside).map { $0.prefix { $0 != "." } })
        for name in names where !rebuilt.contains(name[...]) {
            guard let folder = ReplicaFolder(name: name), folder.partition <= UInt32.max,
                let record = records[GroupID(topic: folder.topic, partition: folder.partition)],
                store.map({ $0.life(assignment: folder.assignment) == record.life }) ?? true
            else { continue }
            extents[name] = record.durable
        }
        return extents
    }

    private static func journal(
        of owner: String, _ disk: PosixFileSystem
    ) throws(Fault) -> [HardStateRecord] {
        do throws(HardStateError) {
            return try HardStateJournal.records(in: owner, on: disk)
        } catch {
            // A server also sets a damaged journal aside, and starts without it.
            if case .promiseLost = error { return [] }
            throw Fault(.dataDirectoryUnusable, "\(error)")
        }
    }

    private static func list(_ path: String, _ disk: PosixFileSystem) throws(Fault) -> [String] {
        do throws(FileError) {
            return try disk.list(path)
        } catch {
            throw Fault(error)
        }
    }
}
