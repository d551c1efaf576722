// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Disk
package import Faults
package import RaftCore
package import Records
package import Replication

/// A replica's id, and the initial members of its Raft group.
package struct InitialMembership: Sendable, Equatable {
    package var id: ReplicaID
    /// The initial voters, starting with the preferred leader.
    ///
    /// It is empty for a replica that joins its Raft group later and learns the members from the
    /// log.
    package var voters: [ReplicaID]
    package var learners: [ReplicaID]

    package init(id: ReplicaID, voters: [ReplicaID], learners: [ReplicaID] = []) {
        self.id = id
        self.voters = voters
        self.learners = learners
    }

    /// The membership of a Raft group with a single replica.
    package init(only id: ReplicaID) { self.init(id: id, voters: [id]) }
}

/// The ids, settings and initial Raft members with which a replica is opened.
package struct ReplicaSpec: Sendable, Equatable {
    /// The kind of log, which determines the log's folder and settings.
    package enum Content: Sendable, Equatable {
        /// A partition of a topic.
        case partition(ReplicaFolder, TopicSettings)
        /// An internal log of the server, in a folder of the data directory.
        ///
        /// - Parameter logGroup: The hash that identifies the log in the frame headers of its
        ///   files.
        case internalLog(folder: String, logGroup: UInt64, LogSettings)
    }

    package var group: RaftGroupID
    /// The name of the topic or of the internal log.
    package var topic: String
    package var content: Content
    /// The replica's id, and the initial members of its Raft group.
    package var membership: InitialMembership
    /// The term before the Raft group's first election.
    package var initialTerm = Term.zero
    /// The number of idle ticks after which the Raft group stops sending heartbeats; `nil` for
    /// never.
    package var quietTicks: Int?
    /// Whether the server is a member of a cluster, rather than standalone.
    private let hasPeers: Bool
    /// Whether the topic's `durability` setting may skip syncs even if the partition has several
    /// replicas.
    ///
    /// The setting is meant for benchmarks only: a power cut may then lose acknowledged records.
    package var relaxesReplication = false
    /// Whether the cluster's metadata assigns replicas of this log to other servers.
    ///
    /// The replica's own log cannot tell this reliably, because damage may have destroyed the log's
    /// Raft configuration entries.
    package var hasCopies = false
    /// Whether the cluster's metadata shows that a replica on another server is a voter.
    package var hasOtherVoters = false
    /// The members of the Raft group at the time when the replica's rebuild began.
    ///
    /// It is `nil` if no rebuild has begun since the server started.
    package var formerMembers: [ReplicaID]?
    /// The limits on how many past terms and membership changes the opened replica remembers.
    package var limits = HistoryLimits()

    package init(
        group: RaftGroupID, topic: String, content: Content, membership: InitialMembership,
        hasPeers: Bool
    ) {
        self.group = group
        self.topic = topic
        self.content = content
        self.membership = membership
        // A standalone replica needs no heartbeats, so it can stop ticking as soon as it is idle.
        self.hasPeers = hasPeers
        quietTicks = hasPeers ? 20 : 1
    }

    /// Describes the server's replica of the metadata log.
    ///
    /// - Parameter segmentSize: The segment size in bytes. Events before a snapshot are deleted
    ///   only in whole segments.
    package static func metadata(
        of identity: NodeIdentity, segmentSize: Int, hasPeers: Bool
    ) -> ReplicaSpec {
        var settings = LogSettings()
        settings.segmentSizeMax = segmentSize
        // Write a checkpoint after each event, so that recovery always detects the loss of the last
        // events.
        settings.checkpointInterval = 0
        // The log must start at a committed snapshot, or the server would not know its peers after
        // a crash.
        settings.startsAtCommittedRecord = true
        let isFounder = identity.server == ClusterState.founder
        var spec = ReplicaSpec(
            group: .metadata, topic: "__cordwood_metadata",
            // "cordmeta" in ASCII.
            content: .internalLog(folder: "meta", logGroup: 0x636f_7264_6d65_7461, settings),
            membership: InitialMembership(
                id: identity.replica, voters: isFounder ? [identity.replica] : []),
            hasPeers: hasPeers)
        spec.hasCopies = !isFounder
        return spec
    }

    /// The replica's name in error messages, in the form `topic-partition`.
    package var name: String { "\(topic)-\(group.partition)" }

    /// The folder of a topic's partition; `nil` for an internal log.
    package var folder: ReplicaFolder? {
        if case .partition(let folder, _) = content { folder } else { nil }
    }

    /// The settings of a topic's partition; `nil` for an internal log, whose settings never change.
    package var topicSettings: TopicSettings? {
        if case .partition(_, let settings) = content { settings } else { nil }
    }

    /// Replaces the topic settings with which the replica is next opened; does nothing for an
    /// internal log.
    package mutating func configure(_ settings: TopicSettings) {
        if let folder { content = .partition(folder, settings) }
    }

    /// The log's sync policy while no other server has a replica.
    package var unreplicatedSyncPolicy: SyncPolicy {
        topicSettings.map { SyncPolicy($0.durability) } ?? .always
    }

    package func path(in directory: DataDirectory) -> String {
        switch content {
        case .partition(let folder, _): directory.path(of: folder)
        case .internalLog(let folder, _, _): directory.path + "/" + folder
        }
    }

    /// The `.damaged` folder that keeps the replica's old files during a rebuild.
    private func damagedLogFolder(in directory: DataDirectory) -> DamagedLogFolder {
        DamagedLogFolder(of: path(in: directory), on: directory.fileSystem)
    }

    /// Prepares another attempt to open the replica; blocks.
    ///
    /// - Parameter startingRebuild: Whether to move the replica's files to a `.damaged` folder, so
    ///   that the replica is rebuilt.
    package func prepareReopening(in directory: DataDirectory, startingRebuild: Bool) throws(Fault)
    {
        try onDisk { () throws(FileError) in
            // The failed attempt to open the replica may have created its folder without syncing
            // `partitions/`.
            try startingRebuild
                ? damagedLogFolder(in: directory).moveLogAside() : directory.syncPartitions()
        }
    }

    /// Records on disk that the replica has lost entries; blocks.
    ///
    /// Until ``removeDamagedLog(in:)`` is called, the replica starts without the right to vote.
    package func markIncomplete(in directory: DataDirectory) throws(Fault) {
        try onDisk { () throws(FileError) in try damagedLogFolder(in: directory).recordLostEntries()
        }
    }

    /// Removes the `.damaged` folder with the replica's files from before its rebuild; blocks.
    package func removeDamagedLog(in directory: DataDirectory, pacing: any Pacing = NoPacing())
        throws(FileError)
    {
        try damagedLogFolder(in: directory).remove(pacing: pacing)
    }

    /// Opens the replica, and creates the folder of a new partition.
    ///
    /// Blocks while the log is recovered.
    ///
    /// - Parameter record: The Raft group's latest record in the journal, which may belong to an
    ///   earlier replica on this server.
    /// - Throws: Also ``Faults/ErrorCode/partitionReadOnly`` for a damaged internal log.
    package func open(
        in directory: DataDirectory, record: HardStateRecord?, now: Timestamp, seed: UInt64
    ) throws(Fault) -> Replica {
        // Ignore the journal record of an earlier replica of the Raft group on this server.
        let ownRecord = record.flatMap { $0.incarnation == membership.id.incarnation ? $0 : nil }
        var settings: ReplicaSettings
        let logGroup: UInt64
        switch content {
        case .partition(let folder, let topic):
            // Create the folder only for a new replica: if a replica has voted, a missing folder
            // means lost records.
            if record == nil || ownRecord == nil && folder.assignment > 1 {
                try createIfMissing(folder, in: directory)
            }
            settings = self.settings(of: topic.logSettings)
            logGroup = folder.topic.groupHash(partition: folder.partition)
        case .internalLog(_, let hash, let log):
            settings = self.settings(of: log)
            logGroup = hash
        }
        let isRebuilding = try prepareFolder(
            in: directory, hasVoted: ownRecord?.isForgotten == false)
        if isRebuilding, let folder {
            settings.isFreshCopy = try checkRebuiltLogIsIntact(folder, in: directory)
        }
        do throws(WALError) {
            // Replay the write-ahead log records that the startup could not apply to this log. A
            // replica that is being rebuilt can do without these records, since it fetches all
            // records again.
            if let folder {
                try LogReplay.replayParked(
                    folder.name, in: directory.wal, acceptsLoss: isRebuilding)
            }
        } catch {
            throw Fault(error)
        }
        if isRebuilding || hasCopies { settings.log.isMended = true }
        // Keep the metadata log's term above the terms of all deleted topics. New partitions derive
        // their first term from the metadata log's term.
        if group == .metadata, hasPeers {
            settings.termMin = Term(try TopicDeletionCount(in: directory).termFloor)
        }
        guard isRebuilding, folder == nil, formerMembers == nil else {
            settings.isRebuilding = isRebuilding
            return try recover(
                with: settings, logGroup: logGroup, in: directory, record: ownRecord, now: now,
                seed: seed)
        }
        // The metadata log's rebuild was interrupted, but the server needs this log to start. It
        // can start from a log that has all the entries which the journal records as durable. Try
        // the rebuilt log first, and then the old log.
        settings.mayHaveLostEntries = true
        do throws(Fault) {
            return try recover(
                with: settings, logGroup: logGroup, in: directory, record: ownRecord, now: now,
                seed: seed)
        } catch {
            guard
                try onDisk({ () throws(FileError) in
                    try damagedLogFolder(in: directory).restoreOldLog()
                })
            else {
                throw error
            }
            return try recover(
                with: settings, logGroup: logGroup, in: directory, record: ownRecord, now: now,
                seed: seed)
        }
    }

    /// Recovers the log in the replica's folder, and throws unless the replica can run on it.
    private func recover(
        with settings: ReplicaSettings, logGroup: UInt64, in directory: DataDirectory,
        record: HardStateRecord?, now: Timestamp, seed: UInt64
    ) throws(Fault) -> Replica {
        do throws(LogError) {
            let replica = try Replica(
                settings, directory: path(in: directory), logGroup: logGroup,
                on: directory.fileSystem, record: record, now: now, seed: seed)
            guard isUsable(replica) else { throw .readOnly(replica.log.recovery.damages) }
            return replica
        } catch {
            var fault = Fault(error, of: name)
            // Replace the error's hint to resume reading after the damage: a log that does not open
            // cannot be read at any offset.
            if case .damaged = error { fault.hint = ErrorCode.dataLoss.remedy }
            // Report a lack of space, file descriptors or memory as temporary: the next attempt
            // opens the log afresh.
            if case .failed(let file) = error, file.isPassing {
                fault = Fault(LogError.file(file), of: name)
            }
            throw fault
        }
    }

    /// Returns whether a log that is being rebuilt has lost nothing since it was started empty.
    ///
    /// Write-ahead log records that still wait to be replayed into the log count as a loss.
    private func checkRebuiltLogIsIntact(
        _ folder: ReplicaFolder, in directory: DataDirectory
    ) throws(Fault) -> Bool {
        let damaged = damagedLogFolder(in: directory)
        let parked = directory.wal.parkedPath(of: folder.name)
        return try onDisk { () throws(FileError) in
            if try directory.fileSystem.status(of: parked) != nil {
                try damaged.recordLostEntries()
            }
            return try damaged.hasFreshCopy
        }
    }

    /// Whether a replica may run on its recovered log.
    ///
    /// An internal log must have no damage. A damaged partition log may run, unless it has lost its
    /// list of voters.
    private func isUsable(_ replica: Replica) -> Bool {
        guard folder != nil else { return !replica.isDamaged && !replica.log.hasDamagedEntries }
        // Refuse a log that has lost its list of voters: the replica would elect itself while other
        // voters exist.
        let lacksMembers = replica.isDamaged || replica.log.termHistory.configurations.isEmpty
        return !(lacksMembers && replica.isAlone && hasOtherVoters)
    }

    /// Returns whether the replica is being rebuilt; if so, creates the folder for the new log.
    ///
    /// Throws if the replica has voted but its files are missing, unless it is being rebuilt.
    private func prepareFolder(in directory: DataDirectory, hasVoted: Bool) throws(Fault) -> Bool {
        let damaged = damagedLogFolder(in: directory)
        let path = path(in: directory)
        guard try onDisk({ () throws(FileError) in try damaged.exists }) else {
            // Check for missing files here: if the journal has a vote but no durable entry, the
            // log's recovery would not notice the loss.
            let files = directory.fileSystem
            let isGone = try onDisk { () throws(FileError) -> Bool in
                guard hasVoted else { return false }
                guard try files.status(of: path) != nil else { return true }
                return hasCopies ? try files.list(path).isEmpty : false
            }
            guard isGone else { return false }
            throw Fault(
                .dataLoss, "\(name): all files of the log are missing in \(path)",
                hint: StoreCheck.remedy)
        }
        try onDisk { () throws(FileError) in try damaged.makeLogFolder() }
        return true
    }

    /// Runs a file operation, and converts its error to a fault.
    private func onDisk<Value>(_ body: () throws(FileError) -> Value) throws(Fault) -> Value {
        do throws(FileError) {
            return try body()
        } catch {
            throw Fault(error)
        }
    }

    /// Creates a replica's folder durably, unless the folder exists.
    private func createIfMissing(_ folder: ReplicaFolder, in directory: DataDirectory) throws(Fault)
    {
        try onDisk { () throws(FileError) in
            guard try directory.fileSystem.status(of: directory.path(of: folder)) == nil else {
                return
            }
            try directory.createFolders([folder])
        }
    }

    private func settings(of log: LogSettings) -> ReplicaSettings {
        var settings = ReplicaSettings(
            id: membership.id, group: group,
            bootstrap: Configuration(voters: membership.voters, learners: membership.learners),
            log: log)
        // Sync every write if the partition has several replicas: a replica counts toward an
        // acknowledgement only after its sync. Only the initial members are known here. If members
        // were added later, the host switches the log to syncing every write.
        settings.syncing =
            membership == InitialMembership(only: membership.id) || relaxesReplication
            ? unreplicatedSyncPolicy : .always
        settings.leadsFirst = membership.voters.first == membership.id
        settings.initialTerm = initialTerm
        settings.formerMembers = formerMembers ?? []
        settings.limits = limits
        settings.raft.rotation = group.low &+ UInt64(group.partition)
        // Announce commits at once, so that every server applies metadata changes without delay.
        settings.raft.announcesCommits = group == .metadata
        settings.raft.quietTicks = quietTicks
        return settings
    }
}
