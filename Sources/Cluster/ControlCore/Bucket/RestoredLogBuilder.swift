// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Disk
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Builds the initial log (the seed) of one restored partition from a restore point.
///
/// The builder runs before any replica opens the log. Uploaded segments stay in the bucket; only
/// the later entries, which are in tail objects, are copied to the disk.
///
/// ```
/// reset to the end of the segment objects ─▶ append the entries of the tail objects
///   ─▶ become the only voter, in a new term ─▶ append the archive state and the log start
/// ```
///
/// Entries keep their indexes, so the new log can use the restore point's manifest, and nothing is
/// uploaded again. If objects are lost, the builder writes a new manifest that omits them.
struct RestoredLogBuilder: Sendable {
    /// Names the partition to build, and gives the assignment number and the Raft term of the
    /// partition's first replica.
    let seed: Restoration.Seed
    /// The restore point from which the log is built.
    let source: RestoreSource
    /// Whether the records of the groups topic are filtered, to keep only those that are valid in a
    /// new cluster.
    let filtersGroups: Bool
    /// Whether the records of missing and damaged objects are left out.
    let skipsMissing: Bool
    /// The cluster into whose bucket folder a new manifest is written.
    let cluster: StoreID
    let identity: NodeIdentity
    let directory: DataDirectory
    let now: Timestamp
    /// The random seed for the new log and for the keys of any objects that are written.
    let random: UInt64

    /// The local directory in which the log is built.
    var folder: ReplicaFolder {
        ReplicaFolder(
            topic: seed.log.topic, partition: Int(seed.log.partition), assignment: seed.assignment)
    }

    /// The encoded Raft configuration in which this server's replica is the only voter.
    private var raftConfiguration: [UInt8] {
        Configuration(voters: [
            ReplicaID(identity.server, of: identity.store, assignment: seed.assignment)
        ])
        .encoded
    }

    /// Builds the log; blocks on the bucket and on the disk.
    func build(from bucket: any Bucket) throws(Fault) {
        try directory.build(folder) { path throws(Fault) in
            let log = try convertingLogError { () throws(LogError) in
                try Log(
                    directory: path, group: folder.topic.groupHash(partition: folder.partition),
                    on: directory.fileSystem, settings: settings, now: now, seed: random)
            }
            if filtersGroups, seed.log.topic == GroupsTopic.id {
                let records = RestoredGroupRecords(
                    partition: Int(seed.log.partition), source: source, skipsMissing: skipsMissing,
                    bucket: bucket)
                try beginTerm(of: log)
                try records.forEachBatch(at: now) { batch throws(Fault) in
                    if let error = log.append([batch], now: now).failure { throw fault(error) }
                }
            } else if let row = source.rows[seed.log],
                let inventory = try source.inventory(
                    of: row, skipsMissing: skipsMissing, in: bucket, now: now)
            {
                try copyTail(inventory, from: bucket, into: log)
                try appendArchiveState(inventory, in: bucket, of: log)
            } else {
                try beginTerm(of: log)
            }
            log.commit(upTo: log.lastIndex)
            try convertingLogError { () throws(LogError) in try log.close() }
        }
    }

    private var settings: LogSettings {
        var settings = LogSettings()
        settings.commitRule = .byCaller
        let state = source.point.state
        settings.segmentSizeMax =
            state.topic(id: seed.log.topic).map {
                TopicDefaults(of: state, configured: TopicDefaults()).settings(of: $0).values
                    .segmentBytes
            } ?? GroupsTopic.segmentSize
        return settings
    }

    /// Copies the tail (the archived entries that follow the last uploaded segment) into the new
    /// log, and then begins a new term.
    private func copyTail(_ inventory: ArchiveInventory, from bucket: any Bucket, into log: Log)
        throws(Fault)
    {
        var tail = TailReader(inventory, in: bucket)
        var entries = try convertingBucketError { () throws(BucketError) in try tail.next() }
        let state = inventory.state
        let end = inventory.state.end
        if end.index > LogIndex(1) {
            // The term of the entry before the tail need not be the original one, because no
            // replica compares this log with the lost cluster's log.
            try convertingLogError { () throws(LogError) in
                try log.reset(
                    after: end.index.previous, term: entries.first?.term ?? Term(seed.term - 1),
                    offset: end.offset, configuration: raftConfiguration, now: now)
            }
        }
        while let first = entries.first {
            guard first.baseOffset == log.nextOffset,
                entries.allSatisfy({ $0.term < Term(seed.term) })
            else {
                throw Fault(
                    .dataLoss, "the tail of \(seed.log.text) does not fit its restore point")
            }
            try convertingLogError { () throws(LogError) in
                try log.append(replicated: entries.map(Self.withoutOldClusterState)[...], now: now)
                log.commit(upTo: log.lastIndex)
                if log.needsBackgroundSync { try log.sync() }
            }
            entries = try convertingBucketError { () throws(BucketError) in try tail.next() }
        }
        try beginTerm(of: log)
        let isWhole = inventory.tailGaps.isEmpty
        // If the last archived records are lost, skip their offsets, so that the offsets are never
        // reused.
        while !isWhole, log.nextOffset < state.tailEnd.offset {
            let gap = log.gap(before: state.tailEnd.offset)
            try convertingLogError { () throws(LogError) in
                try log.append(replicated: [gap], now: now)
            }
            log.commit(upTo: log.lastIndex)
        }
        guard log.nextOffset == state.tailEnd.offset,
            !isWhole || log.lastIndex == state.tailEnd.index
        else {
            throw Fault(
                .dataLoss, "the tail of \(seed.log.text) ends elsewhere than its restore point")
        }
    }

    /// Appends the control entries that tell the new log where its archive is, and where the log
    /// starts.
    private func appendArchiveState(
        _ inventory: ArchiveInventory, in bucket: any Bucket, of log: Log
    )
        throws(Fault)
    {
        var state =
            inventory.firstProblem == nil
            ? inventory.state : try writeManifestWithoutLostObjects(inventory, in: bucket)
        state.start = min(max(state.start, log.agreedStart), log.nextOffset)
        try convertingLogError { () throws(LogError) in
            _ = try log.appendControl(.state, payload: state.payload, now: now)
            if state.start > log.statedStart { _ = try log.appendStart(state.start, now: now) }
        }
    }

    /// Writes a manifest of the objects that still exist, and returns the new archive state.
    ///
    /// Tail objects hold the entries after the last uploaded segment. If any tail object is lost,
    /// the manifest lists none of them. The replica's first upload then writes the surviving
    /// entries again.
    private func writeManifestWithoutLostObjects(
        _ inventory: ArchiveInventory, in bucket: any Bucket
    ) throws(Fault)
        -> ArchiveState
    {
        var kept = inventory.state
        if !inventory.tailGaps.isEmpty { kept.tailEnd = kept.end }
        var upload = Upload(
            .keeping(kept), for: .skipLostRecords(inventory), of: seed.log, in: cluster,
            term: seed.term,
            seed: random)
        while true {
            do throws(Upload.Failure) {
                try upload.step(bucket)
            } catch {
                switch error {
                case .local(let error): throw fault(error)
                case .bucket(let error): throw Fault(error)
                }
            }
            if case .done(let state) = upload.progress { return state }
        }
    }

    /// Replaces an entry with a no-op if it holds the lost cluster's Raft configuration or archive
    /// state.
    private static func withoutOldClusterState(_ entry: LogEntry) -> LogEntry {
        guard entry.kind == .configuration || entry.kind == .state && !entry.isMirrorMark else {
            return entry
        }
        return LogEntry(.noOp, term: entry.term, baseOffset: entry.baseOffset)
    }

    /// Begins the restored replica's term, with that replica as the only voter.
    private func beginTerm(of log: Log) throws(Fault) {
        log.beginTerm(Term(seed.term))
        _ = try convertingLogError { () throws(LogError) in
            try log.appendControl(.configuration, payload: raftConfiguration, now: now)
        }
        log.commit(upTo: log.lastIndex)
    }

    private func fault(_ error: LogError) -> Fault { Fault(error, of: seed.log.text) }

    /// Runs an operation on the log, and converts its error to a `Fault`.
    private func convertingLogError<Value>(_ body: () throws(LogError) -> Value) throws(Fault)
        -> Value
    {
        try Result(catching: body).mapError(fault).get()
    }
}
