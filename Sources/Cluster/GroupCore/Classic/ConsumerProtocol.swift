// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The subscription that a consumer sends when it joins: the topics it wants.
///
/// The format belongs to the clients; this reads the fields up to version 1. All numbers are
/// big endian:
///
/// ```
/// i16 version, i32 count, count × (i16 length, topic), user data,
/// from version 1 on: owned partitions as in an assignment, other fields of the version
/// ```
public struct ConsumerSubscription: Sendable, Equatable {
    /// In the order of the bytes.
    public var topics: [String]
    /// The partitions that a cooperative consumer keeps while it joins; `nil` if they are malformed.
    public var owned: [TopicPartition]? = []

    /// Decodes a subscription; `nil` if the bytes are malformed.
    ///
    /// Allocates no more than a constant times the bytes' size.
    public init?(_ bytes: [UInt8]) {
        var reader = ConsumerBytes(bytes)
        guard let version = reader.integer(Int16.self), version >= 0,
            let count = reader.integer(Int32.self), count >= 0
        else { return nil }
        topics = []
        for _ in 0..<count {
            guard let topic = reader.text() else { return nil }
            topics.append(topic)
        }
        if version > 0 { owned = reader.skipBlob() == nil ? nil : reader.partitions() }
    }
}

/// The assignment that the leader of a group gives to a consumer.
///
/// ```
/// i16 version, i32 count, count × (i16 length, topic, i32 count, count × i32 partition), user data
/// ```
public struct ConsumerAssignment: Sendable, Equatable {
    /// In the order of the bytes.
    public var partitions: [TopicPartition]
    /// Whether the leader has added data that only its assignor understands.
    public var hasUserData: Bool

    /// Decodes an assignment; `nil` if the bytes are malformed.
    ///
    /// The bytes' size bounds that of the result: all partitions of a topic share its name.
    public init?(_ bytes: [UInt8]) {
        var reader = ConsumerBytes(bytes)
        guard let version = reader.integer(Int16.self), version >= 0,
            let partitions = reader.partitions()
        else { return nil }
        self.partitions = partitions
        hasUserData = (reader.skipBlob() ?? 0) > 0
    }

    /// Encodes an assignment in version 0, which every consumer reads, with empty user data.
    public static func encode(_ topics: [TopicAssignment]) -> [UInt8] {
        var bytes: [UInt8] = [0, 0]
        bytes.appendBigEndian(Int32(topics.count))
        for topic in topics {
            bytes.appendText(topic.name)
            bytes.appendBigEndian(Int32(topic.partitions.count))
            for partition in topic.partitions { bytes.appendBigEndian(partition) }
        }
        bytes.appendBlob([])
        return bytes
    }
}

/// Reads the bytes in order; returns `nil` for a length beyond their end.
private struct ConsumerBytes {
    private let bytes: [UInt8]
    private var position = 0

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    mutating func integer<Value: FixedWidthInteger & BitwiseCopyable>(
        _ type: Value.Type
    ) -> Value? {
        let size = MemoryLayout<Value>.size
        guard bytes.count - position >= size else { return nil }
        defer { position += size }
        return unsafe bytes.withUnsafeBytes { unsafe $0.bigEndian(at: position) }
    }

    mutating func text() -> String? {
        guard let length = integer(Int16.self), length >= 0,
            bytes.count - position >= Int(length)
        else { return nil }
        defer { position += Int(length) }
        return String(validating: bytes[position..<(position + Int(length))], as: UTF8.self)
    }

    /// Skips bytes with an i32 length, which is negative for null, and returns their count.
    mutating func skipBlob() -> Int? {
        guard let length = integer(Int32.self), length <= bytes.count - position else { return nil }
        let count = max(Int(length), 0)
        position += count
        return count
    }

    mutating func partitions() -> [TopicPartition]? {
        guard let topicCount = integer(Int32.self), topicCount >= 0 else { return nil }
        var partitions: [TopicPartition] = []
        for _ in 0..<topicCount {
            guard let topic = text(), let count = integer(Int32.self), count >= 0 else {
                return nil
            }
            for _ in 0..<count {
                guard let partition = integer(Int32.self) else { return nil }
                partitions.append(TopicPartition(topic: topic, partition: partition))
            }
        }
        return partitions
    }
}
