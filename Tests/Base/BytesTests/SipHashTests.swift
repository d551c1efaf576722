// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("SipHash")
struct SipHashTests {
    /// The results of `openssl mac -macopt hexkey:000102030405060708090a0b0c0d0e0f SIPHASH`.
    @Test(
        "agrees with OpenSSL on the bytes 0, 1, 2, …",
        arguments: [
            (0, 0xa381_7f04_ba25_a8e6, 0x6df6_7214_c755_0293),
            (1, 0xda87_c1d8_6b99_af44, 0x3476_5911_9b22_fc45),
            (8, 0x3b62_a9ba_6258_f561, 0x0f83_e264_f314_97b4),
            (15, 0x5493_e999_33b0_a811, 0x7e08_ec0f_97cf_c3d9),
            (63, 0x5150_d177_2f50_834a, 0x503e_069a_973f_bd7c),
        ] as [(UInt8, UInt64, UInt64)])
    func vectors(count: UInt8, first: UInt64, second: UInt64) {
        let hasher = SipHash(key: (0x0706_0504_0302_0100, 0x0f0e_0d0c_0b0a_0908))
        let (low, high) = Array(0..<count).withUnsafeBytes(hasher.hash)
        #expect((low.byteSwapped, high.byteSwapped) == (first, second))
    }
}
