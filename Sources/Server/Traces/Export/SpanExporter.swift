// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A collector of spans, over one of OTLP's protocols.
public protocol SpanCollector: Sendable {
    /// Sends an `ExportTraceServiceRequest`.
    func send(_ request: [UInt8]) async -> ExportOutcome
}

/// A collector's answer to a request.
public enum ExportOutcome: Sendable, Equatable {
    /// The collector has taken the spans, except for some.
    case taken(refused: Int)
    /// The collector may take the same spans later, after a time that it may have named.
    case busy(String, retryAfter: Duration?)
    /// The collector will never take these spans.
    case refused(String)
}

/// Sends the spans of a recorder to a collector, in batches.
///
/// The recorder's queue is the only buffer: spans are dropped while the collector does not keep up.
public struct SpanExporter: Sendable {
    /// The number of times that a batch is sent before it is dropped.
    static let attemptsMax = 5
    /// The longest wait that a collector can ask for.
    static let pauseMax = Duration.seconds(30)

    private let recorder: SpanRecorder
    private let messages: TraceExport
    private let collector: any SpanCollector
    private let interval: Duration
    private let firstPause: Duration
    private let onLoss: @Sendable (_ count: Int, _ reason: String) -> Void

    /// Creates an exporter.
    ///
    /// - Parameters:
    ///   - interval: The time after which a batch is sent that is not full.
    ///   - firstPause: The mean pause before a batch is sent again; it doubles each time.
    ///   - onLoss: Called with the number of spans that were dropped after an error.
    public init(
        _ recorder: SpanRecorder, as messages: TraceExport, to collector: any SpanCollector,
        interval: Duration = .seconds(5), firstPause: Duration = .seconds(1),
        onLoss: @escaping @Sendable (_ count: Int, _ reason: String) -> Void
    ) {
        self.recorder = recorder
        self.messages = messages
        self.collector = collector
        self.interval = interval
        self.firstPause = firstPause
        self.onLoss = onLoss
    }

    /// Sends spans until ``SpanRecorder/finish()``, and then those that are left.
    public func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                do {
                    while true {
                        // Spans that do not fill a batch are due at this interval.
                        try await Task.sleep(for: interval)
                        recorder.callExporter()
                    }
                } catch {
                    // The exporter has ended.
                }
            }
            for await _ in recorder.exporterCalls { await sendAll(attemptsMax: Self.attemptsMax) }
            await sendAll(attemptsMax: 1)
            group.cancelAll()
        }
    }

    private func sendAll(attemptsMax: Int) async {
        while true {
            let batch = recorder.takeBatch()
            guard !batch.isEmpty else { return }
            await send(batch, attemptsMax: attemptsMax)
        }
    }

    private func send(_ batch: [SpanRecord], attemptsMax: Int) async {
        let request = messages.request(batch)
        // Twice the longest sleep, so that the jitter never shortens a pause at the limit.
        var backoff = Backoff(first: firstPause, limit: Self.pauseMax * 2)
        for attempt in 1...attemptsMax {
            switch await collector.send(request) {
            case .taken(let refused):
                let refused = min(max(0, refused), batch.count)
                recorder.count(exported: batch.count - refused, refused: refused)
                if refused > 0 { onLoss(refused, "the collector rejected the spans") }
                return
            case .refused(let reason): return drop(batch, reason)
            case .busy(let reason, let wanted):
                guard attempt < attemptsMax else { return drop(batch, reason) }
                // The jitter keeps servers apart that have failed together.
                let pause = backoff.next() * Double.random(in: 0.5...1.5)
                do {
                    try await Task.sleep(for: min(wanted ?? pause, Self.pauseMax))
                } catch {
                    return drop(batch, reason)
                }
            }
        }
    }

    private func drop(_ batch: [SpanRecord], _ reason: String) {
        recorder.count(exported: 0, refused: batch.count)
        onLoss(batch.count, reason)
    }
}
