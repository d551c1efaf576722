// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

/// Operations of a replica's log, whose owner decides on terms, commits and truncation.
///
/// All require ``LogSettings/CommitRule/byCaller``.
extension Log {
    /// Sets the term for new entries after this replica became leader.
    public func beginTerm(_ term: Term) {
        requireCaller()
        precondition(term >= lastTerm && term <= .max, "term \(term) behind \(lastTerm)")
        self.term = term
    }

    func requireCaller() {
        precondition(settings.commitRule == .byCaller, "a log that commits by itself")
    }

    /// Appends a control entry: a no-op, a membership change or a log start.
    ///
    /// It gets an index and no offset. Throws the errors of ``append(_:now:)``.
    public func appendControl(
        _ kind: FrameHeader.Kind, payload: [UInt8], now: Timestamp
    ) throws(LogError) -> LogIndex {
        requireCaller()
        try append(
            replicated: [LogEntry(kind, term: term, baseOffset: nextOffset, payload: payload)],
            now: now)
        return lastIndex
    }

    /// Appends entries received from the leader: all of them, or none if this throws.
    ///
    /// The caller has checked them (``LogEntry/check()``), and they follow the log's last entry.
    /// Their batches update the producer state without a check, since the leader has checked them.
    /// Throws the errors of ``append(_:now:)``.
    public func append(replicated entries: ArraySlice<LogEntry>, now: Timestamp) throws(LogError) {
        requireCaller()
        try requireWritable()
        guard let first = entries.first else { return }
        precondition(
            first.baseOffset == nextOffset, "offset \(first.baseOffset) at \(nextOffset)")
        var last = lastTerm
        for entry in entries {
            precondition(
                entry.term >= last && entry.term > .zero, "term \(entry.term) behind \(last)")
            last = entry.term
        }
        clock = now
        // All entries go to one segment, so that a single write succeeds or fails.
        let length = entries.reduce(UInt64(0)) { $0 + UInt64($1.size) }
        if shouldRoll(before: nextOffset, forSize: active.size + length, now: now) {
            try roll(now: now)
        }
        expireProducers()
        var run = FrameBatch(log: self)
        run.add(entries)
        // A failed write reverts the batches, but not a mark that forgets the producers.
        let before = entries.contains(where: \.isMirrorMark) ? producers : nil
        var index = nextIndex
        for entry in entries {
            noteProducer(of: entry, at: index)
            index = index.advanced(by: entry.span)
        }
        index = nextIndex
        do throws(LogError) {
            try write(run)
        } catch {
            if let before { producers = before }
            throw error
        }
        evictProducers()
        for entry in entries {
            switch entry.kind {
            case .configuration: termHistory.noteConfiguration(entry.payload.array, at: index)
            case .start: noteStart(entry, at: index)
            case .state: noteState(entry.payload.array, at: index)
            default: break
            }
            index = index.advanced(by: entry.span)
        }
        term = max(term, lastTerm)
    }

    /// Commits all entries up to an index, which makes their records visible.
    ///
    /// Does nothing if they are committed already or the log has failed. A skip is committed whole
    /// or not at all.
    public func commit(upTo index: LogIndex) {
        requireCaller()
        precondition(index <= lastIndex, "entry \(index) is not in the log")
        guard index > commitIndex, state == .open else { return }
        var index = index
        let end: Offset
        if let known = tail.endOffset(at: index) {
            end = known
        } else {
            do throws(LogError) {
                (index, end) = try boundary(at: index)
            } catch {
                // Without the end offset the high watermark cannot move; the next commit tries
                // again.
                return
            }
        }
        commitIndex = max(commitIndex, index)
        tail.removeThrough(index)
        highWatermark = max(highWatermark, end)
        settleTransactions()
        if let start = pendingStarts.first, start.index <= index { applyStarts() }
        // Segments are removed only after their last entry is committed.
        if let first = closed.first, first.baseOffset < localStart { collectRemovable() }
    }

    /// The extent that is committed and durable on this disk: it is never truncated.
    public var durable: DurableExtent {
        commitIndex <= syncedIndex
            ? DurableExtent(start: durableLogStart, index: commitIndex, end: highWatermark)
            : DurableExtent(start: durableLogStart, index: syncedIndex, end: syncedOffset)
    }

    /// The last entry up to an index that ends a frame, and the offset after it; reads the disk.
    func boundary(at index: LogIndex) throws(LogError) -> (index: LogIndex, end: Offset) {
        try entryReader().boundary(at: index, nextOffset: nextOffset)
    }

    /// A reader of the entries that the log has at this moment.
    public func entryReader() -> EntryReader { EntryReader(log: self) }

    /// Checks the invariants of a replica's log.
    func checkReplicaInvariants() {
        termHistory.checkInvariants(nextIndex: nextIndex, nextOffset: nextOffset)
        precondition(commitIndex <= lastIndex, "committed beyond the end")
        precondition(commitIndex >= firstIndex.previous, "the log begins behind what is committed")
        precondition(lastTerm <= term, "term \(lastTerm) of the last entry above \(term)")
        precondition(tail.nextIndex == nextIndex, "the tail ends at \(tail.nextIndex)")
        precondition(
            tail.count == 0 || tail.endOffset(at: lastIndex) == nextOffset,
            "the tail ends at another offset than the log")
        precondition(vouchedIndex <= nextIndex, "a checkpoint vouches for what is not there")
        for number in closed.indices {
            precondition(closed[number].header.baseIndex < nextBaseIndex(number), "segments ascend")
        }
        precondition(active.header.baseIndex <= nextIndex, "the active segment begins behind")
    }
}
