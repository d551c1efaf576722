// SPDX-License-Identifier: Apache-2.0

import Bytes
import Records
import Replication
import SimulatedDisk
import Testing

@testable import PartitionRuntime

@Suite("The times at which records arrive")
struct ArrivalTimesTests {
    /// All arrivals of a partition, and the notes of them.
    private struct History {
        var times = ArrivalTimes()
        var all: [(end: Int64, time: Int64)] = []
        var now: Int64 = 1000
        var random: SplitMix64

        /// Lets records arrive, with pauses up to twice a mean.
        mutating func go(on count: Int, pause: Int64) {
            for _ in 0..<count {
                now += Int64.random(in: 0...(2 * pause), using: &random)
                let end = (all.last?.end ?? 0) + Int64.random(in: 1...5, using: &random)
                all.append((end, now))
                times.note(Offset(end), at: now)
            }
        }

        /// Compares the times of some records, most of them new, with what has happened.
        mutating func check() {
            let end = all.last?.end ?? 0
            for _ in 0..<100 {
                let back = Double.random(in: 0..<1, using: &random)
                let offset = Int64(Double(end) * (1 - back * back * back))
                guard offset < end, let span = times.span(of: Offset(offset)) else { continue }
                let time = all[all.partitionPoint { $0.end <= offset }].time
                #expect((span.first...span.last).contains(time))
                #expect(span.isNarrow(at: now))
                let error = ((span.first + span.last) / 2 - time).magnitude
                #expect(Int64(error) <= max(50, (now - time) / 50 + 1))
            }
        }
    }

    @Test(
        "are known within 50 ms or 2 % of the age, in limited memory",
        arguments: 1...4)
    func error(seed: UInt64) {
        var history = History(random: SplitMix64(seed: seed))
        for _ in 0..<40 {
            let (count, pause) =
                [(1000, 1), (600, 60), (400, 150), (100, 5000), (3, 3_000_000)]
                .randomElement(using: &history.random) ?? (1, 1)
            history.go(on: count, pause: Int64(pause))
            #expect(history.times.spans.count <= ArrivalTimes.spansMax)
            history.now += Int64.random(in: 0...100_000, using: &history.random)
            history.check()
        }
        #expect(history.times.end == Offset(history.all.last?.end ?? 0))
    }

    @Test("take less than 5 KiB for a month of hourly records") func hourly() {
        var times = ArrivalTimes()
        for hour in 1...720 as ClosedRange<Int64> { times.note(Offset(hour), at: hour * 3_600_000) }
        #expect(times.spans.capacity * MemoryLayout<ArrivalTimes.Span>.stride < 5 << 10)
    }

    @Test("have an early limit if the records were elsewhere before") func late() {
        var times = ArrivalTimes()
        times.note(10, at: 5000, isLate: true)
        #expect(times.span(of: 9)?.first == ArrivalTimes.unknown)
        #expect(times.span(of: 9)?.last == 5000)
        #expect(times.span(of: 9)?.isNarrow(at: 1 << 40) == false)
        times.note(11, at: 6000)
        times.note(20, at: 9000, isLate: true)
        #expect(times.span(of: 10) == ArrivalTimes.Span(end: 11, first: 6000, last: 6000))
        #expect(times.span(of: 11) == ArrivalTimes.Span(end: 20, first: 6000, last: 9000))
        #expect(times.span(of: 20) == nil)
    }

    @Test("are forgotten with the records that another leader replaces") func cut() {
        var times = ArrivalTimes()
        for number in 1...4 { times.note(Offset(Int64(10 * number)), at: Int64(1000 * number)) }
        var same = times
        same.cut(to: 40)
        #expect(same == times)
        times.cut(to: 25)
        #expect(times.end == 25)
        #expect(times.span(of: 24) == ArrivalTimes.Span(end: 25, first: 3000, last: 3000))
        times.cut(to: 20)
        #expect(times.end == 20)
        times.note(30, at: 9000)
        #expect(times.span(of: 20)?.first == 9000)
        times.cut(to: .zero)
        #expect(times == ArrivalTimes())
    }

    private func time(wall: Int64, _ milliseconds: Int64) -> NodeTime {
        NodeTime(wall: Timestamp(milliseconds: wall), milliseconds: milliseconds)
    }

    @Test("are saved by the wall clock, since the other one may begin anew") func file() throws {
        var times = ArrivalTimes()
        times.note(10, at: 5000, isLate: true)
        times.note(11, at: 6000)
        times.note(13, at: 6050)
        let partition = RaftGroupID(high: 1, low: 2, partition: 3)
        let bytes = ArrivalFile.encode(
            [(partition, times), (RaftGroupID(high: 9, low: 9, partition: 0), ArrivalTimes())],
            at: time(wall: 1_000_000, 10_000))
        // 100 s later, 1 s after a start of the machine.
        let read = try #require(ArrivalFile.decode(bytes, at: time(wall: 1_100_000, 1000)))
        #expect(read.count == 1)
        #expect(
            read[partition]?.spans == [
                ArrivalTimes.Span(end: 10, first: ArrivalTimes.unknown, last: -104_000),
                ArrivalTimes.Span(end: 13, first: -103_000, last: -102_950),
            ])
        // The wall clock was set back: nothing has arrived in the future.
        let early = try #require(ArrivalFile.decode(bytes, at: time(wall: 0, 1000)))
        #expect(early[partition]?.spans.map(\.last) == [1000, 1000])
        for count in 0..<bytes.count {
            #expect(
                ArrivalFile.decode(Array(bytes.prefix(count)), at: time(wall: 0, 0)) == nil)
            var damaged = bytes
            damaged[count] ^= 1
            #expect(ArrivalFile.decode(damaged, at: time(wall: 0, 0)) == nil)
        }
    }
}
