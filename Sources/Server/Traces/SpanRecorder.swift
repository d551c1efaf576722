// SPDX-License-Identifier: Apache-2.0

public import Meters
internal import Synchronization
internal import Tracing

/// Decides which requests are traced, and keeps their spans.
///
/// Any thread may call.
public final class SpanRecorder: Sendable {
    /// The sender of a request, as far as it decides what is traced.
    public enum Caller: Sendable {
        /// Its wish to be traced does not count.
        case unknown
        /// Its wish counts for ``wishesMax`` traces a second, over all clients.
        case client
        /// Another server of the cluster, which has decided already.
        case server
    }

    /// The most traces a second that clients can ask for.
    public static let wishesMax = 100
    /// The most errors a second whose spans are kept though their traces are not.
    public static let errorsMax = 100
    /// The most operations a second whose spans belong to streams.
    public static let partsMax = 100
    /// The number of spans that are remembered.
    public static let memoryMax = 10_000
    /// The number of spans that may wait for the exporter.
    public static let queueMax = 2048
    /// The most spans that are exported together.
    public static let batchMax = 512

    /// The fate of the spans that were to be exported.
    public struct Counts: Sendable, Equatable {
        /// Spans that a collector has taken.
        public var exported = 0
        /// Spans that found the queue full.
        public var overflowed = 0
        /// Spans that the collector has refused, or did not get.
        public var refused = 0
    }

    private struct State {
        var memory = SpanMemory(countMax: memoryMax)
        var queue: [SpanRecord] = []
        var wishes = EventLimit(perSecond: wishesMax)
        var errors = EventLimit(perSecond: errorsMax)
        var parts = EventLimit(perSecond: partsMax)
        var counts = Counts()
    }

    private let sampler: Sampler
    private let state = Mutex(State())
    /// The begin of the times that the sampler draws from.
    private let origin = Moment.now
    /// An element each time that the exporter has to send spans.
    let exporterCalls: AsyncStream<Void>
    private let exporter: AsyncStream<Void>.Continuation
    private let isExported: Bool
    /// Returns the attribute for the user behind a request, from the authenticated name; `nil` for none.
    public let userID: @Sendable (_ name: String) -> SpanRecord.Attribute?

    /// Creates a recorder.
    ///
    /// - Parameters:
    ///   - ratio: The share of requests to trace, from 0 to 1, of those that no caller has decided on.
    ///   - isExported: Whether an exporter takes the spans.
    ///   - userID: Returns the attribute for the user behind a request, from the authenticated name.
    public init(
        ratio: Double = 0, isExported: Bool = false,
        userID: @escaping @Sendable (_ name: String) -> SpanRecord.Attribute? = { _ in nil }
    ) {
        self.userID = userID
        sampler = Sampler(ratio: ratio)
        self.isExported = isExported
        (exporterCalls, exporter) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
    }

    // MARK: Requests

    /// Decides whether to trace a request; if so, returns the context of its span.
    ///
    /// - Parameter parent: The context that the caller has sent.
    public func context(
        after parent: TraceContext?, from caller: Caller, at start: Moment
    ) -> TraceContext? {
        guard let parent else {
            return sampler.takes(traceBeginningAt: start - origin) ? .root(isSampled: true) : nil
        }
        guard parent.isSampled else { return nil }
        let isTaken =
            switch caller {
            case .server: true
            case .client: state.withLock { $0.wishes.allows(at: start - origin) }
            case .unknown: false
            }
        return isTaken || sampler.takes(parent.trace) ? parent.child() : nil
    }

    /// The context for the span of a failed request that is not traced; `nil` if there were too many.
    public func contextOfError(after parent: TraceContext?) -> TraceContext? {
        let now = Moment.now - origin
        guard state.withLock({ $0.errors.allows(at: now) }) else { return nil }
        return parent?.child() ?? .root(isSampled: false)
    }

    /// The context for one of many operations in a request; `nil` if the last second had enough of them.
    ///
    /// Without the limit, a long stream would fill the memory with its spans.
    public func limited(_ context: TraceContext?) -> TraceContext? {
        guard let context, context.isSampled else { return nil }
        let now = Moment.now - origin
        return state.withLock { $0.parts.allows(at: now) } ? context : nil
    }

    // MARK: Spans

    /// Keeps a span.
    public func add(_ span: SpanRecord) { add([span]) }

    /// Keeps spans.
    public func add(_ spans: [SpanRecord]) {
        let isFull = state.withLock { state in
            for span in spans { state.memory.add(span) }
            guard isExported else { return false }
            let taken = spans.prefix(Self.queueMax - state.queue.count)
            state.counts.overflowed += spans.count - taken.count
            state.queue += taken
            return state.queue.count >= Self.batchMax
        }
        if isFull { callExporter() }
    }

    /// The remembered spans of a trace, by start.
    public func spans(of trace: TraceID) -> [SpanRecord] {
        state.withLock { $0.memory.spans { $0.context.trace == trace } }.sorted {
            $0.start < $1.start
        }
    }

    /// The remembered spans of requests, the latest first.
    ///
    /// - Parameter attribute: One that the spans must have; `nil` for all spans.
    package func requests(with attribute: SpanRecord.Attribute?) -> [SpanRecord] {
        state.withLock { $0.memory.spans { $0.kind == .server } }
            .filter { span in
                attribute.map { wanted in span.attributes.contains { $0 == wanted } } ?? true
            }
            .sorted { $0.start > $1.start }
    }

    // MARK: Export

    /// Has the exporter send the spans that wait.
    func callExporter() { exporter.yield() }

    /// Ends the exporter, once it has sent the spans that wait.
    public func finish() { exporter.finish() }

    /// Removes up to ``batchMax`` spans from the queue, the oldest first.
    func takeBatch() -> [SpanRecord] {
        state.withLock { state in
            let batch = Array(state.queue.prefix(Self.batchMax))
            state.queue.removeFirst(batch.count)
            return batch
        }
    }

    /// Counts spans that a collector has taken, and those that it did not take.
    func count(exported: Int, refused: Int) {
        state.withLock { state in
            state.counts.exported += exported
            state.counts.refused += refused
        }
    }

    /// The fate of the spans so far.
    public var counts: Counts { state.withLock { $0.counts } }
}

extension Moment {
    /// The time in nanoseconds since the Unix epoch.
    public var sinceEpoch: Int64 {
        Int64(DefaultTracerClock.now.nanosecondsSinceEpoch) - (Moment.now - self)
    }
}
