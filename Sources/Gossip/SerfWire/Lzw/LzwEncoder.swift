// SPDX-License-Identifier: Apache-2.0

/// Compresses to LZW codes.
///
/// The table of strings is a hash table of fixed size with open addressing. It maps a code and the
/// byte after it to the code of the combined string.
struct LzwEncoder {
    private var output: [UInt8] = []
    /// The bits of the incomplete last byte, the next one lowest.
    private var bits: UInt64 = 0
    private var bitCount = 0

    private var width = Lzw.widthMin
    /// The last code assigned to a string.
    private var highest = Lzw.end
    /// The first code that does not fit into `width` bits.
    private var limit = 512

    /// Each entry holds the prefix code and the byte of a string, above the 12 bits of its code; 0
    /// is free, because no string has the code 0.
    private var table: [UInt32]
    private let mask: UInt32

    /// Creates an encoder for about `count` bytes; its table is at most half full.
    init(expecting count: Int) {
        var slots = 256
        while slots < 2 * min(count, Lzw.codeMax) { slots *= 2 }
        table = [UInt32](repeating: 0, count: slots)
        mask = UInt32(slots - 1)
        output.reserveCapacity(count / 2 + 16)
    }

    mutating func encode(_ bytes: [UInt8]) {
        emit(Lzw.clear)
        guard var prefix = bytes.first.map(UInt32.init) else { return }
        for byte in bytes.dropFirst() {
            let key = prefix << 8 | UInt32(byte)
            let slot = slot(of: key)
            if table[slot] != 0 {
                prefix = table[slot] & 0xfff
                continue
            }
            emit(Int(prefix))
            if advance() { table[slot] = key << 12 | UInt32(highest) }
            prefix = UInt32(byte)
        }
        emit(Int(prefix))
        _ = advance()
    }

    mutating func finish() -> [UInt8] {
        emit(Lzw.end)
        if bitCount > 0 { output.append(UInt8(truncatingIfNeeded: bits)) }
        return output
    }

    /// Returns the position of a string in the table, or the free position for it.
    @inline(__always)
    private func slot(of key: UInt32) -> Int {
        // The multiplier is 2³² divided by the golden ratio; use the well-mixed high bits.
        var slot = (key &* 0x9e37_79b1) >> 16 & mask
        while true {
            let entry = table[Int(slot)]
            if entry == 0 || entry >> 12 == key { return Int(slot) }
            slot = (slot + 1) & mask
        }
    }

    /// Moves to the next code; `false` if all were assigned and the table was cleared.
    private mutating func advance() -> Bool {
        highest += 1
        if highest == limit {
            width += 1
            limit *= 2
        }
        guard highest == Lzw.codeMax else { return true }
        emit(Lzw.clear)
        width = Lzw.widthMin
        highest = Lzw.end
        limit = 512
        for slot in table.indices { table[slot] = 0 }
        return false
    }

    @inline(__always)
    private mutating func emit(_ code: Int) {
        bits |= UInt64(code) << bitCount
        bitCount += width
        while bitCount >= 8 {
            output.append(UInt8(truncatingIfNeeded: bits))
            bits >>= 8
            bitCount -= 8
        }
    }
}
