// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Disk
internal import Records

/// One sync of a log up to a fixed point; any thread may run it while appends continue.
///
/// Syncs the stores first, then the directory with their names, then writes the checkpoint if one
/// is due. So a checkpoint only covers data that is on the disk.
public struct SyncTicket: Sendable {
    let stores: [any File]
    let directory: String?
    let fileSystem: any FileSystem
    let checkpoint: Checkpoint?
    let checkpointFile: (any File)?
    /// The producer snapshot for the checkpoint; written before it.
    let producers: ProducerSnapshot?
    let home: String
    let index: LogIndex
    let offset: Offset
    let closedStoreCount: Int
    /// The log's ``Log/truncationCount`` when the sync began.
    public let truncationCount: UInt64
    /// The term history for the checkpoint, if the file has different content; written before it.
    let termHistory: [UInt8]?

    /// The number of files to sync.
    public var fileCount: Int { stores.count }

    /// Syncs the files; blocks on the disk.
    public func run() -> Result<Void, FileError> {
        do throws(FileError) {
            for store in stores { try store.sync() }
            if let directory { try fileSystem.syncDirectory(directory) }
            if let producers { try Log.write(producers, in: home, on: fileSystem) }
            if let termHistory { try Log.write(termHistory, termHistoryIn: home, on: fileSystem) }
            if let checkpoint, let checkpointFile {
                try Log.write(checkpoint, to: checkpointFile)
            }
            return .success(())
        } catch {
            return .failure(error)
        }
    }
}

extension Log {
    /// Whether the log has data, names or a checkpoint to sync.
    public var needsSync: Bool {
        state == .open
            && (syncedIndex < lastIndex || !unsyncedStores.isEmpty || directoryIsUnsynced
                || checkpointIsDue)
    }

    /// Whether closed segments need a sync, or enough was written for a checkpoint.
    public var needsBackgroundSync: Bool {
        state == .open
            && (!unsyncedStores.isEmpty || checkpointIsDue
                || bytesSinceCheckpoint >= max(settings.checkpointInterval, 1 << 20) * 2)
    }

    /// Begins a sync of everything written so far; `nil` if all is durable or a sync is running.
    ///
    /// The caller runs the ticket on any thread, and passes it to ``endSync(_:_:)``.
    public func beginSync() throws(LogError) -> SyncTicket? {
        guard needsSync || needsFlush, !ticketIsOut else { return nil }
        // Write the term first: its checkpoint would otherwise replace the newer one of this sync.
        if settings.commitRule == .whenWritten, !termIsDurable { try makeTermDurable() }
        var checkpoint: Checkpoint?
        // Only a checkpoint proves that the last segment exists: without one, recovery could not
        // tell a lost store from one that was never created.
        let isNew =
            !active.isEmpty && lastCheckpoint?.segment != active.baseOffset && !awaitsRewrite
        if checkpointIsDue || isNew || bytesSinceCheckpoint >= settings.checkpointInterval {
            // Leave the sync of the name to the ticket: this thread also serves other logs.
            if exchange(&checkpointNameIsDoubtful, with: false) { directoryIsUnsynced = true }
            checkpoint = try prepareCheckpoint(isClean: false)
        }
        ticketIsOut = true
        redo?.beginTicket(upTo: active.size)
        let ticket = SyncTicket(
            stores: unsyncedStores + [active.store],
            directory: directoryIsUnsynced ? directory : nil, fileSystem: fileSystem,
            checkpoint: checkpoint, checkpointFile: checkpointFile,
            producers: awaitsRewrite ? nil : checkpoint.flatMap(producerSnapshot),
            home: directory, index: lastIndex,
            offset: nextOffset, closedStoreCount: unsyncedStores.count,
            truncationCount: truncationCount,
            termHistory: awaitsRewrite ? nil : checkpoint.flatMap { termHistoryToWrite(for: $0) })
        directoryIsUnsynced = false
        markIsUnsynced = false
        unsyncedBytes = 0
        return ticket
    }

    /// Applies the result of a sync: commits what it covered, or marks the log as failed.
    public func endSync(_ ticket: SyncTicket, _ result: Result<Void, FileError>) {
        precondition(ticketIsOut, "no sync was begun")
        ticketIsOut = false
        // A log that failed or was closed during the sync commits nothing more.
        guard state == .open else { return }
        switch result {
        case .failure(let error):
            // Ignore errors of syncs that began before a reset: the reset removed their files.
            if ticket.truncationCount >= resetAt { state = .failed(error) }
        case .success:
            guard ticket.truncationCount == truncationCount else {
                // The truncation has already synced the entries it kept.
                if ticket.checkpoint != nil { checkpointIsDue = true }
                return
            }
            precondition(ticket.index >= flushedIndex, "a sync that went backwards")
            flushedIndex = ticket.index
            noteSynced(upTo: ticket.index, ticket.offset)
            redo?.endTicket(coveringAll: flushedIndex == lastIndex ? active.size : nil)
            unsyncedStores.removeFirst(ticket.closedStoreCount)
            if let checkpoint = ticket.checkpoint {
                termIsDurable = true
                lastCheckpoint = checkpoint
                if checkpoint.sequence == checkpointSequence {
                    durableLogStart = max(durableLogStart, checkpoint.logStartOffset)
                } else {
                    // `makeTermDurable` wrote a newer checkpoint meanwhile, and that one covers
                    // less.
                    checkpointIsDue = true
                }
                if hasCutSnapshot { removeCutSnapshot(after: ticket) }
            }
        }
    }

    /// Notes durable entries; a ticket and a record may end in either order.
    func noteSynced(upTo index: LogIndex, _ offset: Offset) {
        (syncedIndex, syncedOffset) = (max(syncedIndex, index), max(syncedOffset, offset))
        if settings.commitRule == .whenSynced { highWatermark = max(highWatermark, offset) }
    }

    /// Syncs everything written so far, on the calling thread.
    public func sync() throws(LogError) {
        try requireWritable()
        try syncNow()
    }

    func syncNow() throws(LogError) {
        guard let ticket = try beginSync() else { return }
        endSync(ticket, ticket.run())
        if case .failed(let error) = state { throw .failed(error) }
    }

    /// The maximum number of bytes to leave for the next start to scan instead of writing a
    /// checkpoint.
    private static let scanMax: UInt64 = 256 << 10

    /// Syncs everything, marks the log as cleanly closed and ends all writes.
    ///
    /// Existing snapshots stay readable.
    ///
    /// - Parameter vouched: The extent that the owner has recorded as durable elsewhere. If it
    ///   covers the whole log and little was written since the last checkpoint, no checkpoint is
    ///   written.
    public func close(vouched: DurableExtent = .none) throws(LogError) {
        guard state == .open else {
            state = .closed
            return
        }
        precondition(!ticketIsOut, "closed during a sync")
        do throws(FileError) {
            try active.removeSpareRoom()
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        try sync()
        if vouched.index == lastIndex, vouched.start == localStart,
            bytesSinceCheckpoint <= Self.scanMax
        {
            state = .closed
            return
        }
        try syncMark()
        let checkpoint = try prepareCheckpoint(isClean: true)
        state = .closed
        guard let checkpointFile else { return }
        try onDisk { () throws(FileError) in
            if !awaitsRewrite, let producers = producerSnapshot(for: checkpoint) {
                try Self.write(producers, in: directory, on: fileSystem)
            }
            if !awaitsRewrite, let termHistory = termHistoryToWrite(for: checkpoint) {
                try Self.write(termHistory, termHistoryIn: directory, on: fileSystem)
            }
            try Self.write(checkpoint, to: checkpointFile)
        }
    }

    /// Syncs a mark after the last synced frame, so that the checkpoint can cover it.
    private func syncMark() throws(LogError) {
        guard markIsUnsynced else { return }
        do throws(FileError) {
            try active.store.sync()
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        markIsUnsynced = false
    }

    /// Makes the current term durable before readers can see its frames.
    ///
    /// The checkpoint repeats the durable extent of the last one, since nothing was synced since.
    /// It goes to the slot that a running sync does not write.
    func makeTermDurable() throws(LogError) {
        let file = try openCheckpointFile()
        checkpointSequence += 1
        var checkpoint =
            lastCheckpoint
            ?? Checkpoint(
                sequence: 0, group: group, isClean: false, term: term, logStartOffset: .zero,
                segment: .zero, position: UInt64(StoreHeader.size), nextIndex: LogIndex(1),
                nextOffset: .zero, maxTimestamp: .none)
        checkpoint.sequence = checkpointSequence
        checkpoint.isClean = false
        checkpoint.term = term
        checkpoint.logStartOffset = max(durableLogStart, checkpoint.logStartOffset)
        do throws(FileError) {
            try Self.write(checkpoint, to: file)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        termIsDurable = true
    }

    static func write(_ checkpoint: Checkpoint, to file: any File) throws(FileError) {
        try file.write(checkpoint.encoded, at: Checkpoint.slotPosition(checkpoint.sequence))
        try file.sync()
    }

    private var roomForCheckpoints: Int {
        settings.commitRule == .byCaller ? Checkpoint.fileSize : Checkpoint.shortFileSize
    }

    /// Opens the checkpoint file, and makes its name durable.
    ///
    /// The file has space for all slots, so that a full disk cannot block them.
    func openCheckpointFile() throws(LogError) -> any File {
        if let checkpointFile { return checkpointFile }
        let path = directory + "/" + SegmentName.checkpoint
        do throws(FileError) {
            switch try fileSystem.status(of: path)?.size {
            case nil: try replaceCheckpointFile(path, slots: [])
            case let size? where size < UInt64(roomForCheckpoints): try extendCheckpointFile(path)
            case .some: if checkpointNameIsDoubtful { try fileSystem.syncDirectory(directory) }
            }
            checkpointNameIsDoubtful = false
            let file = try fileSystem.open(path, .readWrite)
            checkpointFile = file
            return file
        } catch {
            if error.reason == .noSpace { throw .diskFull(error) }
            state = .failed(error)
            throw .failed(error)
        }
    }

    /// Writes a checkpoint file under another name, and renames it once it is synced.
    ///
    /// If the first sync of a file fails, later syncs may never write its pages to the disk. Such a
    /// file must not get the name, since a start writes to the file that it finds.
    private func replaceCheckpointFile(_ path: String, slots: [UInt8]) throws(FileError) {
        let newPath = directory + "/" + SegmentName.newCheckpoint
        if try fileSystem.status(of: newPath) != nil { try fileSystem.remove(newPath) }
        let file = try fileSystem.open(newPath, .create)
        do throws(FileError) {
            try file.write(slots + repeatElement(0, count: roomForCheckpoints - slots.count), at: 0)
            try file.sync()
        } catch {
            // Free the disk space; after other errors, the next start removes the file.
            if error.reason == .noSpace { try fileSystem.remove(newPath) }
            throw error
        }
        try fileSystem.rename(newPath, to: path)
        try fileSystem.syncDirectory(directory)
    }

    /// Adds the slots that the checkpoint file lacks.
    private func extendCheckpointFile(_ path: String) throws(FileError) {
        let old = try fileSystem.open(path, .readWrite)
        let slots = try old.bytes(at: 0, count: roomForCheckpoints)
        do throws(FileError) {
            try replaceCheckpointFile(path, slots: slots)
        } catch  where error.reason == .noSpace {
            // The old file's last block has room even on a full disk.
            let room = [UInt8](repeating: 0, count: roomForCheckpoints - slots.count)
            try old.write(room, at: UInt64(slots.count))
            try old.sync()
            try fileSystem.syncDirectory(directory)
        }
    }

    /// Creates a checkpoint of the whole log; the caller syncs the data before writing it.
    private func prepareCheckpoint(isClean: Bool) throws(LogError) -> Checkpoint {
        _ = try openCheckpointFile()
        do throws(FileError) {
            try active.builder.save(in: directory, of: active.header.salt, on: fileSystem)
        } catch  where error.reason == .noSpace {
            // The index is optional; a later save writes the missing entries.
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        checkpointSequence += 1
        checkpointIsDue = false
        bytesSinceCheckpoint = 0
        guard !awaitsRewrite else { return heldCheckpoint() }
        vouchedIndex = max(vouchedIndex, nextIndex)
        return Checkpoint(
            sequence: checkpointSequence, group: group, isClean: isClean,
            hasProducers: hasProducers, termHistoryChecksum: termHistoryChecksum(),
            term: term,
            logStartOffset: localStart, segment: active.baseOffset, position: active.size,
            nextIndex: nextIndex, nextOffset: nextOffset,
            maxTimestamp: active.builder.maxTimestampOrNone)
    }
}
