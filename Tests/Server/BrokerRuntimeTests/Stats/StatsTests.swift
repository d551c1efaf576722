// SPDX-License-Identifier: Apache-2.0

import Meters
import Records
import SimulatedDisk
import Testing

@testable import BrokerRuntime

@Suite("Figures of a server", .timeLimit(.minutes(5)))
struct StatsTests {
    @Test("records are counted when they are appended and read, duplicates and refusals are not")
    func traffic() async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem(modelsPowerCuts: false))
        _ = try await broker.createTopic("orders", partitionCount: 2, settings: [:])
        for number in 0..<2 {
            let partition = try broker.partition("orders", number)
            _ = try await partition.append(BrokerFixture.batch(0..<3))
            let found = try await partition.read(from: Offset(1), bytesMax: 1 << 16)
            partition.countRead(found, from: Offset(1))
        }
        let stats = try #require(broker.topicFigures.first { $0.topic == "orders" })
        #expect(stats.recordsIn == 6)
        #expect(stats.batchesIn == 2)
        #expect(stats.bytesIn == 2 * BrokerFixture.batch(0..<3).count)
        #expect(stats.produceSeconds > 0)
        #expect(stats.recordsOut == 4)
        #expect(broker.meters.produce.counts.count >= 2)
        #expect(broker.meters.stages.sync.counts.count >= 2)
        #expect(broker.meters.stages.replicate.counts.count == 0)
        await broker.close()
    }

    @Test("closed segments are shown with the time and the size at which they go")
    func storage() async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem(modelsPowerCuts: false))
        _ = try await broker.createTopic(
            "orders", partitionCount: 1,
            settings: [
                "segment.bytes": "1048576", "retention.ms": "4000000000000",
                "retention.bytes": "3000000",
            ])
        let partition = try broker.partition("orders", 0)
        for number in 0..<3 {
            _ = try await partition.append(
                BrokerFixture.batch(number..<(number + 1), size: 700_000))
        }
        let storage = try #require(try await broker.storage(ofTopic: "orders").first)
        #expect(storage.highWatermark == Offset(3))
        #expect(storage.segments.map(\.baseOffset.rawValue) == [0, 1, 2])
        #expect(storage.segments.map(\.endOffset.rawValue) == [1, 2, 3])
        let first = storage.segments[0]
        #expect(first.removalTime == first.maxTimestamp.advanced(by: 4_000_000_000_000))
        #expect(
            first.bytesUntilRemoval == 3_000_000 - storage.segments[1].size
                - storage.segments[2].size)
        let active = storage.segments[2]
        #expect(active.removalTime == active.maxTimestamp.advanced(by: 4_000_000_000_000))
        #expect(storage.segments[2].bytesUntilRemoval == nil)
        await broker.close()
    }

    @Test("the page has each partition, and the state of the disk")
    func metrics() async throws {
        let broker = try BrokerFixture.open(SimulatedFileSystem(modelsPowerCuts: false))
        _ = try await broker.createTopic("orders", partitionCount: 1, settings: [:])
        _ = try await broker.partition("orders", 0).append(BrokerFixture.batch(0..<3))
        var page = MetricPage(.text)
        await broker.add(to: &page)
        let text = String(decoding: page.finish(), as: UTF8.self)
        for line in [
            #"cordwood_partition_high_watermark{topic="orders",partition="0"} 3"#,
            #"cordwood_partition_leader{topic="orders",partition="0"} 1"#,
            #"cordwood_records_appended_total{topic="orders"} 3"#, "cordwood_disk_state 0",
            "cordwood_leaderless_partitions 0", "cordwood_under_replicated_partitions 0",
            #"cordwood_servers{state="connected"} 1"#,
        ] { #expect(text.contains("\n\(line)\n"), "\(line)") }
        await broker.close()
    }
}
