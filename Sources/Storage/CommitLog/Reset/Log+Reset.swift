// SPDX-License-Identifier: Apache-2.0

internal import Disk
public import Records

extension Log {
    /// Replaces all entries with an empty log that begins after a snapshot; durable when this
    /// returns.
    ///
    /// A crash in between leaves the old log or the new one. Existing snapshots stay readable.
    ///
    /// - Parameters:
    ///   - index: The last entry that the snapshot covers; not below the commit index.
    ///   - term: The term of that entry.
    ///   - offset: The offset of the next record; not below the high watermark.
    ///   - configuration: The members as of the snapshot, encoded by the caller.
    /// - Throws: ``LogError/diskFull(_:)`` if nothing was changed, ``LogError/failed(_:)``
    ///   otherwise.
    public func reset(
        after index: LogIndex, term: Term, offset: Offset, configuration: [UInt8], now: Timestamp
    ) throws(LogError) {
        try reset(
            after: index, term: term, offset: offset, configuration: configuration, states: [],
            now: now)
    }

    /// Resets the log, with the ``snapshotStates`` of the leader's.
    package func reset(
        after index: LogIndex, term: Term, offset: Offset, configuration: [UInt8],
        states: [[UInt8]], now: Timestamp
    ) throws(LogError) {
        requireCaller()
        // A log that is read-only because of damage can be reset too.
        if state != .readOnly { try requireWritable() }
        precondition(index >= commitIndex, "entries up to \(commitIndex) are committed")
        precondition(offset >= highWatermark, "records up to \(highWatermark) are committed")
        let content = LogReset.Content(
            header: StoreHeader(
                group: group, salt: salts.next(), baseOffset: offset, baseIndex: index.next,
                previous: nil, created: now),
            termHistory: TermHistory(
                after: index, term: term, offset: offset, configuration: configuration,
                states: states),
            checkpointSequence: checkpointSequence + 1)
        do throws(FileError) {
            try LogReset.stage(content, in: directory, on: fileSystem)
        } catch {
            try undoStage(error)
        }
        do throws(FileError) {
            try LogReset.finish(in: directory, on: fileSystem)
            try begin(content, now: now)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        checkInvariants()
    }

    /// Removes the staged files to free their disk space for a later attempt.
    private func undoStage(_ error: FileError) throws(LogError) -> Never {
        guard error.reason == .noSpace else {
            state = .failed(error)
            throw .failed(error)
        }
        do throws(FileError) {
            try LogReset.clear(directory + "/" + LogReset.unfinishedName, on: fileSystem)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        throw .diskFull(error)
    }

    /// Loads the new files and resets the state.
    private func begin(_ content: LogReset.Content, now: Timestamp) throws(FileError) {
        let header = content.header
        let store = try fileSystem.open(
            directory + "/" + SegmentName.store(header.baseOffset), .readWrite)
        active = ActiveSegment(
            store: store, header: header, size: try store.size(),
            builder: IndexBuilder(baseOffset: header.baseOffset, baseIndex: header.baseIndex))
        closed = []
        removable = []
        regions = []
        damages = []
        state = .open
        forgetClosedSize()
        termHistory = content.termHistory
        resumeStates()
        termHistoryFile = nil
        let checksum = termHistoryChecksum()
        termHistoryFile?.isWritten = true
        checkpointFile = nil
        checkpointNameIsDoubtful = false
        checkpointSequence = content.checkpointSequence
        checkpointIsDue = false
        bytesSinceCheckpoint = 0
        lastCheckpoint = LogReset.checkpoint(of: content, checksum ?? 0, position: active.size)
        vouchedIndex = header.baseIndex
        nextIndex = header.baseIndex
        nextOffset = header.baseOffset
        commitIndex = lastIndex
        highWatermark = header.baseOffset
        localStart = header.baseOffset
        durableLogStart = header.baseOffset
        tail = UncommittedTail(firstIndex: nextIndex)
        pendingStarts = []
        cleaning = CleaningState()
        producers = ProducerTable(limits: settings.producerLimits)
        transactions = TransactionTable()
        term = termHistory.lastTerm
        clock = now
        noteTruncation()
        resetAt = truncationCount
    }
}
