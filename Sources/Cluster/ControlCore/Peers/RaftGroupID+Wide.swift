// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Replication

// Some peer calls encode a Raft group as its topic id and a u64 partition, instead of the usual
// u32.

extension ByteReader {
    /// Reads the id of a Raft group: a topic id and a u64 partition.
    package mutating func readWideGroup() throws(Malformed) -> RaftGroupID {
        RaftGroupID(
            high: try read(), low: try read(),
            partition: try UInt32(exactly: read(UInt64.self)).orMalformed())
    }
}

extension [UInt8] {
    /// Writes the id of a Raft group: a topic id and a u64 partition.
    package mutating func write(wideGroup group: RaftGroupID) {
        write(group.high)
        write(group.low)
        write(UInt64(group.partition))
    }
}
