// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// When the records of a partition arrived, by a clock of this server that never jumps.
///
/// ```
/// offsets   0 ─────── 80 ───────── 200 ── 210 ──────▶ end
/// spans       8:00–8:20  8:20–8:21    9:13
/// ```
///
/// A span covers the offsets from the end of the one before it. Records that arrive within 100 ms share
/// a span, and old spans are joined, up to 4 % of their age: the middle of a span is then within 50 ms
/// or 2 % of the age of each of its records. So their number grows with the logarithm of the time, and
/// 768 spans, 18 KiB, cover months.
struct ArrivalTimes: Sendable, Equatable {
    struct Span: Sendable, Equatable {
        /// The offset after the last record.
        var end: Offset
        /// The times between which the records arrived, in milliseconds.
        var first: Int64
        var last: Int64

        /// Whether the times are so close that their middle will do.
        func isNarrow(at now: Int64) -> Bool { isNarrow(at: now, part: ArrivalTimes.parts[0]) }

        fileprivate func isNarrow(at now: Int64, part: Int64) -> Bool {
            last - first <= max(ArrivalTimes.shortMax, (now - last) / part)
        }
    }

    static let spansMax = 768
    /// The number of new spans after which old ones are joined.
    private static let thinningStep = 32
    /// The length of a span that is always short enough, in milliseconds.
    private static let shortMax: Int64 = 100
    /// The parts of its age that a span may last.
    ///
    /// The first one always does for some days, and for months unless the load changes in the least
    /// favourable way.
    fileprivate static let parts: [Int64] = [25, 12, 6, 3, 1]
    /// The first time of records that were there before anything was noted.
    static let unknown = Int64.min / 4

    private(set) var spans: [Span] = []
    /// The number of spans at which they are joined next.
    private var thinningCount = thinningStep

    init(_ spans: [Span] = []) { self.spans = spans }

    /// The offset after the last record whose arrival was noted.
    var end: Offset { spans.last?.end ?? .zero }

    /// Notes that the records before `end` have arrived.
    ///
    /// - Parameter isLate: Whether they may have been on other servers, or in the files, for some time.
    mutating func note(_ end: Offset, at now: Int64, isLate: Bool = false) {
        guard end > self.end else { return }
        let first = isLate ? spans.last?.last ?? Self.unknown : now
        if let last = spans.last, now - last.first <= Self.shortMax {
            spans[spans.count - 1] = Span(end: end, first: last.first, last: max(last.last, now))
            return
        }
        if spans.count >= thinningCount { thin(at: now) }
        spans.append(Span(end: end, first: first, last: now))
    }

    /// Forgets the records from an offset on.
    mutating func cut(to end: Offset) {
        guard !spans.isEmpty, end < self.end else { return }
        let kept = spans.partitionPoint { $0.end <= end }
        let start = kept > 0 ? spans[kept - 1].end : .zero
        if start < end { spans[kept].end = end }
        spans.removeLast(spans.count - kept - (start < end ? 1 : 0))
    }

    /// The span with the record at an offset; `nil` if its arrival was not noted.
    func span(of offset: Offset) -> Span? {
        let number = spans.partitionPoint { $0.end <= offset }
        return number < spans.count ? spans[number] : nil
    }

    /// Joins the spans that stay narrow, and others until an eighth of the room is free.
    private mutating func thin(at now: Int64) {
        var joined = spans
        for part in Self.parts {
            joined = Self.joining(joined, at: now, part: part)
            if joined.count <= Self.spansMax / 8 * 7 { break }
        }
        thinningCount = min(Self.spansMax, joined.count + Self.thinningStep)
        // An array that grows by itself doubles its memory.
        spans = []
        spans.reserveCapacity(thinningCount)
        spans.append(contentsOf: joined)
    }

    private static func joining(_ spans: [Span], at now: Int64, part: Int64) -> [Span] {
        var joined: [Span] = []
        joined.reserveCapacity(spans.count)
        for span in spans {
            if let before = joined.last {
                let both = Span(end: span.end, first: before.first, last: span.last)
                if both.isNarrow(at: now, part: part) {
                    joined[joined.count - 1] = both
                    continue
                }
            }
            joined.append(span)
        }
        return joined
    }
}
