// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import CommitLog

@Suite("The schedule of flushes")
struct FlushScheduleTests {
    private static let settings = WALSettings(size: 256 << 20)

    /// A thousand logs, each of which gets a record as soon as it is flushed.
    private struct Load {
        var now = FlushSchedule.Progress(time: 0, batchBytes: 0)
        var flushCount = 0
        var unflushedMax: UInt64 = 0
        var ageMax: Int64 = 0
        private var schedule = FlushSchedule(settings)
        private var pins = Array(
            repeating: FlushSchedule.Progress(time: 0, batchBytes: 0), count: 1000)

        /// Writes a batch in each millisecond, or under bulk load a large one in every fifth.
        mutating func run(seconds: Int, mebibytesPerSecond rate: Int) {
            let pause = rate < 100 ? 1 : 5
            for _ in 0..<(seconds * 1000) {
                now.time += 1
                if Int(now.time) % pause == 0 {
                    now.batchBytes += UInt64((rate << 20) * pause / 1000)
                }
                while isDue { flush() }
            }
        }

        private var oldest: FlushSchedule.Progress { pins[flushCount % pins.count] }

        private var isDue: Bool {
            switch schedule.need(at: now, oldest: oldest, pinCount: pins.count) {
            case .urgent: true
            case .at(let time): time <= now.time
            }
        }

        private mutating func flush() {
            unflushedMax = max(unflushedMax, now.batchBytes - oldest.batchBytes)
            ageMax = max(ageMax, now.time - oldest.time)
            schedule.noteFlush(at: now, oldest: oldest, pinCount: pins.count)
            pins[flushCount % pins.count] = now
            flushCount += 1
        }
    }

    @Test(
        "ends a cycle in the flush time, at half of the files, or under bulk load at seven eighths",
        arguments: [(1, 18...20), (12, 120...140), (32, 125...165), (200, 220...225)])
    func cycle(rate: Int, mebibytes: ClosedRange<Int>) {
        var load = Load()
        load.run(seconds: 25, mebibytesPerSecond: rate)
        #expect(mebibytes.contains(Int(load.unflushedMax >> 20)))
        #expect(load.ageMax <= Self.settings.flushMilliseconds)
        #expect(load.flushCount <= 1000 * 25 * rate / mebibytes.lowerBound)
    }

    @Test("follows a sudden bulk load at once, so that no burst of flushes is left for the end")
    func suddenLoad() {
        var load = Load()
        load.run(seconds: 15, mebibytesPerSecond: 1)
        let before = load.flushCount
        load.run(seconds: 1, mebibytesPerSecond: 112)
        #expect((490...510).contains(load.flushCount - before))
    }

    @Test("lets a pause delay a flush, but not beyond the flush time or until the files are full")
    func pause() {
        var schedule = FlushSchedule(Self.settings)
        func need(batchBytes: Int) -> FlushSchedule.Need {
            schedule.need(
                at: .init(time: 1, batchBytes: UInt64(batchBytes)),
                oldest: .init(time: 0, batchBytes: 0), pinCount: 1000)
        }
        schedule.pauseEnd = 100
        #expect(need(batchBytes: 0) == .at(100))
        schedule.pauseEnd = .max
        #expect(need(batchBytes: 0) == .at(Self.settings.flushMilliseconds))
        #expect(need(batchBytes: Self.settings.unflushedBytesMax) == .urgent)
    }

    @Test("leaves few files more room", arguments: [(4, 2), (8, 6), (256, 224)])
    func room(size: Int, unflushed: Int) {
        #expect(WALSettings(size: size << 20).unflushedBytesMax == unflushed << 20)
    }
}
