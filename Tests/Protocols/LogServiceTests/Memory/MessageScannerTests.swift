// SPDX-License-Identifier: Apache-2.0

import NIOCore
import Testing

@testable import LogService

@Suite("The messages in a gRPC stream")
struct MessageScannerTests {
    @Test("are found wherever the frames end", arguments: [1, 2, 5, 7, 1000])
    func pieces(size: Int) {
        var bytes = ByteBuffer()
        for length in [3, 0, 300, 0] {
            bytes.writeInteger(UInt8(0))
            bytes.writeInteger(UInt32(length))
            bytes.writeRepeatingByte(0xff, count: length)
        }
        bytes.writeBytes([0, 0, 1, 0, 0, 9])
        var (scanner, sizes) = (MessageScanner(), [Int]())
        while bytes.readableBytes > 0,
            let piece = bytes.readSlice(length: min(size, bytes.readableBytes))
        {
            scanner.scan(piece) { sizes.append($0) }
        }
        #expect(sizes == [8, 5, 305, 5])
        #expect((scanner.partial, scanner.missing, scanner.lengthMax) == (6, 65_535, 65_536))
    }
}
