// SPDX-License-Identifier: Apache-2.0

internal import CoreMetrics
internal import Synchronization

/// The meters of what a server does, by name.
///
/// Any thread may call.
public final class ServerMeters: Sendable {
    /// The parts of the time that a produced batch takes.
    public struct ProduceStages: Sendable {
        /// Waiting to be written.
        public let queue: DurationMeter
        /// Being written.
        public let append: DurationMeter
        /// Waiting until this server's disk has it.
        public let sync: DurationMeter
        /// Waiting until the disks of enough other servers have it.
        public let replicate: DurationMeter
        /// Answering the client.
        public let answer: DurationMeter

        init(_ registry: MeterRegistry) {
            func stage(_ name: String) -> DurationMeter {
                DurationMeter(.produceStage, [name], in: registry)
            }
            queue = stage("queue")
            append = stage("append")
            sync = stage("sync")
            replicate = stage("replicate")
            answer = stage("answer")
        }
    }

    private struct ErrorKey: Hashable {
        var service: String
        var request: String
        var code: String
    }

    /// All series, those of libraries included.
    public let registry: MeterRegistry
    public let produce: DurationMeter
    public let stages: ProduceStages
    /// Rounds of syncs.
    public let syncs: DurationMeter
    /// Delays of event loops.
    public let loopDelay: DurationMeter
    private let changes: Counter
    private let denials: Counter
    private let repairs: (range: Counter, rebuild: Counter)
    private let cleaning: (read: Counter, written: Counter, failures: Counter)
    private let errors = Mutex<[ErrorKey: Counter]>([:])

    private let start = Moment.now
    /// When the meters were created, in seconds since the Unix epoch.
    public let startTime = Moment.secondsSince1970

    /// The time since the meters were created, in seconds.
    public var uptimeSeconds: Double { Double(Moment.now - start) / 1e9 }

    /// Creates meters without observations.
    public init(_ registry: MeterRegistry = MeterRegistry()) {
        self.registry = registry
        produce = DurationMeter(.produceDuration, [], in: registry)
        stages = ProduceStages(registry)
        syncs = DurationMeter(.syncDuration, [], in: registry)
        loopDelay = DurationMeter(.eventLoopDelay, [], in: registry)
        changes = Counter(label: MetricDefinition.leadershipChanges.name, factory: registry)
        denials = Counter(label: MetricDefinition.accessDenied.name, factory: registry)
        // Both exist from the start, so that an alert sees the first repair as an increase.
        let name = MetricDefinition.repairs.name
        repairs = (
            Counter(label: name, dimensions: [("kind", "range")], factory: registry),
            Counter(label: name, dimensions: [("kind", "rebuild")], factory: registry)
        )
        let bytes = MetricDefinition.cleanedBytes.name
        cleaning = (
            Counter(label: bytes, dimensions: [("direction", "read")], factory: registry),
            Counter(label: bytes, dimensions: [("direction", "written")], factory: registry),
            Counter(label: MetricDefinition.failedPasses.name, factory: registry)
        )
    }

    /// The meter for requests of a kind.
    ///
    /// - Parameter service: The protocol: `kafka`, `grpc` or `http`.
    public func requests(_ name: String, of service: String) -> DurationMeter {
        DurationMeter(.requestDuration, [service, name], in: registry)
    }

    /// Counts a request, or a part of one, that failed.
    ///
    /// - Parameter code: The stable code of the error.
    public func countError(_ code: String, in request: String, of service: String) {
        let key = ErrorKey(service: service, request: request, code: code)
        let counter = errors.withLock { errors in
            if let known = errors[key] { return known }
            let labels = zip(MetricDefinition.requestErrors.labels, [service, request, code])
            let new = Counter(
                label: MetricDefinition.requestErrors.name, dimensions: Array(labels),
                factory: registry)
            errors[key] = new
            return new
        }
        counter.increment()
    }

    /// Counts that this server began to lead a partition.
    public func countLeadership() { changes.increment() }

    /// Counts that a repair began: of damaged records in place, or of a whole replica.
    package func countRepair(isRebuild: Bool) {
        (isRebuild ? repairs.rebuild : repairs.range).increment()
    }

    /// Counts the bytes of a step of compaction.
    package func countCleaning(read: Int, written: Int) {
        cleaning.read.increment(by: read)
        cleaning.written.increment(by: written)
    }

    /// Counts a pass of compaction that failed.
    package func countFailedPass() { cleaning.failures.increment() }

    /// Counts a login with a wrong name or password.
    public func countLoginFailure(of service: String) {
        Counter(
            label: MetricDefinition.loginFailures.name, dimensions: [("protocol", service)],
            factory: registry
        ).increment()
    }

    /// Counts an operation that the access rules refuse.
    public func countDenial() { denials.increment() }
}

/// A histogram of durations.
public struct DurationMeter: Sendable {
    private let histogram: DurationHistogram

    init(_ metric: MetricDefinition, _ labels: [String], in registry: MeterRegistry) {
        histogram = registry.histogram(
            metric.name, Array(zip(metric.labels, labels).map { ($0, $1) }))
    }

    /// Adds a duration.
    ///
    /// - Parameter trace: The id of the trace that the observation belongs to, as 32 hexadecimal digits.
    public func record(nanoseconds: Int64, trace: String? = nil) {
        let seconds = Double(nanoseconds) / 1e9
        if let trace { histogram.record(seconds, trace: trace) } else { histogram.record(seconds) }
    }

    /// Adds durations, with one lock for all.
    public func record(nanoseconds: [Int64]) { histogram.record(nanoseconds: nanoseconds) }

    /// Adds the time since a moment.
    public func record(since start: Moment) { record(nanoseconds: Moment.now - start) }

    /// The durations so far, in seconds.
    public var counts: HistogramCounts { histogram.snapshot.counts }
}
