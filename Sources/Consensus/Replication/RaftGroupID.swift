// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The permanent id of a Raft group: a topic's id and a partition number.
public struct RaftGroupID: Hashable, Comparable, Sendable {
    /// The upper half of the topic's id.
    public var high: UInt64
    /// The lower half of the topic's id.
    public var low: UInt64
    /// The partition's number.
    public var partition: UInt32

    /// Creates the id of a partition's group.
    public init(high: UInt64, low: UInt64, partition: UInt32) {
        self.high = high
        self.low = low
        self.partition = partition
    }

    /// The group that stores the changes of topics.
    public static let metadata = RaftGroupID(high: 0x636f_7264_6d65_7461, low: 0, partition: 0)

    /// The group that stores consumer groups; topic ids are random and never equal this id.
    public static let consumerGroups = RaftGroupID(
        high: 0x636f_7264_6772_7073, low: 0, partition: 0)

    /// Hashes one word instead of three, since each append looks its group up.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(high ^ low &* 0x9e37_79b9_7f4a_7c15 &+ UInt64(partition))
    }

    @inlinable
    public static func < (left: RaftGroupID, right: RaftGroupID) -> Bool {
        (left.high, left.low, left.partition) < (right.high, right.low, right.partition)
    }
}

/// The topic id and the u32 partition.
extension RaftGroupID: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        high = try reader.read()
        low = try reader.read()
        partition = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(high)
        bytes.write(low)
        bytes.write(partition)
    }
}
