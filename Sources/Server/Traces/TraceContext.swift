// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The id of a trace: 16 bytes that are not all zero.
public struct TraceID: Hashable, Sendable {
    let high: UInt64
    let low: UInt64

    init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Parses 32 hexadecimal digits in lower case.
    public init?(_ text: String) {
        var digits = Array(text.utf8)[...]
        guard digits.count == 32, let high = digits.takeNumber(digits: 16),
            let low = digits.takeNumber(digits: 16), high | low != 0
        else { return nil }
        self.init(high: high, low: low)
    }

    /// 32 hexadecimal digits.
    public var text: String {
        Hexadecimal.text(high, digits: 16) + Hexadecimal.text(low, digits: 16)
    }
}

/// A place in a trace, which further spans can belong to: W3C's Trace Context.
public struct TraceContext: Hashable, Sendable {
    /// The header that carries a context, in gRPC's metadata and in records.
    public static let header = "traceparent"

    public let trace: TraceID
    /// The id of the span, which is not 0.
    public let span: UInt64
    /// Whether the trace is recorded.
    public let isSampled: Bool
    /// The entries of tracing vendors, which child spans inherit; `nil` for none.
    public var state: TraceState?

    init(trace: TraceID, span: UInt64, isSampled: Bool, state: TraceState? = nil) {
        self.trace = trace
        self.span = span
        self.isSampled = isSampled
        self.state = state
    }

    /// A new span, in a trace of its own.
    public static func root(isSampled: Bool) -> TraceContext {
        TraceContext(
            trace: TraceID(high: .random(in: 1...(.max)), low: .random(in: 1...(.max))),
            span: .random(in: 1...(.max)), isSampled: isSampled)
    }

    /// A new span in the same trace.
    public func child() -> TraceContext {
        TraceContext(
            trace: trace, span: .random(in: 1...(.max)), isSampled: isSampled, state: state)
    }

    /// The same place, in a trace that is not recorded.
    public var unsampled: TraceContext {
        TraceContext(trace: trace, span: span, isSampled: false, state: state)
    }

    /// Parses the value of a `traceparent` header; `nil` if it is invalid.
    ///
    ///     00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
    ///     version-trace-span-flags
    ///
    /// Later versions may have more fields, which are ignored.
    public init?(_ header: String) {
        var header = header
        let context = header.withUTF8 { TraceContext($0) }
        guard let context else { return nil }
        self = context
    }

    /// Parses the value of a record's header.
    public init?(_ header: [UInt8]) {
        guard let context = header.withUnsafeBufferPointer({ TraceContext($0) }) else { return nil }
        self = context
    }

    private init?(_ header: UnsafeBufferPointer<UInt8>) {
        var rest = header[...]
        guard let version = rest.takeNumber(digits: 2), version != 0xff, rest.takeDash(),
            let high = rest.takeNumber(digits: 16), let low = rest.takeNumber(digits: 16),
            high | low != 0, rest.takeDash(),
            let span = rest.takeNumber(digits: 16), span != 0, rest.takeDash(),
            let flags = rest.takeNumber(digits: 2),
            rest.isEmpty || version > 0 && rest.takeDash()
        else { return nil }
        self.init(trace: TraceID(high: high, low: low), span: span, isSampled: flags & 1 != 0)
    }

    /// The value of a `traceparent` header.
    public var text: String { "00-\(trace.text)-\(spanText)-\(isSampled ? "01" : "00")" }

    /// The id of the span: 16 hexadecimal digits.
    public var spanText: String { Hexadecimal.text(span, digits: 16) }
}

extension RandomAccessCollection<UInt8> where Self == SubSequence {
    /// Removes hexadecimal digits in lower case from the beginning; `nil` if there are none.
    fileprivate mutating func takeNumber(digits: Int) -> UInt64? {
        guard count >= digits else { return nil }
        var number: UInt64 = 0
        for byte in prefix(digits) {
            switch byte {
            case UInt8(ascii: "0")...UInt8(ascii: "9"):
                number = number << 4 | UInt64(byte - UInt8(ascii: "0"))
            case UInt8(ascii: "a")...UInt8(ascii: "f"):
                number = number << 4 | UInt64(byte - UInt8(ascii: "a") + 10)
            default: return nil
            }
        }
        self = dropFirst(digits)
        return number
    }

    fileprivate mutating func takeDash() -> Bool {
        guard first == UInt8(ascii: "-") else { return false }
        self = dropFirst()
        return true
    }
}
