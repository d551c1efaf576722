// SPDX-License-Identifier: Apache-2.0

import HostCore
import Testing

@Suite("The pace of background work")
struct PacerTests {
    /// A pacer, and a producer whose syncs follow each other at once; times are in microseconds.
    private struct Disk {
        var pacer = Pacer()
        var now: Int64 = 0

        var pace: BackgroundPace { pacer.pace(at: now, isShortOfSpace: false) }

        mutating func sync(lasting duration: Int64, for time: Int64 = 1) {
            let end = now + time
            while now < end {
                now += duration
                pacer.noteSync(lasting: duration, at: now)
            }
        }
    }

    private let small = 256 << 10
    private let second: Int64 = 1_000_000

    @Test("work runs at full speed until a producer syncs, and from a second after its last sync")
    func absentProducers() {
        var disk = Disk()
        #expect(disk.pace == .full)
        disk.sync(lasting: 200)
        disk.now += second - 1
        #expect(disk.pace == .shared(stepSize: small))
        disk.now += 1
        #expect(disk.pace == .full)
    }

    @Test("work yields for four times the duration of a slow sync")
    func slowSync() {
        var disk = Disk()
        disk.sync(lasting: 200, for: second)
        disk.sync(lasting: 5000)
        disk.now += 19_999
        #expect(disk.pace == .yielding(stepSize: small))
        disk.now += 1
        #expect(disk.pace == .shared(stepSize: small))
    }

    @Test("a sync under a millisecond is never slow")
    func fastDisk() {
        var disk = Disk()
        disk.sync(lasting: 20, for: 1000)
        disk.sync(lasting: 999)
        #expect(disk.pace == .shared(stepSize: small))
    }

    @Test("work yields for a second at most after the last slow sync")
    func stall() {
        var disk = Disk()
        disk.sync(lasting: 200, for: second)
        disk.sync(lasting: 30 * second)
        disk.sync(lasting: 200, for: second)
        #expect(disk.pace == .shared(stepSize: small))
    }

    @Test("a disk that is always slow gets larger steps, and work does not yield on it")
    func slowDisk() {
        var disk = Disk()
        disk.sync(lasting: 10_000, for: second)
        #expect(disk.pace == .shared(stepSize: 2_560_000))
        disk.sync(lasting: second, for: 60 * second)
        #expect(disk.pace == .shared(stepSize: 8 << 20))
    }

    @Test("slow syncs become usual only after many seconds, and fast ones soon")
    func lastingChange() {
        var disk = Disk()
        disk.sync(lasting: 200, for: second)
        disk.sync(lasting: 10_000, for: 5 * second)
        #expect(disk.pace == .yielding(stepSize: small))
        disk.sync(lasting: 10_000, for: 15 * second)
        #expect(disk.pace == .shared(stepSize: 2_560_000))
        disk.sync(lasting: 200, for: 3 * second)
        #expect(disk.pace == .shared(stepSize: small))
    }

    @Test("delays that fill half of the time do not become usual")
    func intermittentDelays() {
        var disk = Disk()
        for _ in 0..<3000 {
            disk.sync(lasting: 200, for: 10_000)
            disk.sync(lasting: 10_000)
        }
        #expect(disk.pace == .yielding(stepSize: small))
    }

    @Test("work does not pause while the disk is short of space")
    func shortOfSpace() {
        var disk = Disk()
        disk.sync(lasting: 200)
        disk.sync(lasting: 50_000)
        let pace = disk.pacer.pace(at: disk.now, isShortOfSpace: true)
        #expect(pace == .urgent(stepSize: small))
        #expect(pace.pause(after: 50_000) == 0)
    }

    @Test("a pause leaves work an eighth of the time, and lasts 100 ms at most")
    func pauses() {
        let paces = [BackgroundPace.full, .shared(stepSize: small), .yielding(stepSize: small)]
        #expect(paces.map { $0.pause(after: 99) } == [0, 0, 0])
        #expect(paces.map { $0.pause(after: 500) } == [0, 500, 3500])
        #expect(paces.map { $0.pause(after: 3 * second) } == [0, 100_000, 100_000])
    }

    @Test("a mirror appends a little faster than its rate limit, or at a quarter of that")
    func appends() {
        func intervals(at rate: Int) -> [Int64] {
            [BackgroundPace.shared(stepSize: small), .yielding(stepSize: small)].map {
                $0.interval(afterAppending: $0.appendSize, bytesPerSecond: rate)
            }
        }
        #expect(intervals(at: 100 << 20) == [1000, 4000])
        #expect(intervals(at: 1000 << 20) == [100, 400])
        #expect(intervals(at: 1 << 10) == [1000, 4000])
    }
}
