// SPDX-License-Identifier: Apache-2.0

/// The page that Prometheus reads, while it is put together.
///
/// Metrics come in any order; the page has them by name. The number of series is limited, and those
/// that are left out are counted. Topics, groups and the server each have their own limit, so that
/// many of one cannot displace the others.
public struct MetricPage {
    /// The form of the text.
    public enum Format: Sendable {
        /// Prometheus' text format 0.0.4.
        case text
        /// OpenMetrics 1.0, which also has examples of traces.
        case openMetrics

        /// The `Content-Type` of the page.
        public var contentType: String {
            switch self {
            case .text: "text/plain; version=0.0.4; charset=utf-8"
            case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
            }
        }
    }

    private struct Family {
        var metric: MetricDefinition
        var lines: [UInt8] = []
        /// Values that are combined over a label, by the labels that remain.
        var sums: [[UInt8]: Double] = [:]
    }

    /// The subject of a series.
    private enum Subject {
        case server, topic, group

        init(_ metric: MetricDefinition) {
            if metric.labels.contains("group") {
                self = .group
            } else {
                self = metric.labels.contains("topic") ? .topic : .server
            }
        }
    }

    /// Labels whose values are names that not everybody may know.
    private static let privateLabels: Set<String> = ["topic", "group", "principal"]

    private let format: Format
    private let isPublic: Bool
    private var seriesMax: Int
    private var families: [String: Family] = [:]
    private var seriesCounts: [Subject: Int] = [:]
    /// The topics whose partitions have one series for each metric.
    private var summarized: Set<String> = []
    private var droppedCount = 0.0

    /// Creates an empty page.
    ///
    /// - Parameters:
    ///   - isPublic: Whether everybody may read the page. Then the names of topics and groups are left
    ///     out: counters are added up, and gauges are missing.
    ///   - seriesMax: The limit for the series of topics, of groups, and of the server.
    public init(_ format: Format, isPublic: Bool = false, seriesMax: Int = 100_000) {
        self.format = format
        self.isPublic = isPublic
        self.seriesMax = seriesMax
    }

    /// Adds a value.
    ///
    /// - Parameter labels: The values of the metric's labels, in their order.
    public mutating func add(_ metric: MetricDefinition, _ value: Double, _ labels: [String] = []) {
        precondition(labels.count == metric.labels.count, "a value for each label")
        if metric.name == MetricDefinition.droppedSeries.name {
            droppedCount += value
            return
        }
        if isPublic, metric.labels.contains(where: Self.privateLabels.contains) {
            guard metric.kind == .counter else { return }
            let rest = zip(metric.labels, labels).filter { !Self.privateLabels.contains($0.0) }
            let text = Self.text(of: rest.map(\.0), rest.map(\.1))
            families[metric.name, default: Family(metric: metric)].sums[text, default: 0] += value
            return
        }
        if metric.labels.starts(with: ["topic", "partition"]), summarized.contains(labels[0]) {
            return addToSummary(metric, value, labels)
        }
        guard takesSeries(of: metric) else { return }
        families[metric.name, default: Family(metric: metric)].lines
            .appendSample(metric.name, Self.text(of: metric.labels, labels), value)
    }

    /// Combines the partitions of the largest topics under the label `all`, until at most `replicasMax`
    /// replicas have series of their own.
    ///
    /// - Parameter topics: The number of replicas that each topic has on this server.
    package mutating func summarize(_ topics: [(name: String, replicaCount: Int)], replicasMax: Int)
    {
        var count = topics.reduce(0) { $0 + $1.replicaCount }
        guard count > replicasMax else { return }
        for topic in topics.sorted(by: { ($1.replicaCount, $0.name) < ($0.replicaCount, $1.name) })
        where count > replicasMax && topic.replicaCount > 1 {
            summarized.insert(topic.name)
            count -= topic.replicaCount
        }
    }

    /// Adds a partition's value to its topic's series, which has the sum, or the longest time.
    private mutating func addToSummary(
        _ metric: MetricDefinition, _ value: Double, _ labels: [String]
    ) {
        var labels = labels
        labels[1] = "all"
        let text = Self.text(of: metric.labels, labels)
        let earlier = families[metric.name]?.sums[text]
        guard earlier != nil || takesSeries(of: metric) else { return }
        families[metric.name, default: Family(metric: metric)].sums[text] =
            earlier.map { metric.name.hasSuffix("_seconds") ? max($0, value) : $0 + value } ?? value
    }

    /// Raises the limit for series that must not be left out, and are added next.
    package mutating func allow(moreSeries count: Int) { seriesMax += count }

    /// Adds a histogram.
    mutating func add(
        _ metric: MetricDefinition, _ histogram: DurationHistogram.Snapshot, _ labels: [String]
    ) {
        if isPublic, metric.labels.contains(where: Self.privateLabels.contains) { return }
        guard takesSeries(of: metric) else { return }
        let (name, text) = (metric.name, Self.text(of: metric.labels, labels))
        let exponents = HistogramCounts.shownExponents
        let infinite = [(exponents.upperBound + 1, "+Inf", histogram.counts.count)]
        let bounds = zip(exponents, histogram.counts.cumulative).map { exponent, count in
            (exponent, "\(Double(sign: .plus, exponent: exponent, significand: 1))", count)
        }
        var lines: [UInt8] = []
        for (exponent, bound, count) in bounds + infinite {
            let separator = text.isEmpty ? "" : ","
            lines.appendSample(
                "\(name)_bucket", text + Array("\(separator)le=\"\(bound)\"".utf8), Double(count),
                endsLine: false)
            if format == .openMetrics, let exemplar = histogram.exemplars[exponent] {
                lines += " # {trace_id=\"\(exemplar.trace)\"} \(exemplar.value)".utf8
            }
            lines.append(UInt8(ascii: "\n"))
        }
        lines.appendSample("\(name)_sum", text, histogram.counts.sum)
        lines.appendSample("\(name)_count", text, Double(histogram.counts.count))
        families[name, default: Family(metric: metric)].lines += lines
    }

    private mutating func takesSeries(of metric: MetricDefinition) -> Bool {
        let subject = Subject(metric)
        guard seriesCounts[subject, default: 0] < seriesMax else {
            droppedCount += 1
            return false
        }
        seriesCounts[subject, default: 0] += 1
        return true
    }

    /// The page's text.
    public consuming func finish() -> [UInt8] {
        var dropped = Family(metric: .droppedSeries)
        dropped.sums[[]] = droppedCount
        families[MetricDefinition.droppedSeries.name] = dropped
        var text: [UInt8] = []
        // Room for the lines and their titles, since growing a large page would copy it.
        text.reserveCapacity(
            families.values.reduce(0) { $0 + $1.lines.count + 256 * (1 + $1.sums.count) })
        for (name, family) in families.sorted(by: { $0.key < $1.key }) {
            let isCounter = family.metric.kind == .counter
            // OpenMetrics names a counter without the ending of its samples.
            let title =
                format == .openMetrics && isCounter && name.hasSuffix("_total")
                ? String(name.dropLast(6)) : name
            if !family.metric.help.isEmpty {
                text += "# HELP \(title) \(family.metric.help)\n".utf8
            }
            text += "# TYPE \(title) \(family.metric.kind.rawValue)\n".utf8
            text += family.lines
            let sums = family.sums.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            for (labels, sum) in sums {
                text.appendSample(name, labels, sum)
            }
        }
        if format == .openMetrics { text += "# EOF\n".utf8 }
        return text
    }

    /// Formats labels as `name="value",name="value"`.
    ///
    /// Escapes bytes: as a `Character`, a quote with a combining mark or a CRLF would be missed.
    private static func text(of names: [String], _ values: [String]) -> [UInt8] {
        var text: [UInt8] = []
        for (name, value) in zip(names, values) {
            if !text.isEmpty { text.append(UInt8(ascii: ",")) }
            text += name.utf8
            text += "=\"".utf8
            for byte in value.utf8 {
                switch byte {
                case UInt8(ascii: "\\"), UInt8(ascii: "\""): text += [UInt8(ascii: "\\"), byte]
                case UInt8(ascii: "\n"): text += #"\n"#.utf8
                default: text.append(byte)
                }
            }
            text.append(UInt8(ascii: "\""))
        }
        return text
    }
}

extension [UInt8] {
    /// Appends a line such as `name{labels} 1.5`.
    fileprivate mutating func appendSample(
        _ name: String, _ labels: [UInt8], _ value: Double, endsLine: Bool = true
    ) {
        append(contentsOf: name.utf8)
        if !labels.isEmpty {
            append(UInt8(ascii: "{"))
            append(contentsOf: labels)
            append(UInt8(ascii: "}"))
        }
        append(UInt8(ascii: " "))
        append(contentsOf: Self.text(of: value).utf8)
        if endsLine { append(UInt8(ascii: "\n")) }
    }

    private static func text(of value: Double) -> String {
        if let whole = Int64(exactly: value) { return "\(whole)" }
        if value.isNaN { return "NaN" }
        return value.isInfinite ? (value < 0 ? "-Inf" : "+Inf") : "\(value)"
    }
}
