// SPDX-License-Identifier: Apache-2.0

public import CoreMetrics
internal import Synchronization

/// The counters, gauges and histograms of a server: its backend of swift-metrics.
///
/// Meters with the same name and labels are one and the same. The number of series is limited: further
/// ones work, but are not shown, and are counted as dropped. Any thread may call.
public final class MeterRegistry: MetricsFactory, Sendable {
    /// A label of a series, and its value.
    struct Label: Hashable, Sendable {
        var name: String
        var value: String

        /// Compares values byte by byte, as Prometheus does.
        static func == (left: Label, right: Label) -> Bool {
            left.name == right.name && left.value.utf8.elementsEqual(right.value.utf8)
        }
    }

    enum Meter: Sendable {
        case counter(CounterMeter)
        case gauge(GaugeMeter)
        case histogram(DurationHistogram)
    }

    private struct State {
        var series: [String: [[Label]: Meter]] = [:]
        var count = 0
    }

    private let state = Mutex(State())
    private let seriesMax: Int
    /// Counts the meters that are not shown.
    private let dropped = CounterMeter()

    /// Creates an empty registry.
    ///
    /// - Parameter seriesMax: The limit for series.
    public init(seriesMax: Int = 10_000) { self.seriesMax = seriesMax }

    /// Returns the meter of a series, which is created if needed.
    private func meter(
        _ name: String, _ dimensions: [(String, String)], create: () -> Meter
    ) -> Meter {
        let labels = dimensions.map { Label(name: $0.0, value: $0.1) }
        return state.withLock { state in
            if let known = state.series[name]?[labels] { return known }
            let new = create()
            guard state.count < seriesMax else {
                dropped.increment(by: 1)
                return new
            }
            state.count += 1
            state.series[name, default: [:]][labels] = new
            return new
        }
    }

    /// Adds all series to a page.
    public func add(to page: inout MetricPage) {
        for (name, series) in state.withLock({ $0.series }) {
            for (labels, meter) in series {
                let kind: MetricDefinition.Kind =
                    switch meter {
                    case .counter: .counter
                    case .gauge: .gauge
                    case .histogram: .histogram
                    }
                let metric = MetricDefinition(name, of: kind, labels: labels.map(\.name))
                let values = labels.map(\.value)
                switch meter {
                case .counter(let counter): page.add(metric, Double(counter.value), values)
                case .gauge(let gauge): page.add(metric, gauge.value, values)
                case .histogram(let histogram): page.add(metric, histogram.snapshot, values)
                }
            }
        }
        page.add(.droppedSeries, Double(dropped.value), [])
    }

    // MARK: MetricsFactory

    public func makeCounter(
        label: String, dimensions: [(String, String)]
    ) -> any CounterHandler {
        if case .counter(let meter) = meter(
            label, dimensions, create: { .counter(CounterMeter()) })
        {
            return meter
        }
        return CounterMeter()
    }

    public func makeRecorder(
        label: String, dimensions: [(String, String)], aggregate: Bool
    ) -> any RecorderHandler {
        guard aggregate else { return gauge(label, dimensions) }
        return histogram(label, dimensions)
    }

    public func makeMeter(label: String, dimensions: [(String, String)]) -> any MeterHandler {
        gauge(label, dimensions)
    }

    public func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        histogram(label, dimensions)
    }

    private func gauge(_ label: String, _ dimensions: [(String, String)]) -> GaugeMeter {
        if case .gauge(let meter) = meter(label, dimensions, create: { .gauge(GaugeMeter()) }) {
            return meter
        }
        return GaugeMeter()
    }

    func histogram(_ label: String, _ dimensions: [(String, String)]) -> DurationHistogram {
        if case .histogram(let meter) = meter(
            label, dimensions, create: { .histogram(DurationHistogram()) })
        {
            return meter
        }
        return DurationHistogram()
    }

    // A series stays until the server ends: others may use the same meter.
    public func destroyCounter(_ handler: any CounterHandler) {}
    public func destroyMeter(_ handler: any MeterHandler) {}
    public func destroyRecorder(_ handler: any RecorderHandler) {}
    public func destroyTimer(_ handler: any TimerHandler) {}
}

/// A number that only grows.
final class CounterMeter: CounterHandler {
    private let count = Atomic<Int64>(0)

    var value: Int64 { count.load(ordering: .relaxed) }

    func increment(by amount: Int64) { count.wrappingAdd(amount, ordering: .relaxed) }

    func reset() { count.store(0, ordering: .relaxed) }
}

/// A number that goes up and down.
final class GaugeMeter: RecorderHandler, MeterHandler {
    private let number = Mutex(0.0)

    var value: Double { number.withLock { $0 } }

    func record(_ value: Int64) { record(Double(value)) }
    func record(_ value: Double) { number.withLock { $0 = value } }
    func set(_ value: Int64) { record(Double(value)) }
    func set(_ value: Double) { record(value) }
    func increment(by amount: Double) { number.withLock { $0 += amount } }
    func decrement(by amount: Double) { number.withLock { $0 -= amount } }
}
