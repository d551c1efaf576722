// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Disk
public import Records

/// An append-only sequence of batches in segments on a disk.
///
/// ```
/// Log ── segments ──▶ 00000000000000000000.store .index .timeindex   closed
///                     00000000000000018211.store                     active
///        checkpoint   the durable extent, in two slots
/// ```
///
/// One storage thread owns the log and makes all calls on it in sequence; calls block on the disk.
/// Other threads may use ``snapshot``, a value to read from, and ``SyncTicket``, which syncs the
/// files while appends continue.
///
/// Invariants, asserted where they could break:
/// - frames cover offsets and indexes densely and in order, and no two records share one;
/// - the high watermark never falls, and never passes what the commit rule allows;
/// - after a failed write or sync, nothing more is committed until the log is reopened;
/// - the log start offset never falls, and never passes the high watermark.
public final class Log {
    /// The log's directory.
    public let directory: String
    let fileSystem: any FileSystem
    let group: UInt64
    /// The result of the recovery that opened this log.
    public let recovery: RecoveryReport
    /// The log's settings.
    public internal(set) var settings: LogSettings

    /// Which calls the log accepts.
    enum State: Equatable {
        case open
        /// Damaged: reads only.
        case readOnly
        /// A write or sync failed: only committed records can be read.
        case failed(FileError)
        case closed
    }

    var state: State
    var closed: [Segment]
    var active: ActiveSegment
    var salts: SplitMix64

    /// The offset that the next record gets.
    public internal(set) var nextOffset: Offset
    /// The index that the next frame gets.
    public internal(set) var nextIndex: LogIndex
    /// The term that appended batches get.
    public internal(set) var term: Term
    /// The first offset that is read from the files here; checkpoints record it.
    ///
    /// It is the ``logStartOffset`` unless older records are in an archive.
    package internal(set) var localStart: Offset
    /// The last two entries with the state of the archive, ascending.
    var archiveEntries: [ArchiveEntry] = []
    /// The owner's progress in ending the archive.
    package var archiveEnding = ArchiveEnding.none
    /// The last entry with the mark of a mirror.
    var mirrorEntry: (index: LogIndex, mark: MirrorMark)?
    /// The log start offset of the mirrored partition, as far as this leader knows it.
    package var sourceStart = Offset.zero
    /// The offset after the last committed record.
    public internal(set) var highWatermark: Offset {
        didSet { active.builder.trim(committedBefore: highWatermark) }
    }
    /// The last committed entry; maintained only for a replica's log.
    public internal(set) var commitIndex = LogIndex.zero
    /// The number of truncations and resets since the log was opened.
    public internal(set) var truncationCount: UInt64 = 0
    /// Ranges of damaged entries that other replicas have to supply.
    var regions: [DamagedRegion]
    /// The number of writes into damaged ranges since the log was opened.
    var rewriteCount: UInt64 = 0
    /// Offset ranges that cannot be read.
    var damages: [Damage]
    /// The value of ``truncationCount`` after the last reset.
    var resetAt: UInt64 = 0
    /// The start of each term and the group's members; empty unless this is a replica's log.
    public internal(set) var termHistory: TermHistory
    /// The end offsets of the uncommitted entries.
    var tail: UncommittedTail
    /// Entries that will raise the log start offset once they are committed, ascending.
    var pendingStarts: [TermHistory.StartEntry] = []
    /// The content of the file `lineage`, if known since the log was opened.
    var termHistoryFile: TermHistoryFile?
    /// The highest next index that a checkpoint on the disk may contain.
    var vouchedIndex: LogIndex
    /// The last time passed by the owner.
    var clock: Timestamp
    /// When closed segments without a usable timestamp were first seen, and the offset after the
    /// last one.
    var undated: (since: Timestamp, end: Offset)?

    /// The last entry that is known to be durable: in its store, or in the owner's write-ahead log.
    public internal(set) var syncedIndex: LogIndex
    var syncedOffset: Offset
    /// The last entry that is synced in its store.
    var flushedIndex: LogIndex
    /// The log's part in its owner's write-ahead log, if it has one.
    var redo: LogRedo?
    /// The durable index in the last frame.
    var statedDurableIndex: LogIndex
    /// A mark was written and not synced yet.
    var markIsUnsynced = false
    /// Closed stores that hold unsynced frames.
    var unsyncedStores: [any File] = []
    var directoryIsUnsynced: Bool
    var ticketIsOut = false

    var checkpointFile: (any File)?
    /// Whether an earlier process may have named the checkpoint file without syncing the directory.
    var checkpointNameIsDoubtful: Bool
    var checkpointSequence: UInt64
    /// Bytes written since the last sync began.
    var unsyncedBytes: UInt64 = 0
    /// Bytes synced, or to be synced, since the last checkpoint.
    var bytesSinceCheckpoint: UInt64
    /// The next sync has to write a checkpoint, regardless of ``bytesSinceCheckpoint``.
    var checkpointIsDue: Bool
    /// The current term is on the disk, so readers may see its frames.
    var termIsDurable = false
    /// Segments below the log start offset; their files are removed once that offset is durable.
    var removable: [RemovableSegment] = []
    /// The highest log start offset known to be on the disk.
    ///
    /// Starts at zero: recovery may have read its checkpoint from the page cache only.
    package internal(set) var durableLogStart = Offset.zero
    /// The idempotent producers, as of the last frame.
    var producers: ProducerTable
    /// Whether the file ``ProducerSnapshot/cutName`` may exist.
    var hasCutSnapshot: Bool
    /// Whether the log is known to contradict another replica's; see ``markConflict()``.
    package internal(set) var hasConflictMark: Bool
    /// `nil` unless the producers count against the limit of a server.
    var producerShare: ProducerShare?
    /// The transactions, as of the last frame.
    var transactions: TransactionTable
    /// The time of the idempotent producers, which runs as ``ageProducers(at:)`` says.
    ///
    /// Continues from their latest use after a start: only the wall clock, which may have jumped, knows
    /// how long the log was closed.
    var producerTime: Timestamp
    /// The last time passed to ``ageProducers(at:)``.
    var lastAgeing: Int64?
    /// The progress of compaction.
    var cleaning = CleaningState()
    /// The last checkpoint written; the template for one that only changes the term.
    var lastCheckpoint: Checkpoint?

    /// Opens a log, or creates a new one; runs recovery in either case.
    ///
    /// - Parameters:
    ///   - directory: The log's own directory, which exists.
    ///   - group: A hash that identifies the log, the same at each start.
    ///   - now: The wall clock.
    ///   - seed: Different at each start; seeds the segment salts.
    ///   - committedHint: An entry that the owner knows to be committed, for a replica's log.
    ///   - vouched: The extent that the owner knows to be durable from files outside of the log;
    ///     recovery reports missing records below its end as damage.
    public init(
        directory: String, group: UInt64, on fileSystem: any FileSystem, settings: LogSettings,
        now: Timestamp, seed: UInt64, committedHint: LogIndex = .zero,
        vouched: DurableExtent = .none
    ) throws(LogError) {
        try onDisk { () throws(FileError) in try LogReset.finish(in: directory, on: fileSystem) }
        var recovery = try LogRecovery(
            directory: directory, group: group, fileSystem: fileSystem, settings: settings,
            vouched: vouched, now: now, seed: seed)
        let (result, history) = try recovery.runWithTermHistory()
        self.directory = directory
        self.group = group
        self.fileSystem = fileSystem
        self.settings = settings
        self.recovery = result.report
        state = result.isUsable ? .open : .readOnly
        regions = result.regions
        damages = result.report.damages
        closed = result.closed
        active = result.active
        salts = result.salts
        (nextOffset, nextIndex) = (result.nextOffset, result.nextIndex)
        clock = now
        tail = UncommittedTail(firstIndex: result.nextIndex)
        let segments =
            result.closed + [result.active.view(in: directory, on: fileSystem, isClosed: false)]
        termHistory = history
        term = settings.commitRule == .byCaller ? termHistory.lastTerm : result.term
        (syncedIndex, flushedIndex) = (result.durableIndex, result.durableIndex)
        syncedOffset = result.durableOffset
        statedDurableIndex = result.durableIndex
        let needsSync = result.needsSync(settings, vouched)
        // After a process crash, the page cache may show directory entries that the disk lacks.
        directoryIsUnsynced = needsSync && result.isDoubtful
        checkpointNameIsDoubtful = !result.report.isNew
        checkpointIsDue = needsSync
        vouchedIndex = result.vouchedIndex(needsSync)
        bytesSinceCheckpoint = result.report.scannedBytes
        checkpointSequence = result.checkpointSequence
        localStart = max(result.logStartOffset, termHistory.committedStart)
        lastCheckpoint = result.checkpoint
        hasCutSnapshot = recovery.survey.hasCutSnapshot
        hasConflictMark = recovery.survey.hasConflictMark
        highWatermark = result.durableOffset

        let staleCount = result.countBelowHoles(in: segments, logStart: localStart, settings)
        let downloaded = termHistory.downloadedStart(below: localStart, in: segments[staleCount...])
        (producers, transactions) = try ProducerRecovery(
            directory: directory, group: group, fileSystem: fileSystem,
            segments: Array(segments[staleCount...]),
            nextIndex: result.nextIndex, checkpoint: downloaded == nil ? result.checkpoint : nil,
            termHistory: termHistory,
            limits: settings.producerLimits, now: now,
            readOnlyEnd: result.isUsable ? nil : result.nextOffset,
            refusesDamage: settings.isMended && result.isUsable && result.regions.isEmpty
        ).run(settlingThrough: result.regions.isEmpty ? committedHint : .zero)
        producerTime = producers.latestUse ?? now
        if let downloaded { lowerLocalStart(to: downloaded) }
        dropBelowHoles(count: staleCount)
        try restoreHead()
        try beginCommitted(committedHint)
        settleTransactions()
        if state == .open { resumeRemoval() }
        try settle()
        spillIndex(committedBefore: nextOffset)
        checkInvariants()
    }

    /// Finishes a move of the log start offset that a crash interrupted.
    private func resumeRemoval() {
        collectRemovable()
        if !removable.isEmpty { checkpointIsDue = true }
    }

    /// Sets the high watermark over the recovered records, syncing them first where the commit rule
    /// requires it.
    private func settle() throws(LogError) {
        switch settings.commitRule {
        case .whenWritten:
            highWatermark = nextOffset
        case .whenSynced:
            if state == .open, checkpointIsDue {
                try syncNow()
            } else if state == .open, !recovery.isNew {
                // A failed append may have followed the clean stop. Until its truncation is synced,
                // a power failure could bring it back.
                try onDisk { () throws(FileError) in try active.store.sync() }
            }
            highWatermark = nextOffset
            (syncedIndex, flushedIndex) = (lastIndex, lastIndex)
            syncedOffset = nextOffset
        case .byCaller:
            if state == .open, checkpointIsDue { try syncNow() }
            (syncedIndex, flushedIndex) = (lastIndex, lastIndex)
            syncedOffset = nextOffset
            highWatermark = max(highWatermark, min(localStart, nextOffset))
        }
        localStart = min(localStart, highWatermark)
    }

    /// Sets the commit index to the highest entry that is certainly committed: deleted and cleaned
    /// entries, and the owner's hint.
    private func beginCommitted(_ hint: LogIndex) throws(LogError) {
        try loadCleaningState()
        guard settings.commitRule == .byCaller else { return }
        // The store before such a loss may be an older copy, with entries that a leader has replaced.
        let hint = damagedEntries.allSatisfy(\.termsAreKnown) ? hint : .zero
        let cleaned = closed.last(where: \.isCleaned)?.header.cleaned?.nextIndex ?? firstIndex
        let known = max(min(max(hint, cleaned.previous), lastIndex), try lastIndexBelowLogStart())
        (commitIndex, highWatermark) = try boundary(at: max(firstIndex.previous, known))
        resumeStates()
        if state == .open { resumeStarts() }
    }

    /// The entry with the last record below the log start offset, which was committed when that
    /// offset was set; with ``LogSettings/startsAtCommittedRecord``, that of the record there.
    private func lastIndexBelowLogStart() throws(LogError) -> LogIndex {
        let includesFirst = settings.startsAtCommittedRecord && localStart > .zero
        let end = localStart.rawValue + (includesFirst ? 1 : 0)
        let offset = Offset(min(end, nextOffset.rawValue) - 1)
        let snapshot = snapshot
        guard offset >= snapshot.segment(0).baseOffset else { return .zero }
        let segment = snapshot.segment(snapshot.segmentNumber(of: offset))
        let location = try onDisk { () throws(FileError) in try segment.location(of: offset) }
        var walk = EnvelopeWalk(segment, from: location.position)
        var index = LogIndex.zero
        while let frame = try walk.next(), frame.baseOffset <= offset {
            if frame.kind.isEntry { index = frame.nextIndex.previous }
        }
        return index
    }

    /// The first offset that has not been deleted.
    public var logStartOffset: Offset {
        guard let archive = readableArchive?.state else { return localStart }
        // No eviction passes the archive's end, so the entry has applied, even if the commit index is behind.
        if localStart > archive.end.offset, localStart == statedStart { return localStart }
        let start = archiveEntries.reduce(max(agreedStart, termHistory.committedStart)) {
            max($0, $1.state.start)
        }
        return start < archive.end.offset ? min(start, localStart) : localStart
    }

    /// The index of the last entry.
    public var lastIndex: LogIndex { LogIndex(nextIndex.rawValue - 1) }

    /// A view of the log for readers on any thread; cheap to create.
    public var snapshot: LogSnapshot {
        let start = logStartOffset
        return LogSnapshot(
            logStartOffset: start, localStart: localStart, archiveEntry: readableArchive,
            highWatermark: highWatermark,
            lastStableOffset: lastStableOffset,
            uncommittedEnd: highWatermark,
            // The table has forgotten the markers of evicted segments.
            markersEnd: max(transactions.markersEnd, start < localStart ? localStart : .zero),
            aborted: transactions.aborted,
            damages: damages, size: size, cleanOffset: cleaning.cleanOffset, closed: closed,
            active: active.view(in: directory, on: fileSystem, isClosed: false),
            hasUnindexedDamage: !damages.isEmpty && (regions.isEmpty || awaitsRewrite))
    }

    /// The number of segments.
    public var segmentCount: Int { closed.count + 1 }

    /// The total size of all stores in bytes.
    public var size: UInt64 {
        closedSize + active.size
    }

    /// The total size of the closed stores, cached so that ``size`` does not iterate over them.
    private var closedSize: UInt64 {
        if closedSizeCache.count != closed.count
            || closedSizeCache.first != closed.first?.baseOffset
        {
            closedSizeCache = (
                closed.count, closed.first?.baseOffset, closed.reduce(0) { $0 + $1.size }
            )
        }
        return closedSizeCache.size
    }
    private var closedSizeCache: (count: Int, first: Offset?, size: UInt64) = (0, nil, 0)

    /// Invalidates the cached size of the closed stores.
    func forgetClosedSize() { closedSizeCache = (-1, nil, 0) }

    /// Throws unless records can be appended.
    func requireWritable() throws(LogError) {
        switch state {
        case .open: break
        case .readOnly: throw .readOnly(damages)
        case .failed(let error): throw .failed(error)
        case .closed: throw .closed
        }
    }

    /// The error that stopped the log, if one did.
    public var failure: FileError? {
        if case .failed(let error) = state { error } else { nil }
    }

    /// The store of the active segment; the owner checks whether the file still exists.
    public var activeFile: any File { active.store }

    /// Stops all writes because of an error outside of the log's view, such as deleted files.
    public func fail(_ error: FileError) {
        if state == .open { state = .failed(error) }
    }

    /// Whether damage prevents appends.
    public var isReadOnly: Bool { state == .readOnly }

    /// Checks the invariants that hold between any two calls.
    public func checkInvariants() {
        precondition(localStart <= highWatermark, "log start behind the high watermark")
        precondition(logStartOffset <= localStart, "the local start lies before the log start")
        precondition(highWatermark <= nextOffset, "high watermark behind the end")
        precondition(syncedIndex < nextIndex, "synced beyond the end")
        precondition(flushedIndex <= syncedIndex, "flushed, but not durable")
        precondition(syncedOffset <= nextOffset, "synced beyond the end")
        producers.checkInvariants()
        transactions.checkInvariants(nextIndex: nextIndex)
        precondition(active.baseOffset <= nextOffset, "active segment begins behind the end")
        if case .open = state, settings.commitRule == .whenSynced {
            precondition(highWatermark <= syncedOffset, "committed before it was synced")
        }
        if settings.commitRule == .byCaller { checkReplicaInvariants() }
    }
}
