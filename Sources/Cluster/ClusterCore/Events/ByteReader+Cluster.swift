// SPDX-License-Identifier: Apache-2.0

package import Bytes

// The fields that events, reports and calls between servers have in common.
extension ByteReader {
    package mutating func topicID() throws(Malformed) -> TopicID {
        TopicID(high: try integer(), low: try integer())
    }

    package mutating func storeID() throws(Malformed) -> StoreID {
        StoreID(rawValue: try integer())
    }

    /// Reads a list of server numbers.
    package mutating func servers() throws(Malformed) -> [UInt32] {
        try list { reader throws(Malformed) in try reader.integer() }
    }

    package mutating func texts() throws(Malformed) -> [String] {
        try list { reader throws(Malformed) in try reader.text() }
    }

    /// Reads a list of offsets that a mirror can have.
    package mutating func offsets() throws(Malformed) -> [Int64] {
        let offsets = try list { reader throws(Malformed) in try reader.integer(Int64.self) }
        guard offsets.allSatisfy((0...MirroredTopic.offsetMax).contains) else { throw Malformed() }
        return offsets
    }

    mutating func settings() throws(Malformed) -> [TopicOverride] {
        try list(UInt16.self) { reader throws(Malformed) in
            TopicOverride(name: try reader.text(), value: try reader.text())
        }
    }
}

extension [UInt8] {
    /// Appends a u16 length and UTF-8; the text has at most 65,535 bytes.
    package mutating func appendText(_ text: String) {
        precondition(text.utf8.count <= Int(UInt16.max), "a text of \(text.utf8.count) bytes")
        appendBigEndian(UInt16(text.utf8.count))
        append(contentsOf: text.utf8)
    }

    /// Appends a u32 number of elements, and the elements.
    package mutating func appendList<Item>(
        _ elements: [Item], _ append: (Item, inout [UInt8]) -> Void
    ) {
        appendBigEndian(UInt32(elements.count))
        for element in elements { append(element, &self) }
    }

    package mutating func appendID(_ id: TopicID) {
        appendBigEndian(id.high)
        appendBigEndian(id.low)
    }

    mutating func appendSettings(_ settings: [TopicOverride]) {
        appendBigEndian(UInt16(settings.count))
        for setting in settings {
            appendText(setting.name)
            appendText(setting.value)
        }
    }
}
