// SPDX-License-Identifier: Apache-2.0

import CoreMetrics
import Testing

@testable import Meters

@Suite("The page of metrics")
struct MetricPageTests {
    private func text(_ page: MetricPage) -> String {
        String(decoding: page.finish(), as: UTF8.self)
    }

    @Test("metrics are sorted, with help and type, and values are escaped")
    func text() {
        var page = MetricPage(.text)
        page.add(.highWatermark, 7, ["a\"b\\c\nd", "0"])
        page.add(.diskFree, 1.5)
        page.add(.recordsAppended, 3, ["orders"])
        #expect(
            text(page) == """
                # HELP cordwood_disk_free_bytes Free space on the data directory's disk.
                # TYPE cordwood_disk_free_bytes gauge
                cordwood_disk_free_bytes 1.5
                # HELP cordwood_metric_series_dropped_total Series dropped because of the cardinality limit.
                # TYPE cordwood_metric_series_dropped_total counter
                cordwood_metric_series_dropped_total 0
                # HELP cordwood_partition_high_watermark High watermark: the offset after the last committed record.
                # TYPE cordwood_partition_high_watermark gauge
                cordwood_partition_high_watermark{topic="a\\"b\\\\c\\nd",partition="0"} 7
                # HELP cordwood_records_appended_total Records appended.
                # TYPE cordwood_records_appended_total counter
                cordwood_records_appended_total{topic="orders"} 3

                """)
    }

    @Test(
        "a value is escaped byte by byte",
        arguments: [
            ("a\r\n", "a\r\\n"), ("\"\u{301}", "\\\"\u{301}"), ("\\\u{200d}", "\\\\\u{200d}"),
            ("\u{600}\"", "\u{600}\\\""),
        ])
    func escapedBytes(_ value: String, _ escaped: String) {
        var page = MetricPage(.text)
        page.add(.groupMembers, 1, [value])
        let lines = page.finish().split(separator: UInt8(ascii: "\n")).map { Array($0) }
        let name = MetricDefinition.groupMembers.name
        #expect(lines.contains(Array("\(name){group=\"\(escaped)\"} 1".utf8)))
    }

    @Test("two spellings of a label's value are two series")
    func spellings() {
        let registry = MeterRegistry()
        registry.makeCounter(label: "c", dimensions: [("l", "\u{e9}")]).increment(by: 1)
        registry.makeCounter(label: "c", dimensions: [("l", "e\u{301}")]).increment(by: 2)
        var page = MetricPage(.text)
        registry.add(to: &page)
        let lines = page.finish().split(separator: UInt8(ascii: "\n")).map { Array($0) }
        #expect(lines.contains(Array("c{l=\"\u{e9}\"} 1".utf8)))
        #expect(lines.contains(Array("c{l=\"e\u{301}\"} 2".utf8)))
    }

    @Test("OpenMetrics names counters without their ending, and shows traces")
    func openMetrics() {
        let meters = ServerMeters()
        meters.produce.record(nanoseconds: 300_000_000, trace: String(repeating: "a", count: 32))
        meters.countLeadership()
        var page = MetricPage(.openMetrics)
        meters.registry.add(to: &page)
        let lines = text(page).split(separator: "\n")
        #expect(lines.contains("# TYPE cordwood_leadership_changes counter"))
        #expect(lines.contains("cordwood_leadership_changes_total 1"))
        #expect(lines.contains(#"cordwood_produce_duration_seconds_bucket{le="0.25"} 0"#))
        let trace = String(repeating: "a", count: 32)
        #expect(
            lines.contains(
                """
                cordwood_produce_duration_seconds_bucket{le="0.5"} 1 # {trace_id="\(trace)"} 0.3
                """[...]))
        #expect(lines.contains(#"cordwood_produce_duration_seconds_bucket{le="+Inf"} 1"#))
        #expect(lines.contains("cordwood_produce_duration_seconds_count 1"))
        #expect(lines.last == "# EOF")
    }

    @Test("a public page has no names of topics and groups: counters are added up")
    func publicPage() {
        var page = MetricPage(.text, isPublic: true)
        page.add(.recordsAppended, 3, ["secret"])
        page.add(.recordsAppended, 4, ["orders"])
        page.add(.groupLagSeconds, 5, ["billing", "orders", "0"])
        page.add(.requestErrors, 1, ["grpc", "Produce", "CW-1002"])
        let text = text(page)
        #expect(text.contains("\ncordwood_records_appended_total 7\n"))
        #expect(text.contains(#"{protocol="grpc",request="Produce",code="CW-1002"} 1"#))
        #expect(!["secret", "orders", "billing", "group_lag"].contains(where: text.contains))
    }

    @Test("series over the limit are left out and counted")
    func limit() {
        var page = MetricPage(.text, seriesMax: 2)
        for number in 0..<5 { page.add(.recordsAppended, 1, ["topic-\(number)"]) }
        let text = text(page)
        #expect(text.contains("topic-1") && !text.contains("topic-2"))
        #expect(text.contains("\ncordwood_metric_series_dropped_total 3\n"))
    }

    @Test("topics over the limit displace neither the server's series nor those of groups")
    func separateLimits() {
        var page = MetricPage(.text, seriesMax: 2)
        for number in 0..<5 { page.add(.recordsAppended, 1, ["topic-\(number)"]) }
        page.add(.diskState, 2)
        page.add(.groupMembers, 3, ["billing"])
        let text = text(page)
        #expect(text.contains("\ncordwood_disk_state 2\n") && text.contains("billing"))
    }

    @Test("the largest topics have one series for all their partitions")
    func summaries() {
        var page = MetricPage(.text)
        let topics = [(name: "small", replicaCount: 2), (name: "large", replicaCount: 3)]
        page.summarize(topics, replicasMax: 4)
        for (name, count) in topics {
            for number in 0..<count {
                page.add(.segments, 2, [name, "\(number)"])
                page.add(.horizonAge, Double(number), [name, "\(number)"])
            }
        }
        let text = text(page)
        #expect(text.contains(#"segments{topic="large",partition="all"} 6"#))
        #expect(text.contains(#"_seconds{topic="large",partition="all"} 2"#))
        #expect(text.contains(#"segments{topic="small",partition="1"} 2"#))
        #expect(!text.contains(#"topic="large",partition="0""#))
    }

    @Test("meters with the same name and labels are one, and libraries can add their own")
    func registry() {
        let registry = MeterRegistry(seriesMax: 2)
        for _ in 0..<2 {
            Counter(label: "library_total", dimensions: [("a", "b")], factory: registry).increment(
                by: 2)
        }
        Gauge(label: "library_size", factory: registry).record(-1.5)
        Counter(label: "too_many_total", factory: registry).increment()
        var page = MetricPage(.text)
        registry.add(to: &page)
        let text = text(page)
        #expect(text.contains("# TYPE library_total counter\nlibrary_total{a=\"b\"} 4\n"))
        #expect(text.contains("# TYPE library_size gauge\nlibrary_size -1.5\n"))
        #expect(!text.contains("too_many"))
        #expect(text.contains("\ncordwood_metric_series_dropped_total 1\n"))
    }

    @Test("each metric has one definition, and counters alone end with _total")
    func definitions() {
        let all = MetricDefinition.all
        #expect(Set(all.map(\.name)).count == all.count)
        for metric in all {
            #expect(metric.name.hasSuffix("_total") == (metric.kind == .counter), "\(metric.name)")
            #expect(metric.help.hasSuffix("."), "\(metric.name)")
        }
    }
}
