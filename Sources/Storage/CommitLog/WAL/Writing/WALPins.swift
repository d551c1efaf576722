// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// Decides when the records of a write-ahead log are flushed to their stores, or parked.
///
/// Flushes go oldest record first, by the ``FlushSchedule``. One runs at a time, or four if they are
/// urgent.
struct WALPins {
    private struct Entry {
        let pin: WALPin
        /// Weak, so that the files of a log that has left are closed.
        weak var log: Log?
    }

    private static let urgentFlushesMax = 4
    /// Milliseconds before another attempt to flush, or to park.
    private static let (flushPause, parkPause): (Int64, Int64) = (50, 1000)

    private let share: WALShare
    /// In the order of their batches; released ones are dropped as they are passed.
    private var entries: ArraySlice<Entry> = []
    private var schedule: FlushSchedule
    private var (nextSearch, nextParking) = (Int64.min, Int64.min)
    /// Sound logs that have left with records.
    private var departed: [LogRedo] = []
    /// Logs that have failed with records in live files.
    private var failed: [LogRedo] = []
    /// The number of the first failed logs that are being parked.
    private var parkingCount = 0

    init(_ share: WALShare) {
        self.share = share
        schedule = FlushSchedule(share.settings)
    }

    mutating func add(_ pin: WALPin, of log: Log) { entries.append(Entry(pin: pin, log: log)) }

    /// The pin of the oldest record that is not released.
    mutating func oldest() -> WALPin? {
        while entries.first?.pin.isReleased == true { entries.removeFirst() }
        // The slice keeps the dropped entries alive.
        if entries.startIndex > entries.count { entries = Array(entries)[...] }
        return entries.first?.pin
    }

    // MARK: Flushing

    /// The time of the next flush; `nil` if none is needed, or enough are running.
    mutating func flushTime(at now: FlushSchedule.Progress, running: Int, isUrgent: Bool) -> Int64?
    {
        guard let oldest = oldest() else { return nil }
        let need = schedule.need(at: now, oldest: oldest.start, pinCount: share.pinCount)
        guard !isUrgent, case .at(let time) = need else {
            return running < Self.urgentFlushesMax ? max(now.time, nextSearch) : nil
        }
        return running == 0 ? max(time, nextSearch) : nil
    }

    /// The log to flush now: that with the oldest record, of those that can begin a ticket.
    mutating func takeFlush(at now: FlushSchedule.Progress) -> Log? {
        guard let oldest = oldest() else { return nil }
        schedule.noteFlush(at: now, oldest: oldest.start, pinCount: share.pinCount)
        for entry in entries where !entry.pin.isReleased {
            guard let log = entry.log, let redo = log.redo, !log.ticketIsOut else { continue }
            if log.needsFlush { return log }
            if log.failure != nil { noteFailure(of: redo) }
        }
        postponeFlush(at: now.time)
        return nil
    }

    mutating func pauseFlushes(until time: Int64) { schedule.pauseEnd = time }

    mutating func postponeFlush(at now: Int64) { nextSearch = now + Self.flushPause }

    // MARK: Logs that have left or failed

    var departedCount: Int { departed.count }

    mutating func noteDeparture(of redo: LogRedo) {
        if !redo.pins.isEmpty { departed.append(redo) }
    }

    mutating func noteFailure(of redo: LogRedo) {
        redo.dropCopy()
        guard !redo.stores.isEmpty, !failed.contains(where: { $0 === redo }) else { return }
        failed.append(redo)
    }

    /// Whether a log must not be opened again yet.
    func holds(_ folder: String) -> Bool {
        departed.contains { $0.folder == folder } || failed.contains { $0.folder == folder }
    }

    func hasStep(at now: Int64) -> Bool {
        !departed.isEmpty || !failed.isEmpty && now >= nextParking
    }

    /// The next step for such logs, if one is due.
    ///
    /// - Parameter end: The sequence number after the last durable batch.
    mutating func nextStep(at now: Int64, _ manifest: WALManifest, end: UInt64) -> WALUpkeep.Step? {
        for redo in failed { redo.forgetStores(before: manifest.firstSequence) }
        failed.removeAll { $0.stores.isEmpty }
        if !failed.isEmpty, now >= nextParking {
            parkingCount = failed.count
            return .park(failed.map { ($0.folder, $0.stores.map(\.store)) }, manifest, end: end)
        }
        return departed.first.map { .flush($0.pins.compactMap(\.store)) }
    }

    /// Takes the outcome of a step that ``nextStep(at:_:end:)`` has returned.
    mutating func end(_ outcome: WALUpkeep.Outcome, at now: Int64) {
        switch outcome.step {
        case .flush:
            let redo = departed.removeFirst()
            if outcome.failure == nil { redo.releaseAll() } else { noteFailure(of: redo) }
        case .park:
            guard outcome.failure == nil else {
                nextParking = now + Self.parkPause
                return
            }
            for redo in failed.prefix(parkingCount) {
                redo.releaseAll()
                redo.forgetStores(before: .max)
            }
            failed.removeFirst(parkingCount)
        default: break
        }
    }
}
