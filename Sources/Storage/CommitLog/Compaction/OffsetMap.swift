// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The last offset of each key in a part of a log, in a fixed amount of memory.
///
/// Keys are known by their hashes of 128 bits, in an open-addressed table with linear probing.
struct OffsetMap {
    /// The two halves of a hash and an offset, without padding.
    private struct Slot {
        var hash = (UInt32(0), UInt32(0), UInt32(0), UInt32(0))
        /// The offset's distance from ``base``; 0 in a free slot.
        var distance: UInt32 = 0
    }

    private let hasher: SipHash
    private var slots: [Slot]
    /// The keys that still fit; a tenth of the slots stays free.
    private var room: Int
    /// The offset before the first one.
    private var base: Int64?

    /// A table for some keys, or for as many as fit in the memory.
    init(keysMax: Int, memory: Int, hasher: SipHash) {
        let count = max(2, min(memory / MemoryLayout<Slot>.stride, keysMax + keysMax / 8 + 2))
        self.hasher = hasher
        slots = Array(repeating: Slot(), count: count)
        room = count * 9 / 10
    }

    /// The size of the table in bytes.
    var size: Int { slots.count * MemoryLayout<Slot>.stride }

    /// Notes a record, whose offset is above all earlier ones; returns false if it does not fit.
    mutating func insert(_ key: UnsafeRawBufferPointer, at offset: Offset) -> Bool {
        let base = base ?? offset.rawValue - 1
        self.base = base
        guard let distance = UInt32(exactly: offset.rawValue - base) else { return false }
        let (position, slot) = unsafe find(key)
        if slots[position].distance == 0 {
            guard room > 0 else { return false }
            room -= 1
        }
        slots[position] = Slot(hash: slot.hash, distance: distance)
        return true
    }

    /// Whether the table has a later record with a key.
    func supersedes(_ key: UnsafeRawBufferPointer, at offset: Offset) -> Bool {
        guard let base else { return false }
        let distance = unsafe slots[find(key).position].distance
        return distance != 0 && base + Int64(distance) > offset.rawValue
    }

    /// The slot that has a key, or the free one that would get it.
    private func find(_ key: UnsafeRawBufferPointer) -> (position: Int, wanted: Slot) {
        let (low, high) = unsafe hasher.hash(key)
        let wanted = Slot(
            hash: (
                UInt32(truncatingIfNeeded: low), UInt32(low >> 32),
                UInt32(truncatingIfNeeded: high), UInt32(high >> 32)
            ))
        var position = Int(low.multipliedFullWidth(by: UInt64(slots.count)).high)
        while slots[position].distance != 0, slots[position].hash != wanted.hash {
            position = position + 1 == slots.count ? 0 : position + 1
        }
        return (position, wanted)
    }
}
