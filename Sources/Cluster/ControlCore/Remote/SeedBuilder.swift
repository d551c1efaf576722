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

/// Builds the initial log of one restored partition from a restore point, before any replica opens
/// it.
///
/// ```
/// reset to the end of the segment objects ─▶ append the entries of the tail objects
///   ─▶ become the only voter, in a new term ─▶ append the archive state and the log start
/// ```
///
/// Entries keep their indexes, so the log continues the restore point's manifest and nothing is
/// uploaded again. The builder writes a new manifest only if objects are lost; their offsets then
/// have no records.
struct SeedBuilder: Sendable {
    /// The partition to build, with the assignment number and the term of its first replica.
    let seed: Restoration.Seed
    let source: RestoreSource
    /// Whether the groups topic gets only the records that are valid in a new cluster.
    let filtersGroups: Bool
    /// Whether the records of missing and damaged objects are left out.
    let skipsMissing: Bool
    /// The cluster into whose bucket folder a new manifest is written.
    let cluster: StoreID
    let identity: NodeIdentity
    let directory: DataDirectory
    let now: Timestamp
    let random: UInt64

    var folder: ReplicaFolder {
        ReplicaFolder(
            topic: seed.log.topic, partition: Int(seed.log.partition), assignment: seed.assignment)
    }

    /// The encoded Raft configuration in which this server's replica is the only voter.
    private var members: [UInt8] {
        Configuration(voters: [
            ReplicaID(identity.server, of: identity.store, assignment: seed.assignment)
        ])
        .encoded
    }

    /// Builds the log; blocks on the bucket and on the disk.
    func run(_ bucket: any Bucket) throws(Fault) {
        try directory.build(folder) { path throws(Fault) in
            let log = try onLog { () throws(LogError) in
                try Log(
                    directory: path, group: folder.topic.groupHash(partition: folder.partition),
                    on: directory.fileSystem, settings: settings, now: now, seed: random)
            }
            if filtersGroups, seed.log.topic == GroupsTopic.id {
                let facts = RestoredGroupRecords(
                    partition: Int(seed.log.partition), source: source, skipsMissing: skipsMissing,
                    bucket: bucket)
                try beginTerm(of: log)
                try facts.forEachBatch(at: now) { batch throws(Fault) in
                    if let error = log.append([batch], now: now).failure { throw fault(error) }
                }
            } else if let row = source.rows[seed.log],
                let inventory = try source.inventory(
                    of: row, skipsMissing: skipsMissing, in: bucket, now: now)
            {
                try replay(inventory, from: bucket, into: log)
                try continueArchive(inventory, in: bucket, of: log)
            } else {
                try beginTerm(of: log)
            }
            log.commit(upTo: log.lastIndex)
            try onLog { () throws(LogError) in try log.close() }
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

    /// Appends the entries of the archive's tail objects to the new log, and then begins a new
    /// term.
    private func replay(_ inventory: ArchiveInventory, from bucket: any Bucket, into log: Log)
        throws(Fault)
    {
        var tail = TailReader(inventory, in: bucket)
        var entries = try onBucket { () throws(BucketError) in try tail.next() }
        let state = inventory.state
        let end = inventory.state.end
        if end.index > LogIndex(1) {
            // Any term will do before the first entry: no replica compares it with the lost
            // cluster's log.
            try onLog { () throws(LogError) in
                try log.reset(
                    after: end.index.previous, term: entries.first?.term ?? Term(seed.term - 1),
                    offset: end.offset, configuration: members, now: now)
            }
        }
        while let first = entries.first {
            guard first.baseOffset == log.nextOffset,
                entries.allSatisfy({ $0.term < Term(seed.term) })
            else {
                throw Fault(
                    .dataLoss, "the tail of \(seed.log.text) does not fit its restore point")
            }
            try onLog { () throws(LogError) in
                try log.append(replicated: entries.map(Self.neutralized)[...], now: now)
                log.commit(upTo: log.lastIndex)
                if log.needsBackgroundSync { try log.sync() }
            }
            entries = try onBucket { () throws(BucketError) in try tail.next() }
        }
        try beginTerm(of: log)
        let isWhole = inventory.tailGaps.isEmpty
        // Fill the offsets of lost tail objects with gaps, so that they are never reused.
        while !isWhole, log.nextOffset < state.tailEnd.offset {
            let gap = log.gap(before: state.tailEnd.offset)
            try onLog { () throws(LogError) in try log.append(replicated: [gap], now: now) }
            log.commit(upTo: log.lastIndex)
        }
        guard log.nextOffset == state.tailEnd.offset,
            !isWhole || log.lastIndex == state.tailEnd.index
        else {
            throw Fault(
                .dataLoss, "the tail of \(seed.log.text) ends elsewhere than its restore point")
        }
    }

    /// Appends the entries that record the archive state and the log start offset.
    private func continueArchive(_ inventory: ArchiveInventory, in bucket: any Bucket, of log: Log)
        throws(Fault)
    {
        var state = inventory.flaw == nil ? inventory.state : try rewrite(inventory, in: bucket)
        state.start = min(max(state.start, log.agreedStart), log.nextOffset)
        try onLog { () throws(LogError) in
            _ = try log.appendControl(.state, payload: state.payload, now: now)
            if state.start > log.statedStart { _ = try log.appendStart(state.start, now: now) }
        }
    }

    /// Writes a manifest of the objects that still exist, and returns the new archive state.
    ///
    /// If tail objects are lost, the whole tail is left out, and the first upload replaces it.
    private func rewrite(_ inventory: ArchiveInventory, in bucket: any Bucket) throws(Fault)
        -> ArchiveState
    {
        var kept = inventory.state
        if !inventory.tailGaps.isEmpty { kept.tailEnd = kept.end }
        var upload = Upload(
            .keeping(kept), for: .skipping(inventory), of: seed.log, in: cluster, term: seed.term,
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

    /// Returns a no-op in place of an entry that holds the lost cluster's Raft configuration or
    /// archive state; returns any other entry unchanged.
    private static func neutralized(_ entry: LogEntry) -> LogEntry {
        guard entry.kind == .configuration || entry.kind == .state && !entry.isMirrorMark else {
            return entry
        }
        return LogEntry(.noOp, term: entry.term, baseOffset: entry.baseOffset)
    }

    private func beginTerm(of log: Log) throws(Fault) {
        log.beginTerm(Term(seed.term))
        _ = try onLog { () throws(LogError) in
            try log.appendControl(.configuration, payload: members, now: now)
        }
        log.commit(upTo: log.lastIndex)
    }

    private func fault(_ error: LogError) -> Fault { Fault(error, of: seed.log.text) }

    private func onLog<Value>(_ body: () throws(LogError) -> Value) throws(Fault) -> Value {
        try Result(catching: body).mapError(fault).get()
    }
}
