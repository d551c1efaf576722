// SPDX-License-Identifier: Apache-2.0

import Records
import Testing

@testable import MirrorCore

@Suite("The size of a copy")
struct CopySizeTests {
    @Test(
        "the bytes on the source's disk are scaled to the offsets that are copied",
        arguments: [(0, 10, 1000), (85, 10, 4000), (0, 60, 500), (110, 10, nil)]
            as [(Int64, Int64, Int64?)])
    func bytes(localStart: Int64, copyStart: Int64, expected: Int64?) {
        let size = CopySize(
            start: Offset(10), localStart: Offset(localStart), copyStart: Offset(copyStart),
            end: Offset(110))
        #expect(size.bytes(onDisk: 1000) == expected)
    }
}
