// SPDX-License-Identifier: Apache-2.0

/// The latest spans, up to a limit.
struct SpanMemory: Sendable {
    private let countMax: Int
    private var spans: [SpanRecord] = []
    /// The place of the oldest span, once the memory is full.
    private var oldest = 0

    init(countMax: Int) { self.countMax = countMax }

    /// Adds a span, in place of the oldest one if the memory is full.
    mutating func add(_ span: SpanRecord) {
        guard spans.count == countMax else { return spans.append(span) }
        spans[oldest] = span
        oldest = (oldest + 1) % countMax
    }

    /// The spans that meet a condition, in no order.
    func spans(where isIncluded: (SpanRecord) -> Bool) -> [SpanRecord] { spans.filter(isIncluded) }
}
