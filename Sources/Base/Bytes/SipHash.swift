// SPDX-License-Identifier: Apache-2.0

/// SipHash-2-4 with 128 bits of output (Aumasson and Bernstein, 2012).
///
/// Without the key, nobody can choose inputs whose hashes collide.
package struct SipHash: Sendable {
    private let key: (UInt64, UInt64)

    /// The four words of a hash in progress.
    private struct State {
        var (v0, v1, v2, v3): (UInt64, UInt64, UInt64, UInt64)

        @inline(__always)
        mutating func absorb(_ word: UInt64) {
            v3 ^= word
            mix()
            mix()
            v0 ^= word
        }

        @inline(__always)
        mutating func squeeze() -> UInt64 {
            for _ in 0..<4 { mix() }
            return v0 ^ v1 ^ v2 ^ v3
        }

        @inline(__always)
        private mutating func mix() {
            v0 &+= v1
            v2 &+= v3
            v1 = Self.rotated(v1, 13) ^ v0
            v3 = Self.rotated(v3, 16) ^ v2
            v0 = Self.rotated(v0, 32) &+ v3
            v2 &+= v1
            v1 = Self.rotated(v1, 17) ^ v2
            v3 = Self.rotated(v3, 21) ^ v0
            v2 = Self.rotated(v2, 32)
        }

        @inline(__always)
        private static func rotated(_ word: UInt64, _ count: UInt64) -> UInt64 {
            word &<< count | word &>> (64 - count)
        }
    }

    /// A hash function with a secret key.
    package init(key: (UInt64, UInt64)) { self.key = key }

    /// The hash of some bytes, as two little-endian words.
    package func hash(_ bytes: UnsafeRawBufferPointer) -> (UInt64, UInt64) {
        var state = State(
            v0: key.0 ^ 0x736f_6d65_7073_6575, v1: key.1 ^ 0x646f_7261_6e64_6f6d ^ 0xee,
            v2: key.0 ^ 0x6c79_6765_6e65_7261, v3: key.1 ^ 0x7465_6462_7974_6573)
        let whole = bytes.count & ~7
        for position in stride(from: 0, to: whole, by: 8) {
            unsafe state.absorb(
                UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self))
            )
        }
        var last = UInt64(bytes.count) &<< 56
        for position in whole..<bytes.count {
            last |= unsafe UInt64(bytes[position]) &<< UInt64(8 * (position - whole))
        }
        state.absorb(last)
        state.v2 ^= 0xee
        let low = state.squeeze()
        state.v1 ^= 0xdd
        return (low, state.squeeze())
    }
}
