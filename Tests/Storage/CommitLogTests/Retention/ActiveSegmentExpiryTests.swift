// SPDX-License-Identifier: Apache-2.0

import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Retention of the active segment")
struct ActiveSegmentExpiryTests {
    private static let start: Int64 = 1_700_000_000_000

    private func open(retention: Int64? = 1000) throws -> Log {
        try LogHarness(disk: SimulatedFileSystem(), seed: 1, now: Self.start) {
            $0.retentionAge = retention
        }.log
    }

    private func append(dated time: Int64, to log: Log, at elapsed: Int64 = 0) throws {
        var builder = BatchBuilder()
        builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: time))
        let now = Timestamp(milliseconds: Self.start + elapsed)
        #expect(log.append([builder.finish()], now: now).failure == nil)
        try log.sync()
    }

    private func checkRetention(of log: Log, at elapsed: Int64) throws {
        try log.rollIfOld(now: Timestamp(milliseconds: Self.start + elapsed))
        log.applyRetention(now: Timestamp(milliseconds: Self.start + elapsed))
        try log.sync()
    }

    @Test("deletes an idle segment when its newest record expires, and continues its offsets")
    func idle() throws {
        let log = try open()
        try append(dated: Self.start, to: log)
        try append(dated: Self.start + 500, to: log, at: 500)
        try checkRetention(of: log, at: 1500)
        #expect(log.logStartOffset == .zero)
        #expect(log.segmentCount == 1)
        try checkRetention(of: log, at: 1501)
        #expect(log.logStartOffset == Offset(2))
        try append(dated: Self.start + 1600, to: log, at: 1600)
        try checkRetention(of: log, at: 1700)
        #expect(log.logStartOffset == Offset(2))
        #expect(log.highWatermark == Offset(3))
    }

    @Test(
        "removes a segment that the log start has passed, but not before its successor is durable")
    func startAheadOfRoll() throws {
        let log = try open()
        try append(dated: Self.start, to: log)
        try log.deleteRecords(before: Offset(1))
        let earlier = try #require(try log.beginSync())
        try log.rollIfOld(now: Timestamp(milliseconds: Self.start + 1001))
        log.endSync(earlier, earlier.run())
        #expect(log.takeRemoval() == nil)
        #expect(log.needsBackgroundSync)
        try log.sync()
        #expect(log.takeRemoval()?.segmentCount == 1)
    }

    @Test("does not roll without a retention time")
    func unlimited() throws {
        let log = try open(retention: nil)
        try append(dated: 0, to: log)
        try checkRetention(of: log, at: 60_000)
        #expect(log.segmentCount == 1)
        #expect(log.logStartOffset == .zero)
    }

    @Test(
        "keeps a record without a usable timestamp for the retention time",
        arguments: [-1, Int64.max])
    func undated(time: Int64) throws {
        let log = try open()
        try append(dated: time, to: log, at: 900)
        try checkRetention(of: log, at: 1001)
        try checkRetention(of: log, at: 1900)
        #expect(log.logStartOffset == .zero)
        try checkRetention(of: log, at: 2002)
        #expect(log.logStartOffset == Offset(1))
    }

    @Test("does not roll for old timestamps while an earlier segment is retained")
    func behindNewerRecords() throws {
        let log = try open()
        try append(dated: Self.start, to: log)
        try log.roll(now: Timestamp(milliseconds: Self.start))
        for elapsed in Int64(1)...5 {
            try append(dated: 0, to: log, at: elapsed)
            try checkRetention(of: log, at: elapsed)
        }
        #expect(log.segmentCount == 2)
    }
}
