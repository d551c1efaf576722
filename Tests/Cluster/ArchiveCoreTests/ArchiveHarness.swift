// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import ClusterCore
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// A replica's log on an in-memory disk, whose archive is in an in-memory bucket.
final class ArchiveHarness {
    static let id = LogID(topic: TopicID(high: 1, low: 2), partition: 3)
    static let cluster = StoreID(rawValue: 7)
    static let now = Timestamp(milliseconds: 1_000_000)

    let bucket: SimulatedBucket
    let log: Log
    var rowsPerPage = 3
    /// The records that were appended, ascending.
    private(set) var history: [(record: Record, term: Term)] = []

    init(
        _ bucket: SimulatedBucket = SimulatedBucket(), segmentSize: Int = 1024,
        _ change: (inout LogSettings) -> Void = { _ in }
    ) throws {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try disk.createDirectory("/log")
        var settings = LogSettings()
        settings.commitRule = .byCaller
        settings.segmentSizeMax = segmentSize
        settings.archive.mode = .uploading
        settings.archive.localSize = 0
        change(&settings)
        self.bucket = bucket
        log = try Log(
            directory: "/log", group: 9, on: disk, settings: settings, now: Self.now,
            seed: UInt64(segmentSize))
    }

    /// A leader with 60 records, most of which are only in the bucket.
    static func evicted() throws -> ArchiveHarness {
        let harness = try ArchiveHarness()
        try harness.lead()
        try harness.fill(60)
        try harness.tier()
        try #require(harness.log.localStart > Offset(50))
        return harness
    }

    // MARK: Writing

    /// Begins the next term.
    func lead() throws {
        log.beginTerm(Term(log.term.rawValue + 1))
        _ = try log.appendControl(.noOp, payload: [], now: Self.now)
        try settle()
    }

    /// Appends a batch with a record for each timestamp.
    func append(times: [Int64], key: UInt8? = nil, size: Int = 20) throws {
        var builder = BatchBuilder()
        for (number, time) in times.enumerated() {
            let offset = log.nextOffset.advanced(by: number)
            let record = Record(
                key: key.map { [$0] },
                value: Array(repeating: UInt8(truncatingIfNeeded: offset.rawValue), count: size),
                timestamp: Timestamp(milliseconds: time), offset: offset)
            builder.append(record)
            history.append((record, log.term))
        }
        if let failure = log.append([builder.finish()], now: Self.now).failure { throw failure }
    }

    /// Commits `count` batches with one record each; a record's timestamp equals its offset.
    func fill(_ count: Int) throws {
        for _ in 0..<count { try append(times: [log.nextOffset.rawValue]) }
        try settle()
    }

    /// Closes the active segment after some offsets whose records compaction has removed.
    func endSegment(skipping count: Int) throws {
        let skip = LogEntry(
            term: log.term, kind: .skip, baseOffset: log.nextOffset, recordCount: count,
            maxTimestamp: Timestamp(rawValue: Int64(count)), payloadChecksum: 0,
            payload: EntryBytes(copying: []))
        try log.append(replicated: [skip], now: Self.now)
        try log.roll(now: Self.now)
        try settle()
    }

    /// Appends a record to the harness's single transaction, without adding the record to
    /// `history`.
    func appendInTransaction(sequence: Int32) throws {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [0xab], timestamp: Self.now)
        let batch = builder.finish()
        BatchHeader.number(batch.mutableBytes, producerID: 5, epoch: 0, baseSequence: sequence)
        BatchHeader.seal(
            batch.mutableBytes,
            attributes: BatchAttributes(codec: .none).with(isTransactional: true),
            maxTimestamp: Self.now)
        let id = try #require(TransactionalID("t"))
        try append(batch, as: .member(id, grant: TransactionGrant(ticket: TransactionTicket(1))))
    }

    func abortTransaction() throws {
        let marker = TransactionOutcome.abort.marker(
            of: ProducerIdentity(id: 5, epoch: 0), at: Self.now)
        try append(marker, as: .end(TransactionTicket(1)))
    }

    private func append(_ batch: BatchBuffer, as role: TransactionRole) throws {
        let end = log.nextOffset
        _ = log.append([batch], as: [role], now: Self.now)
        try #require(log.nextOffset > end)
        try settle()
    }

    func delete(before offset: Offset) throws {
        _ = try log.appendStart(offset, now: Self.now)
        try settle()
    }

    /// Appends the entries that another replica has and this log lacks.
    func follow(_ leader: ArchiveHarness) throws {
        let reader = leader.log.entryReader()
        while log.lastIndex < reader.lastIndex {
            let next = log.lastIndex.next
            let entries = try reader.read(from: next, through: next, bytesMax: 1)
            try log.append(replicated: entries[...], now: Self.now)
        }
        history = leader.history
        try settle()
    }

    /// Commits and syncs all entries, and deletes the files that the log no longer needs.
    func settle() throws {
        log.commit(upTo: log.lastIndex)
        try log.sync()
        try log.takeRemoval()?.run().get()
        log.checkInvariants()
    }

    // MARK: Archiving

    /// Writes the objects of an upload, and returns the new archive state without committing it.
    func put(withTail: Bool = false, seed: UInt64? = nil) throws -> ArchiveState {
        let plan = try #require(log.planUpload(withTail: withTail, now: Self.now))
        return try #require(try run(plan, for: .newEntries, seed: seed))
    }

    /// Runs an upload to its end; `nil` if it wrote no manifest.
    func run(_ plan: UploadPlan, for purpose: Upload.Purpose, seed: UInt64? = nil) throws
        -> ArchiveState?
    {
        var upload = Upload(
            plan, for: purpose, of: Self.id, in: Self.cluster, term: log.term.rawValue,
            seed: seed ?? log.lastIndex.rawValue, rowsPerPage: rowsPerPage)
        while upload.progress == .running {
            try upload.step(bucket)
            upload.checkInvariants()
        }
        guard case .done(let state) = upload.progress else { return nil }
        return state
    }

    func inspection() throws -> ArchiveInspection {
        ArchiveInspection(
            of: Self.id, try #require(log.retainedArchive), in: [Self.cluster], now: Self.now)
    }

    func commit(_ state: ArchiveState) throws {
        _ = try log.append(state, now: Self.now)
        try settle()
    }

    func evict() throws {
        while let end = log.expiredLocalEnd(.init(firstNeeded: nil, retryTime: 0), now: Self.now) {
            log.evict(before: end)
        }
        try settle()
    }

    /// Runs all uploads that are due, and evicts their segments.
    func tier(evicts: Bool = true) throws {
        for _ in 0..<100 where log.uploadNeed != nil { try commit(put()) }
        try #require(log.uploadNeed == nil, "the uploads do not end")
        if evicts { try evict() }
    }

    // MARK: Reading

    var whole: UnifiedLog { UnifiedLog(log.snapshot, of: Self.id, from: UncachedSource(bucket)) }

    func archive() throws -> LogArchive {
        LogArchive(of: Self.id, try #require(log.archive), from: UncachedSource(bucket))
    }

    /// The rows of all segment objects.
    func segments() throws -> [Manifest.Row] {
        try archive().manifest().rows.flatMap(archive().rows)
    }

    /// The appended records that are not deleted.
    var retained: [Record] { history.map(\.record).filter { $0.offset >= log.logStartOffset } }

    /// Reads the records from `start` to the high watermark, as a consumer would.
    func records(
        from start: Offset? = nil, bytesMax: Int = 500, _ isolation: Isolation = .uncommitted
    ) throws -> [Record] {
        let whole = whole.limited(to: isolation)
        let start = start ?? log.logStartOffset
        var records = [Record]()
        var next = start
        while next < whole.highWatermark {
            let batches = try whole.read(from: next, bytesMax: bytesMax)
            try #require(batches.nextOffset > next)
            try batches.filtered(for: isolation).forEachBatch {
                records += try RecordBatch.decode($0).filter { $0.offset >= start }
            }
            next = batches.nextOffset
        }
        return records
    }
}
