// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A partition, by the id of its topic.
package struct LogID: Sendable, Hashable, Comparable {
    package var topic: TopicID
    package var partition: UInt32

    package init(topic: TopicID, partition: UInt32) {
        self.topic = topic
        self.partition = partition
    }

    /// The log of a standalone server's consumer groups, which belongs to no topic.
    package static let standaloneGroups = LogID(
        topic: TopicID(high: 0x636f_7264_6772_7073, low: 0), partition: 0)

    /// `TOPIC_ID-NUMBER`.
    package var text: String { "\(topic.text)-\(partition)" }

    /// Parses the ``text``; `nil` if it has another format.
    package init?(text: Substring) {
        let parts = text.split(separator: "-")
        guard parts.count == 2, let topic = TopicID(text: String(parts[0])),
            let partition = UInt32(parts[1])
        else { return nil }
        self.init(topic: topic, partition: partition)
    }

    package static func < (left: Self, right: Self) -> Bool {
        left.topic == right.topic ? left.partition < right.partition : left.topic < right.topic
    }
}

extension LogID: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topic = try reader.read()
        partition = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(topic)
        bytes.write(partition)
    }
}
