// SPDX-License-Identifier: Apache-2.0

import LogAPI
import SwiftProtobuf
import Testing

@testable import Commands
@testable import CordwoodClient

@Suite("top", .timeLimit(.minutes(10)))
struct TopTests {
    private func stats(
        _ server: Int32, uptime: Int64, records: UInt64, lag: (Int64, Int64) = (0, 0)
    ) -> ServerFigures {
        ServerFigures(
            .with {
                $0.server = server
                $0.name = "server-\(server)"
                $0.uptimeMs = uptime
                $0.cpuMs = UInt64(uptime) / 2
                $0.topics = [
                    .with {
                        $0.topic = "orders"
                        $0.recordsIn = records
                        $0.bytesIn = 10 * records
                        $0.batchesIn = records
                        $0.produceSeconds = 0.002 * Double(records)
                    }, .with { $0.topic = "idle" },
                ]
                $0.durations = [
                    .with {
                        $0.name = "produce"
                        $0.count = records
                        $0.counts = [
                            .with {
                                $0.upToSeconds = 0.25
                                $0.count = records
                            }
                        ]
                    }
                ]
                $0.groups = [
                    .with {
                        $0.group = "billing"
                        $0.topic = "orders"
                        $0.lagRecords = lag.0
                        $0.lagMs = lag.1
                    }
                ]
            })
    }

    @Test("rates are differences, and a restarted server counts from its start")
    func rates() {
        let report = TopReport(
            [
                stats(1, uptime: 12_000, records: 500, lag: (3, 1000)),
                stats(2, uptime: 1000, records: 40, lag: (4, 5000)),
            ],
            since: [
                stats(1, uptime: 10_000, records: 300), stats(2, uptime: 90_000, records: 9000),
            ])
        #expect(report.servers.map(\.rates.recordsIn) == [100, 40])
        #expect(report.servers.map(\.processors) == [0.5, 0.5])
        #expect(report.servers.map(\.produceTime) == [0.25, 0.25])
        #expect(report.topics.map(\.name) == ["orders", "idle"])
        #expect(report.topics[0].rates.recordsIn == 140)
        #expect(abs((report.topics[0].rates.latency ?? 0) - 0.002) < 1e-9)
        #expect(report.topics[1].rates.latency == nil)
        #expect(report.groups.map(\.records) == [7])
        #expect(report.groups.map(\.age) == [.seconds(5)])
        let text = report.text(height: 24, Style(isColoured: false))
        #expect(text.hasPrefix("in 140 records/s, 1.4 kB/s    out 0 records/s, 0 B/s\n"))
        #expect(!text.contains("idle"))
    }

    @Test("a quantile leaves out what happened before")
    func quantiles() throws {
        let before = DurationCounts(count: 99, sum: 0, buckets: [0.5: 99])
        let now = DurationCounts(count: 103, sum: 0, buckets: [0.5: 99, 1: 1, 2: 2, 4: 1])
        #expect(now.quantile(0.5) == 0.5)
        #expect(now.quantile(0.5, since: before) == 2)
        #expect(now.quantile(1, since: before) == 4)
        #expect(before.quantile(0.5, since: before) == nil)
    }
}
