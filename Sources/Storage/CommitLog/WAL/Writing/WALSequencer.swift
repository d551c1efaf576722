// SPDX-License-Identifier: Apache-2.0

internal import Disk

/// Puts the records of all shards into one sequence of batches, and decides on the upkeep of the files.
///
/// ```
/// durable ◀── being written ◀── full ◀── open: takes the records of any shard
/// ```
///
/// Invariants: batches are written in order, one at a time. None is written after a failed one, until
/// all records are released and the files are made anew.
struct WALSequencer {
    /// The state that a shard has told at its latest turn.
    struct Shard {
        /// Its first batch that is not released.
        var needed: UInt64?
        /// The times at which its last three logs were written.
        var activity: [Int64] = []
        var stats = WALStats()
    }

    /// A batch that nobody writes yet.
    private struct Unwritten {
        var batch: WALBatch
        /// The size without padding.
        var size: Int
        let time: Int64
    }

    /// Milliseconds in which more than two logs must be written; fewer sync as fast on their own.
    private static let activityTime: Int64 = 1000
    /// Milliseconds between two looks for parked records of deleted logs.
    private static let sweepPause: Int64 = 10_000

    var files: WALFiles
    var shards: [Shard]
    /// The folders of the parked logs.
    var parked: Set<String>
    /// The size of all batches so far.
    private(set) var batchBytes: UInt64 = 0

    private let settings: WALSettings
    /// The sequence numbers of the next new batch, and after the last durable one.
    private var (nextSequence, durableEnd): (UInt64, UInt64) = (0, 0)
    private var unwritten: [Unwritten] = []
    /// The table of the last batch that was taken to be written.
    private var writtenTable: [UInt8] = []
    /// The error of the batches from ``durableEnd`` on.
    private var failure: FileError?
    private var isKeeping = false
    private var nextSweep = Int64.min

    init(_ settings: WALSettings, shardCount: Int, parked: [String], seed: UInt64) {
        self.settings = settings
        self.parked = Set(parked)
        files = WALFiles(settings, seed: seed)
        shards = Array(repeating: Shard(), count: shardCount)
    }

    /// Whether enough logs are being written.
    func isWanted(at now: Int64) -> Bool {
        shards.reduce(0) { $0 + $1.activity.count { now - $0 < Self.activityTime } } >= 3
    }

    var hasRecords: Bool { shards.contains { $0.needed != nil } }

    // MARK: Batches

    /// Makes room for a record and its row in the open batch; returns its sequence number.
    ///
    /// - Parameter mayOpen: Whether to open another batch if this one lacks room.
    mutating func reserve(_ size: Int, mayOpen: Bool, at now: Int64) -> UInt64? {
        if !extendOpenBatch(by: size) {
            guard mayOpen, openBatch(for: size, at: now) else { return nil }
        }
        return nextSequence - 1
    }

    private mutating func extendOpenBatch(by size: Int) -> Bool {
        guard let last = unwritten.indices.last else { return false }
        let (old, new) = (unwritten[last].size, unwritten[last].size + size)
        let growth = WALBatch.padded(new) - WALBatch.padded(old)
        // The next batch repeats the table.
        guard new <= settings.batchSizeMax,
            unwritten[last].batch.table.count < settings.batchSizeMax / 4,
            files.extend(by: growth, inFileWith: unwritten[last].batch.nonce)
        else { return false }
        unwritten[last].size = new
        batchBytes += UInt64(growth)
        return true
    }

    private mutating func openBatch(for size: Int, at now: Int64) -> Bool {
        let previous = unwritten.last?.batch.table ?? writtenTable
        let size = WALBatch.fixedSize + previous.count + size
        guard let room = files.room(atLeast: size, nextSequence: nextSequence), size <= room else {
            return false
        }
        let location = files.take(WALBatch.padded(size), at: now)
        var batch = WALBatch(
            file: location.file, position: location.position, nonce: location.nonce,
            sequence: nextSequence,
            table: [], previousTable: previous, contents: [])
        // It is likely to have as many records as the one before.
        batch.table.reserveCapacity(previous.count)
        unwritten.append(Unwritten(batch: batch, size: size, time: now))
        nextSequence += 1
        batchBytes += UInt64(WALBatch.padded(size))
        return true
    }

    /// Adds the record for which room was just reserved.
    mutating func add(_ record: WALRecord, _ bytes: [UInt8], of shard: Int) {
        let last = unwritten.count - 1
        record.append(to: &unwritten[last].batch.table)
        unwritten[last].batch.contents.append(bytes)
        if shards[shard].needed == nil { shards[shard].needed = nextSequence - 1 }
    }

    /// The result of a batch; `nil` until it is written.
    func result(of sequence: UInt64) -> Result<Void, FileError>? {
        sequence < durableEnd ? .success(()) : failure.map { .failure($0) }
    }

    /// Removes the next batch, which takes no more records.
    mutating func beginWrite() -> (batch: WALBatch, time: Int64) {
        let first = unwritten.removeFirst()
        writtenTable = first.batch.table
        return (first.batch, first.time)
    }

    mutating func endWrite(_ result: Result<Void, FileError>, at now: Int64) {
        guard case .failure(let error) = result else {
            durableEnd += 1
            return
        }
        (failure, unwritten) = (error, [])
        files.fail(at: now, nextSequence: nextSequence)
    }

    // MARK: Upkeep

    /// Begins the next step of upkeep, if one is due and none runs.
    ///
    /// - Parameter own: Returns a step for the asking shard's logs.
    mutating func beginUpkeep(
        at now: Int64, isClosing: Bool, own: (WALManifest, _ end: UInt64) -> WALUpkeep.Step?
    ) -> WALUpkeep.Step? {
        guard !isKeeping else { return nil }
        let needed = shards.reduce(nextSequence) { min($0, $1.needed ?? .max) }
        var step =
            isClosing
            ? nil
            : files.nextStep(
                at: now, isWanted: isWanted(at: now), needed: needed, nextSequence: nextSequence)
        step = step ?? own(files.manifest, durableEnd)
        if step == nil, !parked.isEmpty, !isClosing, now >= nextSweep {
            (step, nextSweep) = (.sweep, now + Self.sweepPause)
        }
        isKeeping = step != nil
        return step
    }

    mutating func endUpkeep(_ outcome: WALUpkeep.Outcome, at now: Int64) {
        isKeeping = false
        files.end(outcome, at: now, nextSequence: nextSequence)
        guard outcome.failure == nil else { return }
        switch outcome.step {
        case .reset: (writtenTable, durableEnd, failure) = ([], nextSequence, nil)
        case .park, .sweep: parked = Set(outcome.parked)
        default: break
        }
    }

    /// The figures of all shards together.
    var stats: WALStats {
        var sum = WALStats()
        for part in shards.map(\.stats) {
            sum.recordedBytes += part.recordedBytes
            sum.directBytes += part.directBytes
            sum.usedBytes = max(sum.usedBytes, part.usedBytes)
            sum.oldestMilliseconds = max(sum.oldestMilliseconds, part.oldestMilliseconds)
        }
        (sum.fileBytes, sum.parkedCount) = (UInt64(files.byteCount), parked.count)
        return sum
    }
}
