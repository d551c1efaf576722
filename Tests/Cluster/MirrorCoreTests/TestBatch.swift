// SPDX-License-Identifier: Apache-2.0

import Bytes

/// A source's batch with an arbitrary header and a correct checksum.
///
/// Its records need not be valid, because a mirror does not read them.
struct TestBatch {
    var base: Int64
    var lastDelta: Int32 = 1
    var count: Int32 = 2
    var attributes: UInt16 = 0
    var epoch: Int32 = 5
    var producer: Int64 = -1
    var length: Int32 = 53
    var magic: UInt8 = 2

    var bytes: [UInt8] {
        var covered: [UInt8] = []
        covered.appendBigEndian(attributes)
        covered.appendBigEndian(lastDelta)
        covered += [UInt8](repeating: 0, count: 16)
        covered.appendBigEndian(producer)
        covered += [UInt8](repeating: 0, count: 6)
        covered.appendBigEndian(count)
        covered += [1, 2, 3, 4]
        var bytes: [UInt8] = []
        bytes.appendBigEndian(base)
        bytes.appendBigEndian(length)
        bytes.appendBigEndian(epoch)
        bytes.append(magic)
        bytes.appendBigEndian(CRC32C.checksum(covered))
        return bytes + covered
    }
}
