// SPDX-License-Identifier: Apache-2.0

import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// A compacted log of a single replica, and all records that were ever appended to it.
final class CompactionHarness {
    let disk: SimulatedFileSystem
    private(set) var log: Log
    var settings = LogSettings()
    var limits = CleaningLimits()
    var now = Timestamp(milliseconds: 1_000_000)
    private(set) var history: [Record] = []
    private var seed: UInt64 = 0

    init(seed: UInt64 = 1, _ change: (inout LogSettings) -> Void = { _ in }) throws {
        disk = SimulatedFileSystem(seed: seed)
        try disk.createDirectory(LogHarness.directory)
        try disk.syncDirectory("/")
        settings.commitRule = .byCaller
        settings.segmentSizeMax = 1024
        settings.indexInterval = 256
        settings.compaction = CompactionSettings()
        settings.compaction?.dirtyRatioMin = 0
        change(&settings)
        limits.stepSize = 400
        log = try Log(
            directory: LogHarness.directory, group: LogHarness.group, on: disk, settings: settings,
            now: now, seed: 1)
        log.beginTerm(Term(1))
    }

    /// Opens the log again; like the only voter of a group, it commits all that it has.
    func reopen(commits: Bool = true, vouched: DurableExtent = .none) throws {
        seed += 1
        log = try Log(
            directory: LogHarness.directory, group: LogHarness.group, on: disk, settings: settings,
            now: now, seed: seed << 32, vouched: vouched)
        if commits { log.commit(upTo: log.lastIndex) }
        history.removeAll { $0.offset >= log.nextOffset }
    }

    /// Appends and commits a batch of records like `key=value`; `key=` is a tombstone, `=value` has no key.
    @discardableResult
    func append(
        _ records: [String], codec: CompressionCodec? = nil,
        producer: (id: Int64, sequence: Int32)? = nil,
        commits: Bool = true
    ) throws -> Log.AppendOutcome {
        var builder = BatchBuilder()
        var appended: [Record] = []
        for text in records {
            let parts = text.split(separator: "=", omittingEmptySubsequences: false)
                .map { $0.isEmpty ? nil : Array($0.utf8) }
            let offset = log.nextOffset.advanced(by: appended.count)
            appended.append(
                Record(
                    key: parts[0], value: parts[1],
                    headers: [.init("n", [UInt8(text.count % 200)])],
                    timestamp: Timestamp(milliseconds: now.rawValue + offset.rawValue),
                    offset: offset))
            builder.append(appended[appended.count - 1])
        }
        let batch = try BatchContent.accept(builder.finish(), sizeMax: 1 << 20, packedBy: codec)
        if let producer {
            BatchHeader.number(
                batch.mutableBytes, producerID: producer.id, epoch: 0,
                baseSequence: producer.sequence)
        }
        let outcome = try #require(log.append([batch], now: now).outcomes.first)
        if case .appended = outcome { history += appended }
        if commits { log.commit(upTo: log.lastIndex) }
        return outcome
    }

    /// Appends batches of three records that overwrite seven keys.
    func fill(_ count: Int, codec: CompressionCodec? = nil) throws {
        for _ in 0..<count {
            let first = history.count
            try append((first..<(first + 3)).map { "k\($0 * 5 % 7)=v\($0)" }, codec: codec)
        }
    }

    /// Closes the active segment, and lets a checkpoint follow.
    func seal() throws {
        if log.nextOffset > log.active.baseOffset { try log.roll(now: now) }
        try log.prepareCleaning(now: now)
        try log.sync()
    }

    func begin() -> CleaningPass? {
        seed += 1
        return log.beginCleaning(now: now, limits: limits, seed: seed)
    }

    /// Runs steps until the pass has a result other than these.
    @discardableResult
    func run(
        _ pass: CleaningPass, passingSwaps: Bool = true
    ) throws -> Log.CleaningProgress {
        while true {
            try pass.step()
            let progress = try log.advance(pass)
            log.checkInvariants()
            if case .swapped = progress, passingSwaps { continue }
            if progress != .continuing { return progress }
        }
    }

    /// Runs all passes that are due; returns their number.
    @discardableResult
    func clean() throws -> Int {
        try seal()
        var count = 0
        while let pass = begin() {
            try #require(try run(pass) == .finished)
            count += 1
        }
        return count
    }

    /// Lets the tombstones below the clean offset reach their retention.
    func expireTombstones() {
        log.noteCleaning(horizon: log.cleanOffset, highest: log.cleanOffset)
        log.ageHorizons(at: 0)
        log.ageHorizons(at: settings.compaction?.tombstoneRetention ?? 0)
    }

    /// The batches that a consumer gets, each checked like `debug verify` does.
    static func batches(
        of snapshot: LogSnapshot, from start: Offset? = nil
    ) throws -> [(header: BatchHeader, records: [Record])] {
        var batches: [(header: BatchHeader, records: [Record])] = []
        var offset = start ?? snapshot.logStartOffset
        while offset < snapshot.highWatermark {
            let read = try snapshot.read(from: offset, bytesMax: 700, verifying: true).batches
            try #require(!read.isEmpty, "a consumer at \(offset) does not reach the end")
            try read.forEachBatch { bytes in
                let header = BatchHeader(reading: bytes)
                let records = try BatchContent.withRecords(
                    RecordBatch.records(of: bytes), of: header, sizeMax: 1 << 20
                ) { section throws(BatchError) in
                    try RecordBatch.checkRecords(section, of: header)
                    return try RecordBatch.decode(section, of: header)
                }
                batches.append((header, records))
            }
            offset = read.nextOffset
        }
        return batches
    }

    func records() throws -> [Record] { try Self.batches(of: log.snapshot).flatMap(\.records) }

    /// The records that no later one supersedes.
    var latest: [Record] {
        history.filter { record in
            record.key == nil || history.last { $0.key == record.key } == record
        }
    }

    /// Checks that the log has only records of the history, in order, and all that are current.
    func expectCorrect(_ comment: Comment? = nil) throws {
        let found = try records()
        #expect(log.recovery.damages.isEmpty, comment)
        #expect(found == history.filter(found.contains), comment)
        #expect(latest.allSatisfy(found.contains), comment)
    }

    func stores() throws -> [String] {
        try disk.list(LogHarness.directory).filter { $0.hasSuffix(".store") }
            .map { LogHarness.directory + "/" + $0 }
    }
}
