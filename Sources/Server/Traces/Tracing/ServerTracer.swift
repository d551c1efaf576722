// SPDX-License-Identifier: Apache-2.0

internal import Meters
public import Tracing

/// The tracer of a server for libraries that use swift-distributed-tracing, such as Hummingbird.
///
/// A program that runs a broker may use its tracer for all libraries:
///
///     InstrumentationSystem.bootstrap(ServerTracer(broker.requests.traces))
public struct ServerTracer: Tracer {
    private let recorder: SpanRecorder

    /// A tracer whose spans a recorder keeps.
    public init(_ recorder: SpanRecorder) { self.recorder = recorder }

    public func startSpan<Instant: TracerInstant>(
        _ operationName: String, context: @autoclosure () -> InstrumentationContext,
        ofKind kind: SpanKind, at instant: @autoclosure () -> Instant, function: String,
        file fileID: String, line: UInt
    ) -> ServerSpan {
        var context = context()
        let parent = context.trace
        let own: TraceContext
        if let parent {
            own = parent.child()
        } else {
            own =
                recorder.context(after: nil, from: .unknown, at: .now) ?? .root(isSampled: false)
        }
        context.trace = own
        return ServerSpan(
            SpanRecord(
                operationName, own, parent: parent?.span, kind: SpanRecord.Kind(kind),
                start: own.isSampled ? Int64(clamping: instant().nanosecondsSinceEpoch) : 0,
                duration: 0),
            context, recorder)
    }

    /// Does nothing: the exporter sends the spans within seconds.
    public func forceFlush() {}

    public func extract<Carrier, Extract: Extractor>(
        _ carrier: Carrier, into context: inout InstrumentationContext, using extractor: Extract
    ) where Extract.Carrier == Carrier {
        guard let header = extractor.extract(key: TraceContext.header, from: carrier),
            var parent = TraceContext(header)
        else { return }
        parent.state = extractor.extract(key: TraceState.header, from: carrier)
            .flatMap { TraceState($0.utf8) }
        let isTaken = recorder.context(after: parent, from: .client, at: .now) != nil
        context.trace = isTaken ? parent : parent.unsampled
    }

    public func inject<Carrier, Inject: Injector>(
        _ context: InstrumentationContext, into carrier: inout Carrier, using injector: Inject
    ) where Inject.Carrier == Carrier {
        guard let trace = context.trace else { return }
        injector.inject(trace.text, forKey: TraceContext.header, into: &carrier)
        if let state = trace.state {
            injector.inject(state.text, forKey: TraceState.header, into: &carrier)
        }
    }
}

extension InstrumentationContext {
    private enum Key: InstrumentationContextKey {
        typealias Value = TraceContext
    }

    /// The trace that the work belongs to; `nil` for none.
    public var trace: TraceContext? {
        get { self[Key.self] }
        set { self[Key.self] = newValue }
    }
}

extension SpanRecord.Kind {
    fileprivate init(_ kind: SpanKind) {
        self =
            switch kind {
            case .server: .server
            case .client: .client
            case .producer: .producer
            case .consumer: .consumer
            case .internal: .internal
            }
    }
}
