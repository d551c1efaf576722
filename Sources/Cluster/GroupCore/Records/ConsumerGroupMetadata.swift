// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The durable state of a group with the consumer protocol, without its members.
///
/// ```
/// at size field
///  0    1 version: 2, or 3 for a share group
///  1    4 group epoch
///  5    4 assignment epoch
///  9    8 time at which the group epoch began (ms)
/// 17    … text assignor
///       4 number of topics
///       … as many: u128 id, text name, i32 partition count
/// ```
public struct ConsumerGroupMetadata: Sendable, Equatable {
    var epoch: Int32
    var assignmentEpoch: Int32
    var stateTime: Int64
    var assignor: Assignor
    /// The topics of the target assignment, and of partitions that members held at its time.
    var topics: [GroupTopic]
    package internal(set) var isShare = false

    /// The bytes after the version.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(epoch)
        bytes.appendBigEndian(assignmentEpoch)
        bytes.appendBigEndian(stateTime)
        bytes.appendText(assignor.rawValue)
        bytes.appendBigEndian(UInt32(topics.count))
        for topic in topics {
            bytes.appendBigEndian(topic.id)
            bytes.appendText(topic.name)
            bytes.appendBigEndian(Int32(topic.partitionCount))
        }
        return bytes
    }

    static func read(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> Self {
        let epoch = try reader.nonNegative()
        let assignmentEpoch = try reader.nonNegative()
        let stateTime = try reader.integer(Int64.self)
        guard assignmentEpoch <= epoch, let assignor = try reader.assignor() else {
            throw ByteReader.Malformed()
        }
        return Self(
            epoch: epoch, assignmentEpoch: assignmentEpoch, stateTime: stateTime,
            assignor: assignor, topics: try reader.list(UInt32.self, of: topic))
    }

    private static func topic(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> GroupTopic
    {
        GroupTopic(
            id: try reader.integer(), name: try reader.requiredText(),
            partitionCount: Int(try reader.nonNegative()))
    }
}

extension ByteReader {
    mutating func nonNegative() throws(Malformed) -> Int32 {
        let value = try integer(Int32.self)
        guard value >= 0 else { throw Malformed() }
        return value
    }

    mutating func assignor() throws(Malformed) -> Assignor? {
        guard let name = try optionalText() else { return nil }
        guard let assignor = Assignor(rawValue: name) else { throw Malformed() }
        return assignor
    }
}
