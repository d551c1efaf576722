// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// Reconstructs the state of the idempotent producers and their transactions when a log is opened.
///
/// ```
/// valid snapshot, not ahead of the log      ──▶ the frames after it
/// a checkpoint of a log without producers   ──▶ the frames after it
/// neither                                   ──▶ all frames; for producers, those that are not expired
/// ```
///
/// Reads only frame headers, batch headers, `begin` entries and markers. A batch header has no checksum of
/// its own, so the whole batch is verified unless the header continues the state.
struct ProducerRecovery {
    let directory: String
    let group: UInt64
    let fileSystem: any FileSystem
    let segments: [Segment]
    let nextIndex: LogIndex
    let checkpoint: Checkpoint?
    let termHistory: TermHistory
    let limits: ProducerTable.Limits
    /// The last use of all producers in frames, unless there is a snapshot: then its latest one.
    let now: Timestamp
    /// The end of a log whose files stay as they are: a damaged one, or one that is about to be truncated.
    var readOnlyEnd: Offset?
    /// Whether unknown damage that may change the state is an error, so that the log is copied from another replica.
    var refusesDamage = false
    /// The longest time, in milliseconds, that may pass between two segments.
    ///
    /// A clock that jumps ahead begins a new segment, whose frames may be as young as those before.
    private static let pauseMax: Int64 = 86_400_000

    typealias Tables = (producers: ProducerTable, transactions: TransactionTable)

    /// The producers and the transactions as of the last frame.
    ///
    /// - Parameter committed: An entry that is known to be committed.
    func run(settlingThrough committed: LogIndex) throws(LogError) -> Tables {
        let snapshot = try checkSnapshots()
        var tables = (producers: ProducerTable(limits: limits), transactions: TransactionTable())
        var start = Start(segment: .zero, position: 0, index: .zero)
        var recent = Offset.zero
        if let checkpoint, !checkpoint.hasProducers,
            snapshot.map({ $0.nextIndex < checkpoint.nextIndex }) ?? true
        {
            start = Start(segment: checkpoint.segment, position: checkpoint.position, index: .zero)
        } else if let snapshot {
            tables = (snapshot.table, snapshot.transactions)
            start = Start(
                segment: snapshot.segment, position: snapshot.position, index: snapshot.nextIndex,
                offset: snapshot.nextOffset)
        } else {
            recent = firstRecentSegment
        }
        try replay(onto: &tables, from: start, producersFrom: recent, committed: committed)
        return tables
    }

    /// The transactions by the frames alone, and those without an outcome, by first offset.
    func replayTransactions(
        settlingThrough committed: LogIndex
    ) throws(LogError) -> (table: TransactionTable, hidden: [HiddenTransaction]) {
        var tables = (producers: ProducerTable(limits: limits), transactions: TransactionTable())
        let start = Start(segment: .zero, position: 0, index: .zero)
        let hidden = try replay(
            onto: &tables, from: start, producersFrom: Offset(Int64.max), committed: committed)
        return (
            tables.transactions, hidden.sorted { $0.offsets.lowerBound < $1.offsets.lowerBound }
        )
    }

    /// The first frame to replay.
    private struct Start {
        var segment: Offset
        var position: UInt64
        var index: LogIndex
        var offset = Offset.zero
    }

    /// The first segment with frames that are not expired.
    private var firstRecentSegment: Offset {
        guard var first = segments.indices.last else { return .zero }
        // The time from the end of the segment before `first` to the beginning of the last one.
        var age: Int64 = 0
        while first > 0, age <= limits.expiry {
            first -= 1
            let pause = segments[first + 1].header.created
                .milliseconds(since: segments[first].header.created)
            age += min(max(pause, 0), Self.pauseMax)
        }
        return segments[first].baseOffset
    }

    /// Removes the snapshots that do not fit the log, and returns the latest one that does.
    @discardableResult
    func checkSnapshots() throws(LogError) -> ProducerSnapshot? {
        let found = try onDisk { () throws(FileError) in
            try ProducerSnapshot.names.map(readSnapshot)
        }
        return found.compactMap { $0 }.max { $0.nextIndex < $1.nextIndex }
    }

    private func readSnapshot(_ name: String) throws(FileError) -> ProducerSnapshot? {
        let found = try ProducerSnapshot.read(
            name, in: directory, on: fileSystem, group: group, limits: limits)
        guard let snapshot = found else { return nil }
        guard snapshot.fits(segments, before: nextIndex, termHistory) else {
            guard readOnlyEnd == nil else { return nil }
            // Remove a snapshot that is ahead of the log, since it would look valid once the log
            // has grown.
            try fileSystem.remove(directory + "/" + name)
            try fileSystem.syncDirectory(directory)
            return nil
        }
        return snapshot
    }

    @discardableResult
    private func replay(
        onto tables: inout Tables, from start: Start, producersFrom recent: Offset,
        committed: LogIndex
    ) throws(LogError) -> [HiddenTransaction] {
        let now = tables.producers.latestUse ?? now
        var (index, offset) = (start.index, max(start.offset, tables.transactions.aborted.end))
        var (lost, gapsEnd) = (LostMarkers(), Offset.zero)
        func noteLoss(before next: LogIndex, _ nextOffset: Offset, _ tables: inout Tables) {
            guard next > index else { return }
            lost.noteLoss(
                entryCount: next.distance(from: index),
                offsetCount: nextOffset.distance(from: offset), in: tables.transactions)
            noteLostMarks(in: index..<next, before: nextOffset, &tables)
        }
        for segment in segments where segment.baseOffset >= start.segment {
            let from = segment.baseOffset == start.segment ? start.position : 0
            var walk = EnvelopeWalk(segment, from: max(from, UInt64(StoreHeader.size)))
            while let frame = try walk.next() {
                if walk.hasSkipped {
                    try noteDamage(in: segment, at: walk.position, tables.transactions)
                }
                // Leave out the stale bytes that a damaged log may have.
                guard frame.kind.isEntry, frame.index >= index, frame.index < nextIndex,
                    frame.baseOffset >= offset
                else { continue }
                guard frame.kind != .gap else {
                    gapsEnd = frame.endOffset
                    continue
                }
                noteLoss(before: frame.index, frame.baseOffset, &tables)
                (index, offset) = (frame.nextIndex, frame.endOffset)
                if frame.kind == .state { try note(state: frame, of: walk, in: &tables) }
                let isRecent = segment.baseOffset >= recent
                var header = frame.kind == .batch ? try walk.batchHeader(of: frame) : nil
                if header?.continues(tables, in: frame, checksSequence: isRecent) == false,
                    try walk.payload(of: frame) == nil
                {
                    try refuseDamage(of: "a batch header", in: segment, at: walk.position)
                    header = nil
                }
                if try !Self.note(frame, header, of: walk, in: &tables.transactions, &lost) {
                    try noteDamage(in: segment, at: walk.position, tables.transactions)
                    lost.noteLoss(
                        entryCount: 1, offsetCount: frame.recordCount, in: tables.transactions)
                }
                tables.transactions.settle(through: committed)
                guard let header, header.isOfProducer, isRecent else { continue }
                tables.producers.note(header, at: frame.baseOffset, now: now)
                tables.producers.commit()
                tables.producers.evict { [open = tables.transactions] in
                    open.openEntry(of: $0) != nil
                }
            }
            if walk.hasSkipped {
                try noteDamage(in: segment, at: walk.position, tables.transactions)
            }
        }
        noteLoss(before: nextIndex, max(offset, gapsEnd, readOnlyEnd ?? .zero), &tables)
        lost.finish(at: nextIndex.previous, offset, in: &tables.transactions)
        tables.transactions.settle(through: committed)
        return lost.hidden
    }

    private func noteDamage(in segment: Segment, at position: UInt64, _ table: TransactionTable)
        throws(LogError)
    {
        guard table.openCount > 0 else { return }
        try refuseDamage(of: "a transaction marker", in: segment, at: position)
    }

    private func refuseDamage(of part: String, in segment: Segment, at position: UInt64)
        throws(LogError)
    {
        guard refusesDamage else { return }
        throw .damaged(
            Damage(
                offsets: 0..<0, path: segment.store.path, position: position,
                reason: "\(part) may be damaged"))
    }

    /// Forgets the producers of a mirror's source, if the state says so.
    private func note(
        state frame: FrameHeader, of walk: EnvelopeWalk, in tables: inout Tables
    ) throws(LogError) {
        guard let payload = try walk.payload(of: frame) else {
            let indexes = frame.index..<frame.nextIndex
            return noteLostMarks(in: indexes, before: frame.baseOffset, &tables)
        }
        Self.note(StateEntry(index: frame.index, payload: payload), frame.baseOffset, in: &tables)
    }

    /// Takes the marks among unreadable entries from the term history, which always has a mirror's seal.
    private func noteLostMarks(
        in indexes: Range<LogIndex>, before offset: Offset, _ tables: inout Tables
    ) {
        for state in termHistory.states where indexes.contains(state.index) && state.isInPlace {
            Self.note(state, offset, in: &tables)
        }
    }

    private static func note(_ state: StateEntry, _ offset: Offset, in tables: inout Tables) {
        guard MirrorMark(payload: state.payload)?.forgetsProducers == true else { return }
        tables.producers = ProducerTable(limits: tables.producers.limits)
        tables.transactions.abortAll(at: state.index, offset)
    }

    /// Notes an entry's part in a transaction; returns `false` for a damaged `begin` entry or marker.
    ///
    /// - Parameter header: `nil` for a batch that is known to be damaged.
    private static func note(
        _ frame: FrameHeader, _ header: BatchHeader?, of walk: EnvelopeWalk,
        in table: inout TransactionTable, _ lost: inout LostMarkers
    ) throws(LogError) -> Bool {
        if frame.kind == .begin {
            guard let payload = try walk.payload(of: frame) else { return false }
            guard let transaction = TransactionIdentity(payload: payload) else { return true }
            lost.note(frame, of: transaction.producer.id, isMarker: false, in: &table)
            table.begin(transaction, at: frame.index, frame.baseOffset)
            return true
        }
        let mayBeMarker =
            frame.kind == .batch && frame.payloadLength == LostMarkers.markerSize
            && table.openCount > 0
        guard let header else { return !mayBeMarker }
        let isMarker = header.attributes.isTransactional && header.attributes.isControl
        // The header is not verified, so a damaged marker may look like any batch of its size.
        if isMarker || mayBeMarker {
            guard let payload = try walk.payload(of: frame) else { return false }
            if isMarker {
                lost.note(frame, of: header.producerID, isMarker: true, in: &table)
                unsafe payload.withUnsafeBytes {
                    unsafe table.note(batch: $0, at: frame.index, frame.baseOffset)
                }
                return true
            }
        }
        guard header.attributes.isTransactional else { return true }
        lost.note(frame, of: header.producerID, isMarker: false, in: &table)
        table.note(header.producer, at: frame.index, frame.baseOffset)
        return true
    }
}

extension ProducerSnapshot {
    /// Whether a log contains all entries that the snapshot covers, and all batches after them.
    func fits(_ segments: [Segment], before end: LogIndex, _ termHistory: TermHistory) -> Bool {
        guard nextIndex <= end else { return false }
        // Entries with the same index and term are identical (Raft section 5.3). Otherwise the
        // snapshot covers entries that were truncated.
        if let lastTerm, lastTerm > .zero, lastTerm != termHistory.term(at: nextIndex.previous) {
            return false
        }
        guard let first = segments.first(where: { $0.baseOffset >= segment }) else { return false }
        // If retention removed the segment, the snapshot has to cover all records in it: an outdated
        // sequence number would have the producer's next batch refused.
        return first.baseOffset == segment
            ? position <= first.size && !first.isCleaned
            : first.header.baseIndex >= nextIndex && first.baseOffset == nextOffset
    }

    /// Reads the snapshot of a log; `nil` if it is missing or damaged.
    static func read(
        _ name: String = name, in directory: String, on fileSystem: any FileSystem, group: UInt64,
        limits: ProducerTable.Limits
    ) throws(FileError) -> ProducerSnapshot? {
        let path = directory + "/" + name
        guard let status = try fileSystem.status(of: path), status.kind == .file,
            status.size <= UInt64(sizeMax)
        else { return nil }
        let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: Int(status.size))
        return ProducerSnapshot(bytes, group: group, limits: limits)
    }
}

extension BatchHeader {
    /// Whether the batch has a producer id with valid numbers.
    var isOfProducer: Bool {
        producerID >= 0 && producerEpoch >= 0 && baseSequence >= 0 && lastOffsetDelta >= 0
    }

    /// Whether the batch has no producer, or is the next one of its producer and its open transaction.
    fileprivate func continues(
        _ tables: ProducerRecovery.Tables, in frame: FrameHeader, checksSequence: Bool
    ) -> Bool {
        let open = tables.transactions.openEntry(of: producerID)?.transaction.producer
        // A marker is verified when its outcome is read.
        guard !attributes.isControl else { return attributes.isTransactional && !isOfProducer }
        guard open == (attributes.isTransactional ? producer : nil) else { return false }
        guard checksSequence, producerID != -1 else { return true }
        guard isOfProducer, Int(lastOffsetDelta) + 1 == frame.recordCount,
            let window = tables.producers.window(of: producerID), window.epoch == producerEpoch,
            case .new = window.judge(self)
        else { return false }
        return true
    }

    /// The sequence number of the last record, which compaction may have removed; wraps around.
    var lastSequence: Int32 {
        precondition(baseSequence >= 0 && lastOffsetDelta >= 0, "a batch that was not checked")
        return (baseSequence &+ lastOffsetDelta) & .max
    }
}
