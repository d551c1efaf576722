// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Records
import SimulatedDisk
import Testing

@Suite("Spare room")
struct SpareRoomTests {
    private let now = Timestamp(milliseconds: 1_000_000)
    private let path = LogHarness.store(0)

    private func makeHarness() throws -> LogHarness {
        try LogHarness { $0.segmentSizeMax = 1 << 20 }
    }

    private func fileSize(_ harness: LogHarness) throws -> Int {
        try #require(harness.disk.contents(path)).count
    }

    @Test("keeps the length of the file while small batches are synced one by one")
    func keepsLength() throws {
        let harness = try makeHarness()
        var sizes: Set<Int> = []
        for number in 0..<1000 {
            try harness.append(number..<(number + 1))
            sizes.insert(try fileSize(harness))
        }
        // It doubles until the spare room has its full size.
        #expect(sizes.count < 12)
        #expect(try fileSize(harness) <= 2 * Int(harness.log.size))
    }

    @Test("is not written behind much that waits for a sync")
    func bulk() throws {
        let harness = try makeHarness()
        let result = harness.log.append([LogHarness.batch(0, size: 100_000)], now: now)
        #expect(result.failure == nil)
        #expect(try fileSize(harness) == Int(harness.log.size))
    }

    @Test("is removed when the log is closed, and when the next segment begins")
    func removed() throws {
        let harness = try LogHarness { $0.segmentSizeMax = 100_000 }
        try harness.append(0..<100)
        let size = Int(harness.log.size)
        #expect(try fileSize(harness) > size)
        _ = harness.log.append([LogHarness.batch(100, size: 99_000)], now: now)
        #expect(harness.log.segmentCount == 2)
        #expect(try fileSize(harness) == size)
        try harness.append(101..<200)
        try harness.log.close()
        let sizes = try harness.files(".store").map { harness.disk.contents($0)?.count ?? 0 }
        #expect(sizes.reduce(0, +) == Int(harness.log.size))
    }

    @Test("that a power failure brings back is no part of a segment below the log start")
    func belowStart() throws {
        let harness = try LogHarness { $0.segmentSizeMax = 2000 }
        try harness.append(0..<40)
        harness.log.moveLogStart(to: 39)
        try harness.log.close()
        let size = try LogHarness(disk: harness.disk.copy(seed: 1), seed: 2).log.size
        try #require(harness.disk.contents(path) != nil)
        harness.disk.mutate(path) { $0 += [UInt8](repeating: 0, count: 659) }
        #expect(try LogHarness(disk: harness.disk, seed: 2).log.size == size)
    }

    @Test("is no torn tail after a crash")
    func afterCrash() throws {
        let harness = try makeHarness()
        try harness.append(0..<100)
        harness.disk.crashKeepingCache()
        let report = try LogVerifier.verify(directory: LogHarness.directory, on: harness.disk)
        #expect(report.tornBytes == 0)
        #expect(report.byteCount == harness.log.size)
        let again = try LogHarness(disk: harness.disk, seed: 2)
        #expect(again.log.recovery.cutBytes == 0)
        #expect(try fileSize(again) == Int(again.log.size))
        #expect(try again.numbers() == Array(0..<100))
    }

    @Test("is cut with the part of a frame that reached the disk in it")
    func tornFrame() throws {
        let harness = try makeHarness()
        try harness.append(0..<10)
        let size = Int(harness.log.size)
        harness.disk.crashKeepingCache()
        harness.disk.mutate(path) { $0[size + 200] = 1 }
        let again = try LogHarness(disk: harness.disk, seed: 2)
        #expect(again.log.recovery.cutBytes > 0)
        try again.append(10..<20)
        #expect(try again.numbers() == Array(0..<20))
    }

    @Test("is given up before a full disk refuses a batch")
    func fullDisk() throws {
        let harness = try makeHarness()
        // The next batch begins behind the spare room.
        _ = harness.log.append([LogHarness.batch(0, size: 10_000)], now: now)
        try harness.log.sync()
        harness.disk.faults.capacity = harness.disk.usedSpace + 5_000
        let result = harness.log.append([LogHarness.batch(1, size: 12_000)], now: now)
        #expect(result.failure == nil)
        #expect(try fileSize(harness) == Int(harness.log.size))
        try harness.log.sync()
        harness.disk.faults.capacity = 1 << 40
        harness.disk.crash()
        #expect(try LogHarness(disk: harness.disk, seed: 2).numbers() == [0, 1])
    }
}
