// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Compression
import Faults
import GroupCore
import Records
import SimulatedDisk
import Synchronization
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import PartitionRuntime

@Suite("What a broker makes of stored times", .timeLimit(.minutes(10)))
struct StoredTimesTests {
    private static let edges: [Int64] = [
        .min, .min + 1, -86_400_000, -2, -1, 0, 1_700_000_000_000, .max - 1, .max,
    ]

    private func append(_ times: [Int64], to partition: Partition) async throws {
        var builder = BatchBuilder()
        for time in times {
            builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: time))
        }
        _ = try await partition.append(builder.finish())
    }

    @Test(
        "lag in time is by the timestamp of a record that nobody saw arrive, as far as numbers go")
    func lag() async throws {
        let clock = TestClock()
        let broker = try await GroupFixture.open(
            try GroupFixture.disk(seed: 1), clock: clock.clock)
        let now = clock.clock.wall().rawValue
        let times: [(Int64, lag: Int64)] = [
            (.min, .max), (.min + now + 1, .max), (-86_400_000, now + 86_400_000), (-1, 0),
            (0, now), (now, 0), (.max, 0),
        ]
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        let partition = try broker.partition("logs", 0)
        try await append(times.map(\.0), to: partition)
        partition.arrivals.withLock { $0 = ArrivalTimes() }
        for (offset, time) in times.enumerated() {
            _ = await GroupFixture.commit(broker, "readers", topic, [0: Int64(offset)])
            let found = try await broker.groups.describeGroup("readers").offsets
            #expect(found.map(\.lagMilliseconds) == [time.lag], "\(time.0)")
            #expect(found.map(\.lag) == [Int64(times.count - offset)])
        }
        await broker.close()
    }

    @Test("no question about times at the ends of their range stops a broker", arguments: 1...3)
    func questions(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        let clock = TestClock()
        let disk = try GroupFixture.disk(seed: seed)
        for incarnation in 0..<2 {
            let broker = try await GroupFixture.open(disk, clock: clock.clock) {
                $0.housekeepingMilliseconds = 500
            }
            let topic =
                incarnation == 0
                ? try await broker.createTopic(
                    "logs", partitionCount: 1,
                    settings: ["segment.ms": "1000", "retention.ms": "\(Int64.max)"])
                : try broker.topic("logs")
            let partition = try broker.partition("logs", 0)
            for _ in 0..<8 {
                let times = (0..<3).map { _ in Self.edges.randomElement(using: &random) ?? 0 }
                try await append(times, to: partition)
                clock.advance(milliseconds: 700)
            }
            let end = partition.highWatermark.rawValue
            for time in Self.edges {
                let target = OffsetQuery.timestamp(Timestamp(milliseconds: time))
                let found = try await partition.find(target)
                #expect(
                    found.timestamp.map { $0.rawValue >= time } ?? (found.offset.rawValue == end))
                let reset = try await broker.groups.resetOffsets(
                    of: "readers", topic: "logs", partitions: nil, to: target)
                #expect(reset.map(\.after) == [found.offset])
                _ = try await broker.groups.describeGroup("readers")
            }
            for offset in [Int64.min, -1, 0, end, .max] {
                _ = await GroupFixture.commit(broker, "readers", topic, [0: offset])
                _ = try await broker.groups.describeGroup("readers")
            }
            _ = try await partition.find(.last(.max))
            _ = try await partition.recordWithMaxTimestamp()
            _ = await partition.describe()
            await broker.close()
        }
    }

    @Test("a topic whose records are dated in the future is named in the log, once")
    func warning() async throws {
        let lines = LogLines()
        let clock = TestClock()
        var settings = BrokerSettings()
        settings.diskReserveBytes = 0
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: SimulatedFileSystem(), settings: settings,
            logger: lines.logger, clock: clock.clock)
        let now = clock.clock.wall().rawValue
        for name in ["early", "late"] {
            _ = try await broker.createTopic(name, partitionCount: 1, settings: [:])
            for _ in 0..<5 {
                // A producer that sends microseconds instead of milliseconds.
                let time = name == "late" ? now * 1000 : now + 1000
                try await append([time, now], to: try broker.partition(name, 0))
            }
        }
        await broker.close()
        let named = lines.containing("timestamps are in the future")
        #expect(named.count == 1)
        #expect(named.first?.contains("topic=late") == true)
    }

    @Test("a limit that was lowered leaves old batches readable", arguments: [Codec.gzip, .zstd])
    func loweredLimit(codec: Codec) async throws {
        let broker = try await GroupFixture.open(try GroupFixture.disk(seed: 1))
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        let partition = try broker.partition("logs", 0)
        // More than sixteen times the limit that is set below.
        _ = try await partition.append(try Self.packed(codec, valueSize: 200_000))
        _ = try await broker.configureTopic(
            "logs", set: ["max.message.bytes": "1024"], reset: [])
        let found = try await partition.find(.timestamp(Timestamp(milliseconds: 5)))
        #expect(found.offset == .zero && found.timestamp == Timestamp(milliseconds: 7))
        #expect(try await partition.recordWithMaxTimestamp()?.offset == .zero)
        _ = await GroupFixture.commit(broker, "readers", topic, [0: 0])
        partition.arrivals.withLock { $0 = ArrivalTimes() }
        let lag = try await broker.groups.describeGroup("readers").offsets.first?.lagMilliseconds
        #expect(lag ?? 0 > 0)
        await broker.close()
    }

    /// A batch of one record of zeros.
    private static func packed(_ codec: Codec, valueSize: Int) throws -> BatchBuffer {
        var builder = BatchBuilder()
        builder.append(
            key: nil, value: [UInt8](repeating: 0, count: valueSize),
            timestamp: Timestamp(milliseconds: 7))
        let plain = builder.finish()
        let records = try codec.compress(RecordBatch.records(of: plain.bytes))
        let batch = BatchBuffer(
            copying: [UInt8](plain.bytes.prefix(BatchHeader.size)) + records)
        BatchHeader.write(
            to: batch.mutableBytes, codec: try #require(CompressionCodec(rawValue: codec.rawValue)),
            recordCount: 1, baseTimestamp: Timestamp(milliseconds: 7),
            maxTimestamp: Timestamp(milliseconds: 7))
        return batch
    }
}
