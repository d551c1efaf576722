// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore

/// The delivery state of a partition's records for one share group.
///
/// ```
///         ┌──── backoff ends ──── delayed ◀── released, or the lock expires
///         ▼                                     │
/// ──▶ available ───────────────────────────▶ acquired ──accepted──▶ finished
///                                               │                      ▲
///               rejected, or the last delivery  └──▶ archiving ────────┘ dead letter
/// ```
///
/// Only the records in flight are stored, so the limit on their number bounds the memory.
/// Invariant: an offset below ``endOffset`` that is not in ``inFlight`` is finished, and is never
/// in flight again.
struct SharePartition: Sendable {
    /// The offsets that are ready for delivery, which a share session reads from the log next.
    struct DeliverableRange {
        var offsets: Range<Int64>
        /// The limit of a delivery that begins with these records, which has no others.
        var narrowing: Narrowing?
        /// Whether the records were delivered before.
        ///
        /// A fetch returns such records at once, without waiting for its minimum number of bytes.
        var isRedelivery = false
    }

    private(set) var settings: ShareSettings
    /// The first offset that was never delivered or skipped.
    private(set) var endOffset: Int64
    /// The records in flight, with their states.
    private(set) var inFlight = InFlightRecords()
    /// Counts the rejected records, the records that reached the delivery limit, and the dead
    /// letters.
    private(set) var counts: ShareState.Counts

    /// Creates the partition from its stored state, and restarts the redelivery backoffs.
    ///
    /// - Parameter truncationOffset: The offset from which the log may have been truncated since
    ///   the state was stored.
    init(
        _ stored: ShareState, truncatedAt truncationOffset: Int64, _ settings: ShareSettings,
        at now: Int64
    ) {
        self.settings = settings
        endOffset = min(stored.end, truncationOffset)
        counts = stored.counts
        for span in stored.spans {
            // The size of a delivery is not stored, and that of the span comes closest.
            var state = InFlightRecords.DeliveryState(
                status: span.status, deliveries: span.deliveries,
                deliverySize: Int32(span.offsets.count))
            if span.status == .delayed {
                state.deadline = now + settings.backoff(afterDeliveries: span.deliveries)
            }
            inFlight.append(span.offsets.clamped(to: 0..<endOffset), state)
        }
    }

    /// Copies the durable part of the state, which excludes acquisition locks, into `state`.
    func copyDurableState(to state: inout ShareState) {
        state.end = endOffset
        state.counts = counts
        state.spans = inFlight.spans.map {
            ShareState.Span($0.offsets, $0.state.status, deliveries: $0.state.deliveries)
        }
    }

    /// Applies new settings.
    ///
    /// If the redelivery backoff has become shorter, records that already wait are redelivered
    /// sooner too.
    mutating func updateSettings(_ settings: ShareSettings, at now: Int64) {
        guard settings != self.settings else { return }
        self.settings = settings
        inFlight.update { span in
            guard span.state.status == .delayed, let deadline = span.state.deadline else {
                return span.state
            }
            var state = span.state
            state.deadline = min(
                deadline, now + settings.backoff(afterDeliveries: state.deliveries))
            return state
        }
    }

    /// The earliest time at which an acquisition lock or a redelivery backoff expires.
    var nextDeadline: Int64? { inFlight.spans.lazy.compactMap(\.state.deadline).min() }

    // MARK: Acquiring

    /// The next records to deliver; `nil` if there are none.
    ///
    /// - Parameters:
    ///   - readEnd: The offset after the last readable record.
    ///   - inFlightLimit: The maximum number of records in flight.
    func nextDeliverableRange(before readEnd: Int64, inFlightLimit: Int) -> DeliverableRange? {
        let returned = inFlight.spans.lazy.filter {
            $0.state.isDeliverable && $0.offsets.lowerBound < readEnd
        }
        if let first = returned.first, let last = returned.last {
            let narrowing = Narrowing(for: first.state, deliveryLimit: settings.deliveryLimit)
            let end =
                narrowing?.recordsMax == 1
                ? first.offsets.lowerBound + 1 : last.offsets.upperBound
            return DeliverableRange(
                offsets: first.offsets.lowerBound..<end, narrowing: narrowing, isRedelivery: true)
        }
        let count = min(readEnd - endOffset, Int64(inFlightLimit - inFlight.recordCount))
        return count > 0 ? DeliverableRange(offsets: endOffset..<(endOffset + count)) : nil
    }

    /// Skips offsets that have no record to deliver, such as offsets removed by compaction.
    ///
    /// A skipped offset counts as finished, and is never delivered.
    ///
    /// Acquired records, and records that wait for their dead letter, stay in flight.
    ///
    /// - Returns: Whether the state has changed.
    @discardableResult
    mutating func skipOffsets(_ offsets: Range<Int64>) -> Bool {
        let movesEnd = offsets.contains(endOffset)
        if movesEnd { endOffset = offsets.upperBound }
        let hasChanged = inFlight.update(offsets) {
            $0.state.lockOwner != nil || $0.state.status.isArchiving ? $0.state : nil
        }
        return hasChanged || movesEnd
    }

    /// Acquires the deliverable records in a range of offsets, as far as the limits allow.
    ///
    /// The range must lie within one record batch.
    mutating func acquire(
        _ batch: Range<Int64>, inFlightLimit: Int, into acquisition: inout Acquisition
    ) {
        func lock(_ offsets: Range<Int64>, deliveries: Int16) -> InFlightRecords.DeliveryState {
            acquisition.add(offsets, deliveryCount: deliveries + 1)
            return .init(
                deliveries: deliveries, lockOwner: acquisition.sessionID,
                deadline: acquisition.lockDeadline)
        }
        for span in inFlight.overlapping(batch) where span.state.isDeliverable {
            let narrowing = Narrowing(for: span.state, deliveryLimit: settings.deliveryLimit)
            if acquisition.recordCount == 0 { acquisition.narrowing = narrowing }
            guard narrowing?.deliveries == acquisition.narrowing?.deliveries else { continue }
            let taken = span.offsets.clamped(to: batch).prefix(acquisition.recordRoom)
            inFlight.update(taken) { lock($0.offsets, deliveries: $0.state.deliveries) }
        }
        let room = min(inFlightLimit - inFlight.recordCount, acquisition.recordRoom)
        if acquisition.narrowing == nil, batch.contains(endOffset), room > 0 {
            let taken = (endOffset..<batch.upperBound).prefix(room)
            inFlight.append(taken, lock(taken, deliveries: 0))
            endOffset = taken.upperBound
        }
    }

    /// Notes that records were acquired together, for the ``Narrowing`` of their next delivery.
    mutating func noteDelivery(of acquired: [AcquiredRecords]) {
        let size = Int32(acquired.reduce(0) { $0 + $1.offsets.count })
        for records in acquired {
            inFlight.update(records.offsets) { span in
                var state = span.state
                state.deliverySize = size
                return state
            }
        }
    }

    // MARK: Ending deliveries

    /// Applies a session's acknowledgements; if any is invalid, throws and applies none.
    mutating func acknowledge(
        _ ranges: [Acknowledgement.ValidatedRange], by sessionID: UInt64, at now: Int64
    )
        throws(ShareError)
    {
        for range in ranges where range.kind != .gap {
            let heldCount = inFlight.overlapping(range.offsets).reduce(0) {
                $0
                    + ($1.state.lockOwner == sessionID
                        ? $1.offsets.clamped(to: range.offsets).count : 0)
            }
            guard heldCount == range.offsets.count else {
                throw .invalidRecordState(
                    "the member does not hold the offsets \(range.offsets.lowerBound) to "
                        + "\(range.offsets.upperBound - 1): their lock has ended")
            }
            guard range.kind != .renew || settings.allowsRenewal else {
                throw .invalidRecordState("\(GroupConfigKey.lockRenewal.rawValue) is false")
            }
        }
        for range in ranges {
            endLocks(range.offsets, as: range.kind, at: now) { $0.lockOwner == sessionID }
        }
    }

    /// Releases the records that a session has acquired; returns whether it had any.
    mutating func releaseRecords(of sessionID: UInt64, at now: Int64) -> Bool {
        endLocks(0..<endOffset, as: .release, at: now) { $0.lockOwner == sessionID }
    }

    /// Makes a session's acquired records available again, with unchanged delivery counts.
    ///
    /// A leader failover has the same effect.
    mutating func unlockRecords(of sessionID: UInt64) {
        inFlight.update {
            $0.state.lockOwner == sessionID ? $0.state.unlocked : $0.state
        }
    }

    /// Ends the acquisition locks and redelivery backoffs that have expired; returns whether there
    /// were any.
    mutating func expireLocksAndBackoffs(at now: Int64) -> Bool {
        guard let nextDeadline, nextDeadline <= now else { return false }
        endLocks(0..<endOffset, as: .release, at: now) {
            $0.lockOwner != nil && $0.hasExpired(at: now)
        }
        inFlight.update {
            $0.state.hasExpired(at: now) ? $0.state.unlocked : $0.state
        }
        return true
    }

    /// Applies an acknowledgement of `kind` to the locked records that `isSelected` chooses.
    ///
    /// - Returns: Whether any record's state has changed.
    @discardableResult
    private mutating func endLocks(
        _ offsets: Range<Int64>, as kind: Acknowledgement.Kind, at now: Int64,
        where isSelected: (InFlightRecords.DeliveryState) -> Bool
    ) -> Bool {
        inFlight.update(offsets) { span in
            guard isSelected(span.state) else { return span.state }
            var state = span.state.unlocked
            state.deliveries = min(state.deliveries + 1, .max - 1)
            switch kind {
            case .accept, .gap: return nil
            case .renew:
                state = span.state
                state.deadline = now + settings.lockDuration
            case .reject:
                state.status = .rejected
                counts.rejected &+= UInt64(span.offsets.count)
            case .release where state.deliveries >= settings.deliveryLimit:
                state.status = .exhausted
                counts.exhausted &+= UInt64(span.offsets.count)
            case .release:
                let backoff = settings.backoff(afterDeliveries: state.deliveries)
                if backoff > 0 {
                    state.status = .delayed
                    state.deadline = now + backoff
                }
            }
            return state.status.isArchiving && settings.deadLetterTopic == nil ? nil : state
        }
    }

    /// Finishes the records in a range that are waiting for their dead letters.
    ///
    /// - Parameter hasDeadLetters: Whether dead letters were written, and so add to `counts`.
    mutating func archiveRecords(_ offsets: Range<Int64>, hasDeadLetters: Bool) {
        let before = inFlight.recordCount
        inFlight.update(offsets) { $0.state.status.isArchiving ? nil : $0.state }
        if hasDeadLetters { counts.deadLetters &+= UInt64(before - inFlight.recordCount) }
    }

    // MARK: Invariants

    /// Checks the invariants that hold after ``expireLocksAndBackoffs(at:)``.
    func checkInvariants(at now: Int64) {
        inFlight.checkInvariants()
        for span in inFlight.spans {
            let state = span.state
            precondition(
                span.offsets.upperBound <= endOffset,
                "\(span.offsets) is in flight beyond the end \(endOffset)"
            )
            precondition(
                state.lockOwner == nil || state.status == .available,
                "\(span.offsets) is both locked and \(state.status)")
            precondition(
                (state.deadline != nil) == (state.lockOwner != nil || state.status == .delayed),
                "\(span.offsets) must have a deadline exactly if it is locked or delayed")
            precondition(!state.hasExpired(at: now), "\(span.offsets) has outlived its deadline")
        }
    }
}
