// SPDX-License-Identifier: Apache-2.0

package import Bytes
public import Faults

/// The rules for topic names: those of Kafka, so that every client can name every topic.
public enum TopicName {
    /// The most characters of a name.
    public static let lengthMax = 249

    /// Throws ``Faults/ErrorCode/invalidTopicName`` unless a name has 1 to 249 of
    /// `A-Z a-z 0-9 . _ -` and is neither `.` nor `..`.
    public static func check(_ name: String) throws(Fault) {
        let bytes = name.utf8
        guard !bytes.isEmpty else { throw Fault(.invalidTopicName, "the topic name is empty") }
        guard bytes.count <= lengthMax else {
            throw Fault(
                .invalidTopicName,
                "the topic name has \(bytes.count) characters, the limit is \(lengthMax)")
        }
        guard name != ".", name != ".." else {
            throw Fault(.invalidTopicName, "a topic cannot be named \(name)")
        }
        guard bytes.allSatisfy(isAllowed) else {
            throw Fault(
                .invalidTopicName,
                "the topic name \(quoted(name)) has characters other than A-Z a-z 0-9 . _ -")
        }
    }

    /// The prefix of the names of the server's own topics.
    ///
    /// Two underscores alone are no such prefix, since other tools name topics that way.
    public static let internalPrefix = "__cordwood_"

    /// Whether a name is reserved for the server's own topics, which users may only read.
    public static func isInternal(_ name: String) -> Bool { name.hasPrefix(internalPrefix) }

    /// Names for a message, of which it shows the first 50.
    package static func list(_ names: [String]) -> String {
        let shown = names.prefix(50)
        return shown.joined(separator: ", ")
            + (names.count > shown.count ? " and \(names.count - shown.count) more" : "")
    }

    private static func isAllowed(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }

    /// Quotes and escapes a name from outside, so that it is safe to print.
    public static func quoted(_ text: String) -> String {
        let shown = text.unicodeScalars.prefix(80).map { scalar in
            scalar.value < 0x20 || scalar.value == 0x7f || scalar == "\""
                ? "\\u{\(String(scalar.value, radix: 16))}" : String(scalar)
        }
        return "\"" + shown.joined() + "\""
    }
}

/// The id of a topic; a new topic with an old name gets another id.
public struct TopicID: Hashable, Sendable, Comparable {
    public var high: UInt64
    public var low: UInt64

    /// The id of the topic that stores consumer groups: "cordgrps" in ASCII, and 1.
    public static let groupLog = TopicID(high: 0x636f_7264_6772_7073, low: 1)

    /// An id of these 128 bits.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// The id as one number, the format of consumer groups.
    public var number: UInt128 { UInt128(high) << 64 | UInt128(low) }

    /// The id with a ``number``.
    package init(number: UInt128) {
        self.init(high: UInt64(number >> 64), low: UInt64(truncatingIfNeeded: number))
    }

    /// The id as 32 hexadecimal digits.
    public var text: String {
        Hexadecimal.text(high, digits: 16) + Hexadecimal.text(low, digits: 16)
    }

    /// Parses 32 hexadecimal digits.
    public init?(text: String) {
        guard text.utf8.count == 32, let high = UInt64(text.prefix(16), radix: 16),
            let low = UInt64(text.suffix(16), radix: 16)
        else { return nil }
        self.init(high: high, low: low)
    }

    public static func < (left: TopicID, right: TopicID) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }

    /// The hash that identifies a partition's log in its frames: FNV-1a over id and number.
    public func groupHash(partition: Int) -> UInt64 {
        var bytes: [UInt8] = []
        for word in [high, low, UInt64(partition)] { bytes.appendBigEndian(word) }
        return FNV1a.hash(bytes)
    }
}

extension TopicID: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        high = try reader.read()
        low = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(high)
        bytes.write(low)
    }
}
