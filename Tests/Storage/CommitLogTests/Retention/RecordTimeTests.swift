// SPDX-License-Identifier: Apache-2.0

import Records
import SimulatedDisk
import Testing

@testable import CommitLog

/// Records without a usable timestamp, and segments created while the clock was wrong.
@Suite("What retention makes of times that cannot be")
struct RecordTimeTests {
    private static let minute: Int64 = 60_000
    private static let start: Int64 = 1_700_000_000_000
    private static let future: Int64 = 1_700_000_000_000_000

    /// A log that closes segments after one minute and keeps records for ten.
    private func open(_ disk: SimulatedFileSystem, at now: Int64) throws -> Log {
        try LogHarness(disk: disk, seed: UInt64(now), now: now) {
            $0.segmentAgeMax = Self.minute
            $0.retentionAge = 10 * Self.minute
        }.log
    }

    private func append(_ time: Int64, to log: Log, at now: Int64) throws {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: time))
        let result = log.append([builder.finish()], now: Timestamp(milliseconds: now))
        #expect(result.failure == nil)
        try log.sync()
    }

    /// Runs the periodic tasks of a server.
    private func keepHouse(_ log: Log, at now: Int64) throws {
        try log.rollIfOld(now: Timestamp(milliseconds: now))
        log.applyRetention(now: Timestamp(milliseconds: now))
        try log.sync()
    }

    @Test(
        "a record from the future, or without a time, is kept for as long as it is there",
        arguments: [future, .max, -1], [false, true])
    func countsFromAppend(time: Int64, restarts: Bool) throws {
        let disk = SimulatedFileSystem()
        var log = try open(disk, at: Self.start)
        try append(time, to: log, at: Self.start)
        let found = try log.snapshot.firstRecord(
            atOrAfter: Timestamp(milliseconds: time), inflatedSizeMax: 1)
        #expect(found?.timestamp.rawValue == time, "the record keeps what its producer gave")
        try keepHouse(log, at: Self.start + Self.minute)
        #expect(log.segmentCount == 2)
        if restarts {
            try log.close()
            log = try open(disk, at: Self.start + 2 * Self.minute)
        }
        try keepHouse(log, at: Self.start + 11 * Self.minute)
        #expect(log.logStartOffset == .zero)
        try keepHouse(log, at: Self.start + 11 * Self.minute + 1)
        #expect(log.logStartOffset == Offset(1))
    }

    @Test(
        "a record from before 1970 is as old as it says", arguments: [Int64.min, -2, -86_400_000])
    func beforeTheEpoch(time: Int64) throws {
        let log = try open(SimulatedFileSystem(), at: Self.start)
        try append(time, to: log, at: Self.start)
        try keepHouse(log, at: Self.start + Self.minute)
        #expect(log.logStartOffset == Offset(1))
    }

    @Test("what was written while the clock was ahead is closed, and goes in its time")
    func clockWasAhead() throws {
        let disk = SimulatedFileSystem()
        var log = try open(disk, at: Self.future)
        for minute in 0..<3 {
            let now = Self.future + Int64(minute) * Self.minute
            try append(now, to: log, at: now)
        }
        #expect(log.segmentCount == 3)
        try log.close()
        log = try open(disk, at: Self.start)
        try keepHouse(log, at: Self.start)
        #expect(log.segmentCount == 4)
        try log.close()
        log = try open(disk, at: Self.start + 9 * Self.minute)
        try keepHouse(log, at: Self.start + 10 * Self.minute)
        #expect(log.logStartOffset == .zero)
        try keepHouse(log, at: Self.start + 10 * Self.minute + 1)
        #expect(log.logStartOffset == Offset(3))
    }

    @Test("the same holds of a log that gets nothing more once the clock is right")
    func idleSinceClockWasAhead() throws {
        let disk = SimulatedFileSystem()
        var log = try open(disk, at: Self.future)
        try append(Self.future, to: log, at: Self.future)
        try keepHouse(log, at: Self.future + Self.minute)
        #expect(log.segmentCount == 2)
        try log.close()
        log = try open(disk, at: Self.start)
        for minute in Int64(0)...10 { try keepHouse(log, at: Self.start + minute * Self.minute) }
        #expect(log.logStartOffset == .zero)
        try keepHouse(log, at: Self.start + 10 * Self.minute + 1)
        #expect(log.logStartOffset == Offset(1))
    }

    @Test("a clock that was behind for a while takes nothing that is young")
    func clockWasBehind() throws {
        let disk = SimulatedFileSystem()
        let log = try open(disk, at: Self.start)
        try append(Self.start, to: log, at: Self.start)
        try append(Self.future, to: log, at: 1000)
        try append(Self.start, to: log, at: Self.start + Self.minute)
        try keepHouse(log, at: Self.start + 2 * Self.minute)
        #expect(log.segmentCount == 4)
        #expect(log.logStartOffset == .zero)
        try keepHouse(log, at: Self.start + 13 * Self.minute)
        #expect(log.logStartOffset == Offset(3))
    }

    @Test("idempotent producers of a time ahead are forgotten as others are")
    func producers() {
        var table = ProducerTable()
        for (id, now) in [(Int64(1), Self.future), (2, Self.start)] {
            var batch = BatchHeader(reading: LogHarness.batch(0).bytes)
            batch.producerID = id
            batch.producerEpoch = 0
            batch.baseSequence = 0
            table.note(batch, at: Offset(id), now: Timestamp(milliseconds: now))
            table.commit()
        }
        table.expire(now: Timestamp(milliseconds: Self.start))
        #expect(table.count == 2)
        table.expire(now: Timestamp(milliseconds: Self.start + table.limits.expiry))
        #expect(table.count == 2)
        table.expire(now: Timestamp(milliseconds: Self.start + table.limits.expiry + 1))
        #expect(table.isEmpty)
    }
}
