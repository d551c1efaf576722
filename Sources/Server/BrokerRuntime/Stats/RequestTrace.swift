// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Callers
internal import Faults
public import Meters
public import Traces

/// The place of a request among the traces.
public struct RequestTrace: Sendable {
    /// A request without a trace.
    public static let none = RequestTrace()

    /// The context that the caller has sent; `nil` for none.
    public var parent: TraceContext?
    /// The context of the request's own span; `nil` if the request is not traced.
    public var span: TraceContext?
    /// The spans of other traces that have led to the request.
    public var links: [TraceContext] = []

    /// The context for whatever the request leads to.
    ///
    /// Its flag says whether this server traces the request, whatever the caller wishes.
    public var context: TraceContext? { span ?? parent?.unsampled }
}

extension RequestWatch {
    /// Decides whether to trace a request that begins.
    ///
    /// - Parameter caller: The sender; asked only if it wants to be traced.
    public func trace(
        after parent: TraceContext? = nil, from caller: () -> SpanRecorder.Caller = { .unknown },
        since start: Moment
    ) -> RequestTrace {
        let kind = parent?.isSampled == true ? caller() : .unknown
        return RequestTrace(
            parent: parent, span: traces.context(after: parent, from: kind, at: start))
    }

    /// Adds the span of a request that is traced, or that has failed because of the server.
    ///
    /// - Parameters:
    ///   - name: The full name of the request.
    ///   - code: The stable code of the error, if the request failed.
    func addSpan(
        of trace: RequestTrace, _ name: () -> String, _ service: Service, by caller: Caller,
        since start: Moment, duration: Int64, code: String?
    ) {
        let error = code.flatMap { Self.isFailure(ofServer: $0) ? $0 : nil }
        guard
            let context = trace.span
                ?? error.flatMap({ _ in traces.contextOfError(after: trace.parent) })
        else { return }
        let name = name()
        var attributes: [SpanRecord.Attribute] = [
            ("rpc.system.name", .text(service.rawValue)), ("rpc.method", .text(name)),
            ("client.address", .text(caller.host)),
        ]
        if caller.principal.proof != .nothing, let user = traces.userID(caller.principal.name) {
            attributes.append(user)
        }
        if let code { attributes.append(("error.type", .text(code))) }
        traces.add(
            SpanRecord(
                name, context, parent: trace.parent?.span, kind: .server, start: start.sinceEpoch,
                duration: duration, attributes: attributes, error: error, links: trace.links))
    }

    /// Whether an error is the server's, and not its client's.
    public static func isFailure(ofServer code: String) -> Bool {
        // Errors without a stable code are those of the transport, or HTTP's.
        guard let code = ErrorCode(text: code) else {
            return code != "cancelled" && !code.hasPrefix("HTTP-4")
        }
        return (2000..<4000).contains(code.rawValue)
    }
}
