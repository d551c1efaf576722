// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The durable state of a member of a group with the consumer protocol.
///
/// ```
/// at size field
///  0    1 version = 1
///  1    4 epoch
///  5    4 previous epoch
///  9    4 session timeout (ms)
/// 13    4 rebalance timeout (ms)
/// 17    1 1 if the member is static and has left, else 0
/// 18    … texts: client id, client host
///       … texts that may be missing: instance id, rack id, classic protocol, assignor, pattern
///       … names: subscribed topics; names: matches of the pattern
///       … partitions: target; partitions: held
///       … for each held partition: i32 epoch of its assignment, u8 1 if it is being revoked
///
/// names       u32 count, as many texts
/// partitions  u32 count, as many: u128 topic id, u32 count, as many i32; all ascending
/// ```
public struct ConsumerMemberMetadata: Sendable, Equatable {
    /// The member's part of the input of an assignment.
    struct Subscription: Sendable, Equatable {
        /// Sorted and distinct, like ``matches``.
        var topics: [String] = []
        var pattern: String?
        var matches: [String] = []
        var assignor: Assignor?

        /// All subscribed topics; a name may occur twice.
        var names: [String] { topics + matches }
    }

    /// A partition that no other member may get.
    struct Holding: Sendable, Equatable {
        var partition: GroupPartition
        /// The member's epoch when it got the partition.
        var sinceEpoch: Int32
        var isRevoking = false
    }

    var epoch: Int32 = 0
    var previousEpoch: Int32 = 0
    var sessionTimeout: Int32 = 0
    var rebalanceTimeout: Int32 = 0
    /// Whether the member is static and keeps its partitions for a successor.
    var hasLeft = false
    var clientID = ""
    var clientHost = ""
    var instanceID: String?
    var rackID: String?
    /// The protocol name that a classic member was told; `nil` for other members.
    var classicProtocol: String?
    var subscription = Subscription()
    /// Ascending, like ``held``.
    var target: [GroupPartition] = []
    var held: [Holding] = []

    /// The bytes after the version.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for number in [epoch, previousEpoch, sessionTimeout, rebalanceTimeout] {
            bytes.appendBigEndian(number)
        }
        bytes.append(hasLeft ? 1 : 0)
        for text in texts { bytes.appendOptionalText(text) }
        for names in [subscription.topics, subscription.matches] {
            bytes.appendBigEndian(UInt32(names.count))
            for name in names { bytes.appendText(name) }
        }
        for runs in [target.runsByTopic, held.map(\.partition).runsByTopic] {
            bytes.appendBigEndian(UInt32(runs.count))
            for (topicID, numbers) in runs {
                bytes.appendBigEndian(topicID)
                bytes.appendBigEndian(UInt32(numbers.count))
                for number in numbers { bytes.appendBigEndian(number) }
            }
        }
        for holding in held {
            bytes.appendBigEndian(holding.sinceEpoch)
            bytes.append(holding.isRevoking ? 1 : 0)
        }
        return bytes
    }

    /// The texts in their encoded order, without topic names.
    var texts: [String?] {
        [
            clientID, clientHost, instanceID, rackID, classicProtocol,
            subscription.assignor?.rawValue, subscription.pattern,
        ]
    }

    static func read(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> Self {
        var member = Self(
            epoch: try reader.nonNegative(), previousEpoch: try reader.nonNegative(),
            sessionTimeout: try reader.nonNegative(), rebalanceTimeout: try reader.nonNegative(),
            hasLeft: try flag(&reader), clientID: try reader.requiredText(),
            clientHost: try reader.requiredText(), instanceID: try reader.optionalText(),
            rackID: try reader.optionalText(), classicProtocol: try reader.optionalText())
        member.subscription.assignor = try reader.assignor()
        member.subscription.pattern = try reader.optionalText()
        member.subscription.topics = try names(&reader)
        member.subscription.matches = try names(&reader)
        member.target = try partitions(&reader)
        for partition in try partitions(&reader) {
            member.held.append(
                Holding(
                    partition: partition, sinceEpoch: try reader.nonNegative(),
                    isRevoking: try flag(&reader)))
        }
        return member
    }

    private static func flag(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> Bool {
        let value = try reader.integer(UInt8.self)
        guard value <= 1 else { throw ByteReader.Malformed() }
        return value == 1
    }

    private static func names(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> [String] {
        try reader.list(UInt32.self) { reader throws(ByteReader.Malformed) in
            try reader.requiredText()
        }
    }

    private static func partitions(
        _ reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> [GroupPartition] {
        var partitions: [GroupPartition] = []
        for _ in 0..<(try reader.integer(UInt32.self)) {
            let topicID = try reader.integer(UInt128.self)
            for _ in 0..<(try reader.integer(UInt32.self)) {
                let next = GroupPartition(topicID: topicID, partition: try reader.nonNegative())
                if let last = partitions.last, last >= next { throw ByteReader.Malformed() }
                partitions.append(next)
            }
        }
        return partitions
    }
}
