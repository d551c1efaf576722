// SPDX-License-Identifier: Apache-2.0

internal import SerfWire

/// The user events of the latest event times, for deduplication and for replay to new members.
///
/// An event time belongs to the slot with the index `time % slots.count`.
struct EventRing: Sendable {
    /// The maximum number of events in a slot.
    ///
    /// Members that send concurrently stamp the same time, so this limits concurrent events.
    static let slotCountMax = 1024
    /// The maximum size of all slots, in bytes of names and payloads.
    ///
    /// Bounds the memory that a hostile member can fill, and keeps a push/pull below the size that
    /// its receiver accepts.
    static let bytesMax = 4 << 20
    /// The maximum number of events in all slots; receivers reject a push/pull with more.
    static let countMax = 1 << 15

    /// The result of ``remember(_:at:clock:)``.
    enum Verdict: Sendable, Equatable {
        /// A new event: deliver and gossip it.
        case isNew
        /// A duplicate, or too old to tell.
        case isOld
        /// The ring is full, so duplicates of the event could not be detected.
        case isTooMuch
    }

    private struct Slot: Sendable {
        var events: EventsAtTime
        /// The same events as a set, for fast lookup.
        var seen: Set<RecentEvent>

        var time: LamportTime { events.time }
        var count: Int { events.events.count }
        var byteCount: Int { events.events.reduce(0) { $0 + EventRing.size(of: $1) } }
    }

    private var slots: [Slot?]
    private(set) var byteCount = 0
    private(set) var count = 0
    /// Events before this time are ignored.
    private(set) var minimum = LamportTime.zero

    init(slotCount: Int) {
        slots = Array(repeating: nil, count: min(max(1, slotCount), 65_536))
    }

    /// Remembers an event if it is new.
    ///
    /// - Parameter clock: The event clock, which has already witnessed `time`.
    mutating func remember(
        _ event: RecentEvent, at time: LamportTime, clock: LamportClock
    ) -> Verdict {
        guard time >= minimum, !time.isForgotten(by: clock, depth: slots.count) else {
            return .isOld
        }
        let index = Int(time.rawValue % UInt64(slots.count))
        let size = Self.size(of: event)
        if let slot = slots[index], slot.time == time {
            guard !slot.seen.contains(event) else { return .isOld }
            guard
                slot.count < Self.slotCountMax, count < Self.countMax,
                byteCount + size <= Self.bytesMax
            else { return .isTooMuch }
            slots[index]?.events.events.append(event)
            slots[index]?.seen.insert(event)
        } else {
            let freed = slots[index]?.byteCount ?? 0
            let freedCount = slots[index]?.count ?? 0
            guard
                byteCount - freed + size <= Self.bytesMax, count - freedCount < Self.countMax
            else { return .isTooMuch }
            byteCount -= freed
            count -= freedCount
            slots[index] = Slot(
                events: EventsAtTime(time: time, events: [event]), seen: [event])
        }
        byteCount += size
        count += 1
        return .isNew
    }

    /// Treats all events before a time as old.
    mutating func ignore(before time: LamportTime) {
        minimum = max(minimum, time)
    }

    /// All remembered events, for a push/pull.
    var filledSlots: [EventsAtTime] { slots.compactMap { $0?.events } }

    private static func size(of event: RecentEvent) -> Int {
        event.name.utf8.count + event.payload.count
    }

    func checkInvariants() {
        precondition(
            byteCount == slots.reduce(0) { $0 + ($1?.byteCount ?? 0) },
            "\(byteCount) bytes of events counted wrongly")
        precondition(byteCount <= Self.bytesMax, "\(byteCount) bytes of events")
        precondition(
            count == slots.reduce(0) { $0 + ($1?.count ?? 0) },
            "\(count) events counted wrongly")
        precondition(count <= Self.countMax, "\(count) events")
        for (index, slot) in slots.enumerated() {
            guard let slot else { continue }
            precondition(
                Int(slot.time.rawValue % UInt64(slots.count)) == index,
                "events of \(slot.time) at \(index)")
            precondition(slot.count <= Self.slotCountMax, "a slot holds too many events")
        }
    }
}
