// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Disk
internal import Sharing

/// Lets small appends to many logs share one sync: a redo log of the bytes of their stores.
///
/// ```
/// append ──▶ store, in the page cache ──────────── flush, within 20 s ──▶ disk
///    └─copy─▶ record ──▶ batch: one write and sync for all logs ──▶ acknowledged
/// ```
///
/// Appends reach the stores as ever, and readers never see this log. After a crash ``WALRecovery``
/// writes the records to their stores before any log opens. Whenever a record is not possible, the log
/// is synced by its own ``SyncTicket``, so no failure here fails a log.
///
/// Each log shard has one of these for its logs, and all share a ``WALWriter``. The shard's thread makes
/// all calls, which do no I/O, and runs the work that they return on other threads: one commit and one
/// upkeep at a time.
package final class WriteAheadLog {
    /// The records that wait for one batch.
    private struct Flight {
        var sequence: UInt64 = 0
        var parts: [(log: Log, redo: LogRedo, extent: Log.RecordedExtent)] = []
    }

    /// Whether a start will know that the manifest must exist; no batch is written before.
    package var isAnnounced = false
    /// Whether the owner is about to stop, so that all records are flushed and no more are made.
    package var isClosing = false
    /// Whether the owner has to announce the log: see ``isAnnounced``.
    package var needsAnnouncement: Bool {
        !isAnnounced && !isClosing && writer.sequencer.with { $0.files.isSound }
    }
    /// Whether to keep at most four files, since the disk is nearly full.
    package var isShortOfSpace: Bool {
        get { writer.sequencer.with { $0.files.isShortOfSpace } }
        set { writer.sequencer.with { $0.files.isShortOfSpace = newValue } }
    }
    /// Whether to create no file, since it would use up the disk's reserve.
    package var isDiskFull: Bool {
        get { writer.sequencer.with { $0.files.isDiskFull } }
        set { writer.sequencer.with { $0.files.isDiskFull = newValue } }
    }

    package let writer: WALWriter
    private let shard: Int
    private let share: WALShare
    private var pins: WALPins
    private var scanBudget: ScanBudget
    /// The last three logs that were written and their times, the latest first.
    private var (activeLogs, activeTimes): ([ObjectIdentifier], [Int64]) = ([], [])
    /// The logs that wait for a batch.
    private var queue: [Log] = []
    private var flight: Flight?
    private var isKeeping = false
    /// Whether a step for this shard's logs waits for the upkeep of another shard, which wakes nobody.
    package private(set) var awaitsUpkeep = false
    /// The writer's state at the last call of ``beginBatch(at:)``.
    private var (batchBytes, needsRelease): (UInt64, Bool) = (0, false)
    private var recordedBytes: UInt64 = 0

    /// A shard's part of a write-ahead log, with its share of the limits.
    package init(_ writer: WALWriter, shard: Int = 0) {
        self.writer = writer
        self.shard = shard
        var settings = writer.settings
        settings.copyBytesMax /= writer.shardCount
        share = WALShare(settings)
        pins = WALPins(share)
        scanBudget = ScanBudget(bytesMax: settings.scanBytesMax / UInt64(writer.shardCount))
    }

    // MARK: Logs

    /// Takes a log that was just opened, if its folder is among those served.
    package func attach(_ log: Log) {
        guard let name = name(of: log.directory) else { return }
        precondition(!pins.holds(name), "\(name) is opened before its records are parked")
        log.redo = LogRedo(folder: name, share)
        scanBudget.add(name)
        writer.sequencer.with { _ = $0.parked.remove(name) }
    }

    /// Lets go of a log; its records are flushed or parked without it.
    package func detach(_ log: Log) {
        guard let redo = log.redo.take() else { return }
        scanBudget.remove(redo.folder)
        // A later log may get the same address, and would pass for this one.
        if let index = activeLogs.firstIndex(of: ObjectIdentifier(redo)) {
            activeLogs.remove(at: index)
            activeTimes.remove(at: index)
        }
        redo.dropCopy()
        if log.failure == nil { pins.noteDeparture(of: redo) } else { pins.noteFailure(of: redo) }
    }

    /// The number of detached logs whose stores are still to be flushed.
    package var departedCount: Int { pins.departedCount }

    /// Whether the log in a directory, which was detached, must not be opened yet.
    package func holdsRecords(ofLogIn directory: String) -> Bool {
        name(of: directory).map(pins.holds) ?? false
    }

    private func name(of directory: String) -> String? {
        let parent = writer.folder.logsPath + "/"
        guard directory.hasPrefix(parent) else { return nil }
        let name = String(directory.dropFirst(parent.count))
        return WALRecord.isFolderName(name) ? name : nil
    }

    /// Takes a log with frames to sync; returns `false` if it needs a ticket.
    ///
    /// A checkpoint that is due needs a ticket too, but the frames do not wait for its many syncs.
    /// The owner offers the log again at the end of each of its records and tickets.
    package func offer(_ log: Log, at now: Int64) -> Bool {
        guard let redo = log.redo else { return false }
        let id = ObjectIdentifier(redo)
        if let index = activeLogs.firstIndex(of: id) ?? (activeLogs.count == 3 ? 2 : nil) {
            activeLogs.remove(at: index)
            activeTimes.remove(at: index)
        }
        activeLogs.insert(id, at: 0)
        activeTimes.insert(now, at: 0)
        let way = log.syncWay
        if way == .record, !redo.isQueued {
            redo.isQueued = true
            queue.append(log)
        }
        return way != .ticket && !log.checkpointIsDue
    }

    // MARK: Batches

    /// Adds the logs that wait to a batch, unless some are in flight; the owner calls this each turn.
    ///
    /// - Returns: The commit with its logs, and the logs that need a ticket after all.
    package func beginBatch(at now: Int64) -> (commit: WALCommit?, logs: [Log], refused: [Log]) {
        writer.sequencer.with { sequencer in
            sequencer.shards[shard].activity.replaceSubrange(0..., with: activeTimes)
            share.isOpen =
                isAnnounced && !isClosing && sequencer.files.hasRoom && sequencer.isWanted(at: now)
            defer {
                (batchBytes, needsRelease) = (sequencer.batchBytes, sequencer.files.needsRelease)
            }
            guard flight == nil, !queue.isEmpty else { return (nil, [], []) }
            let (flight, refused) = takeQueue(into: &sequencer, at: now)
            guard !flight.parts.isEmpty else { return (nil, [], refused) }
            self.flight = flight
            let commit = WALCommit(writer: writer, sequence: flight.sequence)
            return (commit, flight.parts.map(\.log), refused)
        }
    }

    /// Takes logs from the queue until their batch is full.
    private func takeQueue(
        into sequencer: inout WALSequencer, at now: Int64
    ) -> (Flight, refused: [Log]) {
        var (flight, refused, takenCount) = (Flight(), [Log](), 0)
        for log in queue {
            var way = log.syncWay
            if way == .record, let redo = log.redo {
                let size = WALRecord.rowSize(folder: redo.folder) + redo.copy.count
                let before = sequencer.batchBytes
                if let sequence = sequencer.reserve(size, mayOpen: flight.parts.isEmpty, at: now) {
                    redo.forgetStores(before: sequencer.files.manifest.firstSequence)
                    let (row, bytes) = record(log, redo, sequence, after: before, at: now)
                    sequencer.add(row, bytes, of: shard)
                    flight.sequence = sequence
                    flight.parts.append((log, redo, log.recordedExtent))
                } else if flight.parts.isEmpty {
                    way = .ticket
                } else {
                    break
                }
            }
            if way == .ticket { refused.append(log) }
            log.redo?.isQueued = false
            takenCount += 1
        }
        queue.removeFirst(takenCount)
        return (flight, refused)
    }

    /// Takes a log's copy for a batch, which follows batches of some bytes.
    private func record(
        _ log: Log, _ redo: LogRedo, _ sequence: UInt64, after batchBytes: UInt64, at now: Int64
    ) -> (WALRecord, [UInt8]) {
        let header = log.active.header
        let (position, bytes) = redo.beginRecord(of: header, sequence: sequence) {
            let start = FlushSchedule.Progress(time: now, batchBytes: batchBytes)
            let pin = WALPin(sequence: sequence, start: start, store: log.active.store)
            pins.add(pin, of: log)
            return pin
        }
        recordedBytes += UInt64(bytes.count)
        let record = WALRecord(
            folder: redo.folder, store: WALRecord.Store(header), position: position,
            length: bytes.count, checksum: CRC32C.checksum(bytes))
        return (record, bytes)
    }

    /// Ends the commit in flight; a failed one acknowledges nothing.
    package func endBatch(_ result: Result<Void, FileError>) {
        guard let flight = flight.take() else { preconditionFailure("no batch was begun") }
        let isDurable = (try? result.get()) != nil
        if !isDurable { share.isOpen = false }
        for part in flight.parts {
            part.redo.endRecord(isDurable: isDurable)
            if isDurable { part.log.noteDurable(part.extent) }
        }
    }

    // MARK: Flushes

    /// The time at which ``nextFlush(at:running:)`` may return a log; `nil` for none.
    package func flushTime(at now: Int64, running: Int) -> Int64? {
        pins.flushTime(at: progress(at: now), running: running, isUrgent: isClosing || needsRelease)
    }

    private func progress(at now: Int64) -> FlushSchedule.Progress {
        FlushSchedule.Progress(time: now, batchBytes: batchBytes)
    }

    /// The log whose ticket is to begin now, so that its records are released.
    ///
    /// - Parameter running: The number of such tickets that have not ended.
    package func nextFlush(at now: Int64, running: Int) -> Log? {
        guard let time = flushTime(at: now, running: running), time <= now,
            let oldest = pins.oldest(), let log = pins.takeFlush(at: progress(at: now)),
            let folder = log.redo?.folder
        else { return nil }
        let isBulk = now - oldest.start.time < share.settings.bulkFlushMilliseconds
        if scanBudget.noteFlush(of: folder, bytes: log.bytesSinceCheckpoint, isBulk: isBulk) {
            log.checkpointIsDue = true
        }
        return log
    }

    /// Notes that the ticket of such a log could not begin.
    package func postponeFlush(at now: Int64) { pins.postponeFlush(at: now) }

    /// Leaves the disk to producers until a time; urgent and overdue flushes do not wait.
    package func pauseFlushes(until time: Int64) { pins.pauseFlushes(until: time) }

    // MARK: Upkeep

    /// Begins the next step of upkeep, if one is due and none runs; the owner calls this each turn.
    package func beginUpkeep(at now: Int64) -> WALUpkeep? {
        let needed = min(pins.oldest()?.sequence ?? .max, flight?.sequence ?? .max)
        let step = writer.sequencer.with { sequencer in
            sequencer.shards[shard].needed = needed == .max ? nil : needed
            return sequencer.beginUpkeep(at: now, isClosing: isClosing) { manifest, end in
                pins.nextStep(at: now, manifest, end: end)
            }
        }
        awaitsUpkeep = step == nil && !isKeeping && pins.hasStep(at: now)
        guard let step else { return nil }
        isKeeping = true
        return WALUpkeep(step: step, folder: writer.folder)
    }

    /// Takes the outcome of an upkeep, and returns its failure for the owner to report.
    package func endUpkeep(_ outcome: WALUpkeep.Outcome, at now: Int64) -> WALError? {
        isKeeping = false
        writer.sequencer.with { $0.endUpkeep(outcome, at: now) }
        pins.end(outcome, at: now)
        return outcome.failure
    }

    // MARK: State

    /// Whether no batch or upkeep is in flight or waiting.
    package var isIdle: Bool { flight == nil && queue.isEmpty && !isKeeping && !awaitsUpkeep }

    /// Whether records of this shard are neither flushed nor parked.
    package var hasRecords: Bool { share.pinCount > 0 }

    /// The figures of all shards, each as of its last call.
    package func stats(at now: Int64) -> WALStats {
        var stats = WALStats()
        stats.recordedBytes = recordedBytes
        stats.directBytes = share.writtenBytes - recordedBytes - UInt64(share.copiedBytes)
        if let oldest = pins.oldest() {
            stats.usedBytes = batchBytes - oldest.start.batchBytes
            stats.oldestMilliseconds = now - oldest.start.time
        }
        return writer.sequencer.with { sequencer in
            sequencer.shards[shard].stats = stats
            return sequencer.stats
        }
    }
}
