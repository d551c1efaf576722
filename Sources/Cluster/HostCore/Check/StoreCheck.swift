// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
package import Disk
package import Faults
internal import RaftCore
internal import Records
internal import Replication

/// Cross-checks the files of a data directory; only ``repair(newID:)`` changes them.
///
/// A starting server, `debug verify` and `debug repair` all use this check. It does not verify the
/// records in the logs: log recovery and the replay of the write-ahead log do that.
///
/// | what is checked | evidence |
/// |---|---|
/// | `hardstate` must exist | any log, since this journal of votes is created first |
/// | `hardstate` is current | the elections in `meta/`, and the folders in `partitions/` |
/// | `store.id` is right | journal records, which hold half of the id; in a cluster, `meta/` |
/// | `groups/` must exist | the journal's record for the consumer groups' log |
package final class StoreCheck {
    /// A file or folder that is missing, damaged or out of date.
    package struct Loss: Sendable, CustomStringConvertible {
        /// The name of the file or folder in the data directory.
        let name: String
        package let description: String
    }

    /// The advice in error messages about a missing, damaged or outdated file.
    static let remedy = """
        Without other replicas, restore from a backup or accept the loss: cordwood debug repair DIR. \
        For a server of a cluster, see docs/durability.md#damage.
        """

    let path: String
    let files: any FileSystem
    /// The names of the files and folders in the data directory.
    let names: [String]
    /// The names of the files and folders in `partitions/`.
    let partitionNames: [String]
    /// The content of `store.id`; `nil` if the file is missing or damaged.
    let idFile: StoreIDFile?
    /// The content of `cluster.id`; `nil` if the file is missing or cannot be parsed.
    let membership: StoreMembership?
    /// Whether ``UnusedStore`` is emptying the directory; missing files are then no damage.
    let isBeingReset: Bool
    /// The latest record for each Raft group in the journal of votes.
    ///
    /// If the journal is damaged, only its intact records are included.
    let records: [HardStateRecord]
    /// Whether the directory has any log: the metadata log, the consumer groups' log or a
    /// partition's log.
    private let hasLogs: Bool
    /// The files that cannot be parsed.
    private var unreadable: [Loss] = []

    /// The events of the metadata log.
    ///
    /// They are read lazily, because a healthy cluster member does not need them for its startup
    /// check.
    package private(set) lazy var metadata = StoredMetadata(in: path + "/meta", on: files)

    /// Reads the files of a locked directory; blocks.
    ///
    /// - Throws: The errors of the disk, and ``Faults/ErrorCode/unsupportedFormat``.
    package init(_ path: String, on files: any FileSystem) throws(Fault) {
        self.path = path
        self.files = files
        let names = try files.names(in: path)
        let partitionNames = try files.names(in: path + "/partitions")
        let hasLogs =
            try !files.names(in: path + "/meta").isEmpty || names.contains(DataDirectory.groupsName)
            || partitionNames.contains { ReplicaFolder(name: $0) != nil }
        self.names = names
        self.partitionNames = partitionNames
        self.hasLogs = hasLogs
        var unreadable: [Loss] = []
        func read<Value>(_ name: String, as parse: ([Substring]) -> Value?) throws(Fault) -> Value?
        {
            guard let lines = try LineFile(name, in: path, on: files).readLines() else {
                return nil
            }
            if let value = parse(lines) { return value }
            unreadable.append(Loss(name, in: path, "is damaged"))
            return nil
        }
        idFile = try read(StoreIDFile.fileName) { StoreIDFile($0) }
        try idFile?.requireKnownLevel(in: path)
        let membershipLines = try LineFile(DataDirectory.membershipName, in: path, on: files)
            .readLines()
        isBeingReset = membershipLines == [UnusedStore.marker[...]]
        membership = try read(DataDirectory.membershipName) { StoreMembership($0) }
        if membershipLines == nil {
            _ = try read(DataDirectory.promiseName, as: DataDirectory.promise)
        }
        _ = try read(DataDirectory.lostServersName, as: DataDirectory.lostServers)
        _ = try read(TopicDeletionCount.fileName) { TopicDeletionCount(lines: $0) }
        _ = try read(TopicDefaultsFile.fileName) { TopicDefaultsFile(lines: $0) }
        // A server adds its startup id to `cluster.id` before it votes. So if that file lists no
        // startup, the server has never voted.
        let mayHaveVoted = membership.map { $0.lineage != StartLineage() } ?? false
        let journal = try Self.readJournal(in: path, on: files, isExpected: hasLogs || mayHaveVoted)
        records = journal.records
        if !journal.isSound {
            let reason = names.contains(HardStateJournal.name) ? "is damaged" : "is missing"
            unreadable.append(
                Loss(
                    HardStateJournal.name, in: path,
                    "\(reason): votes, and the evidence of lost records, may be gone"))
        }
        self.unreadable = unreadable
    }

    /// Reads the journal of Raft votes.
    ///
    /// If the journal is damaged, or missing although `isExpected` is set, `isSound` is `false` and
    /// only intact records are returned.
    private static func readJournal(
        in path: String, on files: any FileSystem, isExpected: Bool
    ) throws(Fault) -> (records: [HardStateRecord], isSound: Bool) {
        do throws(HardStateError) {
            do throws(HardStateError) {
                return (
                    try HardStateJournal.records(in: path, on: files, areNeeded: isExpected), true
                )
            } catch {
                guard case .promiseLost = error else { throw error }
                return (try HardStateJournal.intactRecords(in: path, on: files), false)
            }
        } catch {
            throw Fault(error)
        }
    }

    // MARK: Findings

    /// Whether the server is a cluster member, which is shown by the file `cluster.id`.
    package var isMember: Bool { names.contains(DataDirectory.membershipName) }

    /// Whether no other server has ever had a copy of this server's logs, or relied on its votes.
    var isAlone: Bool {
        guard isMember else { return metadata.state.lastServer <= ClusterState.founder }
        // Require an intact metadata log: a damaged or empty log may have lost the events that
        // added other servers.
        return membership?.server == ClusterState.founder && metadata.electedTerm > .zero
            && metadata.state.lastServer <= ClusterState.founder
            && (try? LogVerifier.verify(directory: path + "/meta", on: files))?.isSound == true
    }

    /// Whether the journal of Raft votes is damaged or missing.
    var isJournalLost: Bool { unreadable.contains { $0.name == HardStateJournal.name } }

    /// Whether the server has lost votes that other servers may rely on, so that it must rejoin.
    var hasLostVotes: Bool { isJournalLost && !isAlone }

    /// All files and folders that are missing, damaged or out of date.
    package var losses: [Loss] {
        guard !isBeingReset else { return [] }
        let known = unreadable.map(\.name)
        let found = [identityLoss] + (isMember ? [] : [outdatedJournalLoss, missingGroupsLoss])
        return unreadable + found.compactMap(\.self).filter { !known.contains($0.name) }
    }

    /// An incarnation id from the journal of votes, preferably that of the metadata log.
    ///
    /// For a replica with assignment number 1, it equals the lower 64 bits of the store id.
    var recordedIncarnation: UInt64? { (record(of: .metadata) ?? records.first)?.incarnation }

    /// The latest record of a Raft group in the journal of votes.
    func record(of group: RaftGroupID) -> HardStateRecord? { records.first { $0.group == group } }

    /// The problem with `store.id` or `cluster.id`, if either is missing or contradicts other
    /// files.
    private var identityLoss: Loss? {
        guard let id = idFile?.id else {
            return hasLogs || !records.isEmpty
                ? Loss(StoreIDFile.fileName, in: path, "is missing") : nil
        }
        if !isMember, !isAlone { return Loss(DataDirectory.membershipName, in: path, "is missing") }
        let identity = NodeIdentity(store: id, membership: membership)
        if isMember, membership == nil { return nil }
        if identity.contradicts(metadata.state, asMemberOf: membership?.cluster) {
            return Loss(
                StoreIDFile.fileName, in: path, "or cluster.id contradicts the metadata log")
        }
        return foreignJournalLoss
    }

    /// The problem to report if the journal was written under a different store id.
    private var foreignJournalLoss: Loss? {
        // Check only the metadata log's record: a replica that was assigned to this server later
        // has a different incarnation id.
        let incarnation = record(of: .metadata)?.incarnation
        guard !isBeingReset, let incarnation, let id = idFile?.id,
            incarnation != id.incarnation(assignment: 1)
        else {
            return nil
        }
        return Loss(StoreIDFile.fileName, in: path, "is damaged, or hardstate is of another store")
    }

    /// The problem to report if the journal of votes is older than the logs.
    ///
    /// A replica syncs its vote before it writes the first entry of a term. The vote stays in the
    /// journal for as long as the log exists.
    private var outdatedJournalLoss: Loss? {
        if record(of: .metadata)?.state.term ?? .zero < metadata.electedTerm {
            return Loss(HardStateJournal.name, in: path, "is older than the metadata log")
        }
        let recorded = Set(records.map(\.group))
        return orphans.first { !recorded.contains($0.group) }.map {
            Loss(HardStateJournal.name, in: path, "and meta/ are older than partitions/\($0.name)")
        }
    }

    /// The non-empty replica folders whose partitions are unknown to the metadata log.
    ///
    /// The folders of deleted topics are not included.
    var orphans: [ReplicaFolder] {
        let state = metadata.state
        let counts = Dictionary(state.topics.map { ($0.id, $0.placements.count) }) { $1 }
        return partitionNames.compactMap { ReplicaFolder(name: $0) }.filter { folder in
            folder.partition >= counts[folder.topic] ?? 0 && !state.isDeleted(folder.topic)
                // Ignore a listing error: a starting server warns of a folder that cannot be read.
                && (try? files.list(path + "/partitions/" + folder.name))?.isEmpty == false
        }
    }

    /// The problem to report if `groups/` is missing, although the journal of votes has a record
    /// for the consumer groups' log.
    private var missingGroupsLoss: Loss? {
        guard record(of: .consumerGroups) != nil, !names.contains(DataDirectory.groupsName) else {
            return nil
        }
        return Loss(
            DataDirectory.groupsName, in: path,
            "is missing, with the offsets of consumer groups and the state of transactions")
    }

    // MARK: Startup checks

    /// Throws if a missing, damaged or outdated file prevents the server's start.
    ///
    /// For a cluster member, this method does not compare the server's identity with the metadata
    /// log. The server does that later, with only the committed events.
    func requireStartableStore() throws(Fault) {
        try refuse(isMember ? unreadable : losses)
        // Refuse a journal from another data directory: with that journal, the server would treat
        // no metadata event as committed.
        guard let loss = foreignJournalLoss else { return }
        throw Fault(.dataLoss, loss.description, hint: Self.remedy)
    }

    /// Throws if a standalone server has any missing, damaged or outdated file.
    ///
    /// Does nothing for a cluster member, which recovers from such damage by rejoining its cluster.
    func requireStandaloneStore() throws(Fault) {
        if !isMember, isAlone { try refuse(losses) }
    }

    /// Throws a fault that lists the lost files, unless there are none.
    private func refuse(_ losses: [Loss]) throws(Fault) {
        guard !losses.isEmpty else { return }
        throw Fault(
            isMember ? .dataDirectoryUnusable : .dataLoss,
            losses.map(\.description).joined(separator: "; "), hint: Self.remedy)
    }
}

extension StoreCheck.Loss {
    fileprivate init(_ name: String, in path: String, _ finding: String) {
        self.init(name: name, description: "\(path)/\(name) \(finding)")
    }
}

extension ReplicaFolder {
    var group: RaftGroupID { RaftGroupID(topic: topic, partition: partition) }
}

extension FileSystem {
    /// Lists a directory; returns no names if the directory does not exist.
    func names(in path: String) throws(Fault) -> [String] {
        do throws(FileError) {
            return try status(of: path) == nil ? [] : try list(path)
        } catch {
            throw DataDirectory.unusable(error)
        }
    }
}
