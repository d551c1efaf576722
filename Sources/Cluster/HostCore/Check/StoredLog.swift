// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import CommitLog
package import Disk
package import Faults
internal import Records
internal import Replication

/// A closed log on disk, for offline verification and repair.
///
/// It includes what the journal of Raft votes has recorded about the log.
package struct StoredLog: Sendable {
    package var path: String
    /// The hash that identifies the log in its frame headers.
    ///
    /// If it is `nil`, the hash is read from the log's files.
    var group: UInt64?
    /// The part of the log that the journal of votes records as durable.
    var durableExtent = DurableExtent.none
    /// The part of a compacted log from which tombstones may have been purged.
    var purge = PurgeExtent.none
    /// The index of the last entry that was synced but not known to be committed; zero if there is
    /// no such entry.
    ///
    /// The log must have all entries up to this index.
    var syncedIndex = LogIndex.zero
    /// The index and term of the last entry that the journal records as synced.
    ///
    /// If a segment file has a lower term at this index, the file is an outdated copy.
    var lastSyncedEntry = EntryWitness()
    /// Whether the partition has at least two voters on other servers.
    ///
    /// If so, a starting server rebuilds a log whose segment files may be outdated.
    var hasTwoOtherVoters = false
    /// Whether other servers have replicas of the log.
    var hasCopies = false
    /// Whether the log's folder must exist, so that a missing folder counts as damage.
    var needsFolder = false
    /// Whether the log's folder must have files, so that an empty folder counts as damage.
    var needsFiles = false

    /// Describes a log by its path alone, as for a log outside of a data directory.
    package init(path: String) { self.path = path }

    /// Verifies the whole log; changes nothing.
    package func verify(
        on files: any FileSystem, progress: (UInt64, UInt64) -> Void = { _, _ in }
    ) throws(LogError) -> LogVerifier.Report {
        guard let group else {
            return try LogVerifier.verify(directory: path, on: files, progress: progress)
        }
        let names: [String]?
        do throws(FileError) {
            names = try files.status(of: path) == nil ? nil : try files.list(path)
        } catch {
            throw .file(error)
        }
        guard names?.isEmpty ?? true else {
            var report = try LogVerifier.verify(
                directory: path, group: group, on: files, vouched: durableExtent, purge: purge,
                pinned: syncedIndex, witness: lastSyncedEntry, isMended: hasCopies,
                progress: progress)
            guard report.mayHaveOlderStores, hasTwoOtherVoters else { return report }
            report.mayHaveOlderStores = false
            report.damages.append(
                Damage(
                    offsets: 0..<0, path: path + "/cleaned", position: 0,
                    reason: "the file is lost or does not match the stores"))
            return report
        }
        var report = LogVerifier.Report(directory: path)
        if needsFiles || durableExtent != .none || needsFolder && names == nil {
            let lost =
                min(durableExtent.start, durableExtent.end).rawValue..<durableExtent.end.rawValue
            report.damages = [
                Damage(
                    offsets: lost, path: path, position: 0,
                    reason: "all files of the log are missing")
            ]
        }
        return report
    }

    /// Repairs the log by discarding the records that cannot be read.
    package func repair(on files: any FileSystem) throws(LogError) -> LogRepair.Report {
        guard let group else { return try LogRepair.repair(directory: path, on: files) }
        do throws(FileError) {
            let parent = DataDirectory.parent(of: path)
            if try files.status(of: path) == nil {
                try files.createDirectory(parent)
                try files.createDirectory(path)
                try files.syncDirectory(DataDirectory.parent(of: parent))
                try files.syncDirectory(parent)
            }
        } catch {
            throw .file(error)
        }
        let report = try LogRepair.repair(
            directory: path, group: group, on: files, vouched: durableExtent)
        guard syncedIndex > durableExtent.index else { return report }
        // Some entries were synced but not known to be committed, and the journal has no offsets
        // for them. If these entries are lost, replace them with a placeholder entry that covers no
        // offsets.
        var extent = durableExtent
        extent.index = syncedIndex
        _ = try LogRepair.repair(directory: path, group: group, on: files, vouched: extent)
        return report
    }
}

extension StoreCheck {
    /// The logs that the directory has or should have: `meta/`, `groups/`, then the partitions by name.
    ///
    /// - Throws: ``Faults/ErrorCode/unsupportedFormat`` for a metadata event that a starting server
    ///   would refuse.
    package func logs() throws(Fault) -> [StoredLog] {
        guard !isBeingReset else { return [] }
        if let fault = metadata.unsupported { throw fault }
        // Ignore the journal of a member that has lost its votes: other servers will repair its logs.
        let known = Dictionary((hasLostVotes ? [] : records).map { ($0.group, $0) }) { $1 }
        let trustsID = !losses.contains { $0.name == StoreIDFile.fileName }
        func log(_ name: String, _ id: RaftGroupID, _ hash: UInt64, assignment: UInt32 = 1)
            -> StoredLog
        {
            var log = StoredLog(path: path + "/" + name)
            log.group = hash
            // Ignore the log's record in the journal of votes if the log is being rebuilt, or if
            // the record belongs to an earlier replica.
            guard (try? files.status(of: log.path + DamagedLogFolder.suffix)) == nil else {
                return log
            }
            guard let record = known[id] else {
                log.needsFolder = isJournalLost && !isMember && id != .consumerGroups
                return log
            }
            guard !trustsID || idFile?.id.incarnation(assignment: assignment) == record.incarnation
            else {
                return log
            }
            log.durableExtent = record.durable
            log.purge = record.purge
            log.needsFolder = true
            log.syncedIndex = record.pinnedIndex
            log.lastSyncedEntry = record.lastEntry
            return log
        }
        var logs = [log("meta", .metadata, RaftGroupID.metadata.high)]
        logs[0].hasCopies = membership.map { $0.server > ClusterState.founder } ?? false
        // A missing `meta/` folder alone does not count as damage, because a starting server
        // creates the folder.
        logs[0].needsFiles = logs[0].needsFolder && logs[0].hasCopies
        logs[0].needsFolder = logs[0].needsFolder && isJournalLost
        if names.contains(DataDirectory.groupsName) || !isMember && known[.consumerGroups] != nil {
            logs.append(
                log(DataDirectory.groupsName, .consumerGroups, RaftGroupID.consumerGroups.high))
        }
        let state = metadata.state
        let assigned = assignedFolders
        let present = Set(partitionNames.compactMap { ReplicaFolder(name: $0) })
        for folder in present.union(assigned.keys).sorted(by: { $0.name < $1.name })
        where !state.isDeleted(folder.topic) {
            var log = log(
                "partitions/" + folder.name, folder.group,
                folder.topic.groupHash(partition: folder.partition), assignment: folder.assignment)
            log.hasCopies = assigned[folder]?.hasCopies == true
            log.needsFiles = log.needsFolder && log.hasCopies
            log.hasTwoOtherVoters = assigned[folder]?.otherVoterCount ?? 0 >= 2
            if log.needsFolder || present.contains(folder) { logs.append(log) }
        }
        return logs
    }

    /// The folders of the replicas that the metadata log assigns to this server.
    ///
    /// Each value says whether other servers have replicas of the partition, and how many of these
    /// replicas are voters.
    private var assignedFolders: [ReplicaFolder: (hasCopies: Bool, otherVoterCount: Int)] {
        var folders: [ReplicaFolder: (hasCopies: Bool, otherVoterCount: Int)] = [:]
        let server = membership?.server ?? ClusterState.founder
        for topic in metadata.state.topics {
            for (number, placement) in topic.placements.enumerated() {
                guard let own = placement.replicas.first(where: { $0.server == server }) else {
                    continue
                }
                let folder = ReplicaFolder(
                    topic: topic.id, partition: number, assignment: own.assignment)
                folders[folder] = (
                    placement.replicas.count > 1, placement.wanted.voters.count { $0 != server }
                )
            }
        }
        return folders
    }
}
