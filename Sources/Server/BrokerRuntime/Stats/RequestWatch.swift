// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import Callers
internal import Logging
public import Meters
internal import Synchronization
public import Traces

/// Watches the requests of clients: how long they take, which fail, and the log of requests.
///
/// Any thread may call.
public final class RequestWatch: Sendable {
    /// The protocol of a request.
    public enum Service: String, Sendable {
        case kafka
        case grpc
        case http
    }

    /// A kind of request, with the durations of all of its requests.
    ///
    /// Frequent callers keep it, so that a request costs no lookup.
    public struct Kind: Sendable {
        let service: Service
        let name: String
        /// How long the requests took.
        public let durations: DurationMeter
    }

    private struct Name: Hashable {
        var service: Service
        var name: String
    }

    private let meters: ServerMeters
    /// Keeps the spans of the requests.
    public let traces: SpanRecorder
    private let logger: Logger
    private let known = Mutex<[Name: Kind]>([:])
    private let isLogging = Atomic(false)
    private let count = Atomic<Int64>(0)
    private let failures = Atomic<Int64>(0)

    init(_ meters: ServerMeters, _ traces: SpanRecorder, logger: Logger) {
        self.meters = meters
        self.traces = traces
        self.logger = logger
    }

    /// The number of requests that were answered, and of errors in them.
    public var counts: (requests: Int64, failures: Int64) {
        (count.load(ordering: .relaxed), failures.load(ordering: .relaxed))
    }

    /// Whether each request has a line in the server's log.
    public func setLogging(_ isOn: Bool) { isLogging.store(isOn, ordering: .relaxed) }

    /// The kind of requests with a name in their protocol.
    public func kind(_ name: String, _ service: Service) -> Kind {
        known.withLock { known in
            let key = Name(service: service, name: name)
            if let kind = known[key] { return kind }
            let kind = Kind(
                service: service, name: name,
                durations: meters.requests(name, of: service.rawValue))
            known[key] = kind
            return kind
        }
    }

    /// Notes the end of a request.
    ///
    /// - Parameters:
    ///   - fullName: The name of the request with that of its service, if it has one.
    ///   - trace: The place of the request among the traces.
    ///   - waited: Nanoseconds in which the request waited for records, as its client had asked.
    ///   - isStream: Whether the request lasts as long as the client likes, so that its duration says
    ///     nothing.
    ///   - code: The stable code of the error, if the request failed.
    ///   - partCode: The code of an error in a part of the request, which ``countError(_:in:_:)`` has
    ///     counted.
    public func end(
        _ kind: Kind, fullName: @autoclosure () -> String? = nil, of caller: Caller,
        trace: RequestTrace = .none, since start: Moment, waited: Int64 = 0,
        isStream: Bool = false, code: String? = nil, partCode: String? = nil
    ) {
        let duration = Moment.now - start
        let id = trace.span?.trace.text
        if !isStream { kind.durations.record(nanoseconds: duration - waited, trace: id) }
        let error = code ?? partCode
        if trace.span != nil || error != nil {
            addSpan(
                of: trace, { fullName() ?? kind.name }, kind.service, by: caller, since: start,
                duration: duration, code: error)
        }
        count.wrappingAdd(1, ordering: .relaxed)
        if let code { countError(code, in: kind.name, kind.service) }
        guard isLogging.load(ordering: .relaxed) else { return }
        var metadata: Logger.Metadata = [
            "category": "request", "protocol": "\(kind.service)", "client": "\(caller.host)",
            "principal": "\(caller.principal.name)",
            "microseconds": .stringConvertible(duration / 1000),
        ]
        if let id = id ?? trace.parent?.trace.text { metadata["trace"] = "\(id)" }
        if let error { metadata["err_code"] = "\(error)" }
        logger.info("\(kind.name)", metadata: metadata)
    }

    /// Counts a request, or a part of one, that failed.
    public func countError(_ code: String, in name: String, _ service: Service) {
        failures.wrappingAdd(1, ordering: .relaxed)
        meters.countError(code, in: name, of: service.rawValue)
    }
}
