// SPDX-License-Identifier: Apache-2.0

internal import SerfWire

/// The queries of the latest query times, for deduplication.
struct QueryRing: Sendable {
    /// The maximum number of queries in a slot, which limits concurrent queries.
    static let slotCountMax = 1024

    /// The result of ``remember(_:at:clock:)``.
    enum Verdict: Sendable, Equatable {
        /// A new query.
        case isNew
        /// A duplicate, or too old to tell.
        case isOld
        /// The slot is full, so duplicates of the query could not be detected.
        case isTooMuch
    }

    private struct Slot: Sendable {
        var time: LamportTime
        var ids: Set<UInt32>
    }

    private var slots: [Slot?]

    init(slotCount: Int) {
        slots = Array(repeating: nil, count: min(max(1, slotCount), 65_536))
    }

    /// Remembers a query if it is new.
    ///
    /// - Parameter clock: The query clock, which has already witnessed `time`.
    mutating func remember(_ id: UInt32, at time: LamportTime, clock: LamportClock) -> Verdict {
        guard !time.isForgotten(by: clock, depth: slots.count) else { return .isOld }
        let index = Int(time.rawValue % UInt64(slots.count))
        guard let slot = slots[index], slot.time == time else {
            slots[index] = Slot(time: time, ids: [id])
            return .isNew
        }
        guard !slot.ids.contains(id) else { return .isOld }
        guard slot.ids.count < Self.slotCountMax else { return .isTooMuch }
        slots[index]?.ids.insert(id)
        return .isNew
    }

    func checkInvariants() {
        for case let slot? in slots {
            precondition(slot.ids.count <= Self.slotCountMax, "a slot holds too many queries")
        }
    }
}
