// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Replication

// Calls whose fields all have 64 bits name a group by its topic id and a u64 partition.

extension ByteReader {
    package mutating func readWideGroup() throws(Malformed) -> GroupID {
        GroupID(
            high: try read(), low: try read(),
            partition: try UInt32(exactly: read(UInt64.self)).orMalformed())
    }
}

extension [UInt8] {
    package mutating func write(wideGroup group: GroupID) {
        write(group.high)
        write(group.low)
        write(UInt64(group.partition))
    }
}
