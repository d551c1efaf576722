// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import GroupCore

/// The in-flight records of a share partition, as a list of spans.
///
/// A span is a range of offsets whose records have the same delivery state.
///
/// Invariant: the spans are ascending and not empty, and adjacent spans have different states.
struct InFlightRecords: Sendable {
    /// The delivery state of an in-flight record.
    struct DeliveryState: Sendable, Equatable {
        var status = ShareState.Status.available
        /// The number of completed deliveries.
        var deliveries: Int16 = 0
        /// The number of the partition's records that the latest delivery of these records had.
        var deliverySize: Int32 = 1
        /// The id of the share session that has acquired the records.
        var lockOwner: UInt64?
        /// When the acquisition lock or the redelivery backoff expires; `nil` if the records have
        /// neither.
        var deadline: Int64?

        var isDeliverable: Bool { status == .available && lockOwner == nil }
        /// The same records as available ones, without a lock or a backoff.
        var unlocked: DeliveryState {
            DeliveryState(deliveries: deliveries, deliverySize: deliverySize)
        }

        func hasExpired(at now: Int64) -> Bool { deadline.map { $0 <= now } ?? false }
    }

    /// A range of offsets whose records have the same delivery state.
    struct Span: Sendable {
        var offsets: Range<Int64>
        var state: DeliveryState
    }

    /// The spans, in offset order.
    private(set) var spans: [Span] = []
    private(set) var recordCount = 0

    /// The spans that overlap a range of offsets.
    func overlapping(_ offsets: Range<Int64>) -> ArraySlice<Span> {
        let first = spans.partitionPoint { $0.offsets.upperBound <= offsets.lowerBound }
        return spans[first...].prefix { $0.offsets.overlaps(offsets) }
    }

    /// Appends records after the last span.
    mutating func append(_ offsets: Range<Int64>, _ state: DeliveryState) {
        guard !offsets.isEmpty else { return }
        recordCount += offsets.count
        guard let last = spans.last else {
            return spans.append(Span(offsets: offsets, state: state))
        }
        precondition(last.offsets.upperBound <= offsets.lowerBound, "\(offsets) is in flight twice")
        if last.offsets.upperBound == offsets.lowerBound, last.state == state {
            spans[spans.count - 1].offsets = last.offsets.lowerBound..<offsets.upperBound
        } else {
            spans.append(Span(offsets: offsets, state: state))
        }
    }

    /// Replaces the states of the records in a range.
    ///
    /// If `change` returns `nil` for a span, its records are removed and no longer in flight.
    ///
    /// - Returns: Whether any state has changed.
    @discardableResult
    mutating func update(
        _ offsets: Range<Int64> = 0..<Int64.max, _ change: (Span) -> DeliveryState?
    )
        -> Bool
    {
        let found = overlapping(offsets).indices
        guard !found.isEmpty else { return false }
        // Include both neighbouring spans, which may merge with the changed spans.
        let indices = max(0, found.lowerBound - 1)..<min(spans.count, found.upperBound + 1)
        var new = InFlightRecords()
        var hasChanged = false
        for span in spans[indices] {
            recordCount -= span.offsets.count
            let part = offsets.clamped(to: span.offsets)
            let state = part.isEmpty ? span.state : change(Span(offsets: part, state: span.state))
            hasChanged = hasChanged || state != span.state
            new.append(span.offsets.lowerBound..<part.lowerBound, span.state)
            if let state { new.append(part, state) }
            new.append(part.upperBound..<span.offsets.upperBound, span.state)
        }
        recordCount += new.recordCount
        spans.replaceSubrange(indices, with: new.spans)
        return hasChanged
    }

    func checkInvariants() {
        precondition(
            recordCount == spans.reduce(0) { $0 + $1.offsets.count },
            "the count of \(recordCount) records in flight differs from the spans")
        for span in spans {
            precondition(!span.offsets.isEmpty, "the span at \(span.offsets) is empty")
        }
        for (left, right) in zip(spans, spans.dropFirst()) {
            precondition(
                left.offsets.upperBound <= right.offsets.lowerBound,
                "the span \(right.offsets) does not follow \(left.offsets)")
            precondition(
                left.offsets.upperBound < right.offsets.lowerBound || left.state != right.state,
                "the equal spans \(left.offsets) and \(right.offsets) are not merged")
        }
    }
}
