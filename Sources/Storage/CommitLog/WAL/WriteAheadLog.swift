// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Disk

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
/// The thread that owns the logs makes all calls, which do no I/O, and runs the work that they return on
/// other threads: one batch and one upkeep at a time.
package final class WriteAheadLog {
    /// A batch in flight.
    private struct Flight {
        let sequence: UInt64
        var parts: [(log: Log, redo: LogRedo, extent: Log.RecordedExtent)] = []
    }

    /// Milliseconds in which more than two logs must be written; fewer sync as fast on their own.
    private static let activityTime: Int64 = 1000
    /// Milliseconds between two looks for parked records of deleted logs.
    private static let sweepPause: Int64 = 10_000

    package let folder: WALFolder
    /// Whether a start will know that the manifest must exist; no batch is written before.
    package var isAnnounced = false
    /// Whether the owner is about to stop, so that all records are flushed and no more are made.
    package var isClosing = false
    /// Whether the owner has to announce the log: see ``isAnnounced``.
    package var needsAnnouncement: Bool { files.isSound && !isAnnounced && !isClosing }
    /// Whether to keep at most four files, since the disk is nearly full.
    package var isShortOfSpace: Bool {
        get { files.isShortOfSpace }
        set { files.isShortOfSpace = newValue }
    }

    private let share: WALShare
    private var files: WALFiles
    private var pins: WALPins
    private var logCount = 0
    /// The last three logs that were written, the latest first.
    private var activity: [(log: ObjectIdentifier, time: Int64)] = []
    /// The logs that wait for a batch.
    private var queue: [Log] = []
    private var flight: Flight?
    private var isKeeping = false
    private var previousTable: [UInt8] = []
    /// The sequence numbers of the next batch, and after the last durable one.
    private var (nextSequence, durableEnd): (UInt64, UInt64) = (0, 0)
    /// The size of all batches so far, and of their records.
    private var (batchBytes, recordedBytes): (UInt64, UInt64) = (0, 0)
    private var parked: Set<String>
    private var nextSweep = Int64.min

    /// A write-ahead log without files, which it makes when they are first needed.
    ///
    /// - Parameters:
    ///   - parked: The result of ``WALFolder/clear()``.
    ///   - seed: Secret, and different at each start.
    package init(in folder: WALFolder, settings: WALSettings, parked: [String], seed: UInt64) {
        self.folder = folder
        self.parked = Set(parked)
        share = WALShare(settings)
        files = WALFiles(settings, seed: seed)
        pins = WALPins(share)
    }

    // MARK: Logs

    /// Takes a log that was just opened, if its folder is among those served.
    package func attach(_ log: Log) {
        guard let name = name(of: log.directory) else { return }
        precondition(!pins.holds(name), "\(name) is opened before its records are parked")
        log.redo = LogRedo(folder: name, share)
        logCount += 1
        parked.remove(name)
    }

    /// Lets go of a log; its records are flushed or parked without it.
    package func detach(_ log: Log) {
        guard let redo = log.redo.take() else { return }
        logCount -= 1
        redo.dropCopy()
        if log.failure == nil { pins.noteDeparture(of: redo) } else { pins.noteFailure(of: redo) }
    }

    /// Whether the log in a directory, which was detached, must not be opened yet.
    package func holdsRecords(ofLogIn directory: String) -> Bool {
        name(of: directory).map(pins.holds) ?? false
    }

    private func name(of directory: String) -> String? {
        guard directory.hasPrefix(folder.logsPath + "/") else { return nil }
        let name = String(directory.dropFirst(folder.logsPath.count + 1))
        return WALRecord.isFolderName(name) ? name : nil
    }

    /// Takes a log with frames to sync; returns `false` if it needs a ticket.
    ///
    /// The owner offers it again at the end of each of its records and tickets.
    package func offer(_ log: Log, at now: Int64) -> Bool {
        guard let redo = log.redo else { return false }
        let id = ObjectIdentifier(redo)
        if let place = activity.firstIndex(where: { $0.log == id })
            ?? (activity.count == 3 ? 2 : nil)
        {
            activity.remove(at: place)
        }
        activity.insert((id, now), at: 0)
        let way = log.syncWay
        if way == .record, !redo.isQueued {
            redo.isQueued = true
            queue.append(log)
        }
        return way != .ticket
    }

    private func isWanted(at now: Int64) -> Bool {
        !isClosing && activity.count == 3 && now - activity[2].time < Self.activityTime
    }

    // MARK: Batches

    /// Begins a batch with the logs that wait, unless one is in flight; the owner calls this each turn.
    ///
    /// - Returns: The batch with its logs, and the logs that need a ticket after all.
    package func beginBatch(at now: Int64) -> (batch: WALBatch?, logs: [Log], refused: [Log]) {
        share.isOpen = isAnnounced && files.hasRoom && isWanted(at: now)
        guard flight == nil, !queue.isEmpty else { return (nil, [], []) }
        var flight = Flight(sequence: nextSequence)
        var (table, contents, refused): ([UInt8], [[UInt8]], [Log]) = ([], [], [])
        var (size, room): (Int, Int?) = (WALBatch.fixedSize + previousTable.count, nil)
        var takenCount = 0
        for log in queue {
            var way = log.syncWay
            if way == .record, let redo = log.redo {
                let needed = size + WALRecord.rowSize(folder: redo.folder) + redo.copy.count
                room = room ?? files.room(atLeast: needed, nextSequence: nextSequence)
                // The next batch repeats the table.
                let fits = needed <= room ?? 0 && table.count < share.settings.batchSizeMax / 4
                if fits {
                    size = needed
                    contents.append(record(log, redo, into: &table, at: now))
                    flight.parts.append((log, redo, log.recordedExtent))
                } else if contents.isEmpty {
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
        guard !contents.isEmpty else { return (nil, [], refused) }
        let place = files.take(WALBatch.padded(size), at: now)
        let batch = WALBatch(
            file: place.file, position: place.position, nonce: place.nonce, sequence: nextSequence,
            table: table, previousTable: previousTable, contents: contents)
        (self.flight, previousTable) = (flight, table)
        nextSequence += 1
        batchBytes += UInt64(WALBatch.padded(size))
        return (batch, flight.parts.map(\.log), refused)
    }

    /// Takes a log's copy for the next batch, and adds its row to the table.
    private func record(
        _ log: Log, _ redo: LogRedo, into table: inout [UInt8], at now: Int64
    ) -> [UInt8] {
        redo.forgetStores(before: files.manifest.firstSequence)
        let header = log.active.header
        let (position, bytes) = redo.beginRecord(of: header, sequence: nextSequence) {
            let pin = WALPin(
                sequence: nextSequence, time: now, batchBytes: batchBytes, store: log.active.store)
            pins.add(pin, of: log)
            return pin
        }
        WALRecord(
            folder: redo.folder, store: WALRecord.Store(header), position: position,
            length: bytes.count, checksum: CRC32C.checksum(bytes)
        ).append(to: &table)
        recordedBytes += UInt64(bytes.count)
        return bytes
    }

    /// Ends the batch in flight; a failed one acknowledges nothing, and no other follows it.
    package func endBatch(_ result: Result<Void, FileError>, at now: Int64) {
        guard let flight = flight.take() else { preconditionFailure("no batch was begun") }
        let isDurable = (try? result.get()) != nil
        if isDurable {
            durableEnd = flight.sequence + 1
        } else {
            files.fail(at: now, nextSequence: nextSequence)
            share.isOpen = false
        }
        for part in flight.parts {
            part.redo.endRecord(isDurable: isDurable)
            if isDurable { part.log.noteDurable(part.extent) }
        }
    }

    // MARK: Flushes

    /// The time at which ``nextFlush(at:running:)`` may return a log; `nil` for none.
    package func flushTime(at now: Int64, running: Int) -> Int64? {
        pins.flushTime(
            at: now, running: running, batchBytes: batchBytes,
            isUrgent: isClosing || files.needsRelease
        )
    }

    /// The log whose ticket is to begin now, so that its records are released.
    ///
    /// - Parameter running: The number of such tickets that have not ended.
    package func nextFlush(at now: Int64, running: Int) -> Log? {
        guard let time = flushTime(at: now, running: running), time <= now,
            let log = pins.takeFlush(at: now)
        else { return nil }
        if log.bytesSinceCheckpoint >= share.settings.scanBytesMax / UInt64(max(1, logCount)) {
            log.checkpointIsDue = true
        }
        return log
    }

    /// Notes that the ticket of such a log could not begin.
    package func postponeFlush(at now: Int64) { pins.postponeFlush(at: now) }

    // MARK: Upkeep

    /// Begins the next step of upkeep, if one is due and none runs; the owner calls this each turn.
    package func beginUpkeep(at now: Int64) -> WALUpkeep? {
        guard !isKeeping else { return nil }
        let needed = min(pins.oldest()?.sequence ?? nextSequence, flight?.sequence ?? nextSequence)
        var step =
            isClosing
            ? nil
            : files.nextStep(
                at: now, isWanted: isWanted(at: now), needed: needed, nextSequence: nextSequence)
        step = step ?? pins.nextStep(at: now, files.manifest, end: durableEnd)
        if step == nil, !parked.isEmpty, !isClosing, now >= nextSweep {
            (step, nextSweep) = (.sweep, now + Self.sweepPause)
        }
        isKeeping = step != nil
        return step.map { WALUpkeep(step: $0, folder: folder) }
    }

    /// Takes the outcome of an upkeep, and returns its failure for the owner to report.
    package func endUpkeep(_ outcome: WALUpkeep.Outcome, at now: Int64) -> WALError? {
        isKeeping = false
        files.end(outcome, at: now, nextSequence: nextSequence)
        pins.end(outcome, at: now)
        guard outcome.failure == nil else { return outcome.failure }
        switch outcome.step {
        case .reset: (previousTable, durableEnd) = ([], nextSequence)
        case .park, .sweep: parked = Set(outcome.parked)
        default: break
        }
        return nil
    }

    // MARK: State

    /// Whether no batch or upkeep is in flight or waiting.
    package var isIdle: Bool { flight == nil && queue.isEmpty && !isKeeping }

    /// Whether records are neither flushed nor parked.
    package var hasRecords: Bool { share.pinCount > 0 }

    package func figures(at now: Int64) -> WALFigures {
        var figures = WALFigures()
        figures.recordedBytes = recordedBytes
        figures.directBytes = share.writtenBytes - recordedBytes - UInt64(share.copiedBytes)
        figures.fileBytes = UInt64(files.byteCount)
        figures.parkedCount = parked.count
        guard let oldest = pins.oldest() else { return figures }
        figures.usedBytes = batchBytes - oldest.batchBytes
        figures.oldestMilliseconds = now - oldest.time
        return figures
    }
}
