// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The name of a schema in a record, in the framing of Confluent's serializers.
///
/// ```
/// before the payload, or in a header:   0, i32 id
///                                       1, 16 bytes of a GUID
/// ```
package enum SchemaTag: Sendable, Hashable, CustomStringConvertible {
    case id(Int32)
    case guid(UInt128)

    /// The part of a record that a tag describes.
    package enum Side: String, Sendable, CaseIterable {
        case key, value

        /// The header that has the tag instead of the payload.
        package var header: String { self == .key ? "__key_schema_id" : "__value_schema_id" }
    }

    /// Reads the tag at the beginning of some bytes; `nil` if they have none.
    @inline(__always)
    package init?(startOf bytes: UnsafeRawBufferPointer) {
        if bytes.count >= 5, unsafe bytes[0] == 0 {
            let id: Int32 = unsafe bytes.bigEndian(at: 1)
            guard id > 0 else { return nil }
            self = .id(id)
        } else if bytes.count >= 17, unsafe bytes[0] == 1 {
            self = .guid(unsafe bytes.bigEndian(at: 1))
        } else {
            return nil
        }
    }

    /// Reads the tag before a payload, which is always an id.
    @inline(__always)
    package init?(payload: UnsafeRawBufferPointer) {
        guard unsafe payload.first == 0 else { return nil }
        unsafe self.init(startOf: payload)
    }

    /// The tag in the framing.
    package var bytes: [UInt8] {
        var bytes: [UInt8] = []
        switch self {
        case .id(let id):
            bytes.append(0)
            bytes.appendBigEndian(id)
        case .guid(let guid):
            bytes.append(1)
            bytes.appendBigEndian(guid)
        }
        return bytes
    }

    /// The id in decimal, or the GUID in the form of a UUID.
    package var description: String {
        switch self {
        case .id(let id): return "\(id)"
        case .guid(let guid):
            var digits = Array(Hexadecimal.text(guid, digits: 32))
            for index in [20, 16, 12, 8] { digits.insert("-", at: index) }
            return String(digits)
        }
    }

    /// Parses a GUID in the form of a UUID.
    package static func guid(in text: String) -> UInt128? {
        let digits = text.filter { $0 != "-" }
        return digits.utf8.count == 32 && digits.first != "+" ? UInt128(digits, radix: 16) : nil
    }
}

/// A key or a value that names its schema.
package struct FramedData: Sendable {
    package var tag: SchemaTag
    /// The bytes after a tag in a header, which select a Protobuf message; `nil` without a header.
    package var selector: ArraySlice<UInt8>?
    package var payload: ArraySlice<UInt8>

    /// Splits a side of a record; `nil` if it is null or has no tag.
    package init?(_ side: SchemaTag.Side, of record: Record) {
        guard let data = side == .key ? record.key : record.value else { return nil }
        if let header = record.headers.last(where: { $0.name == side.header })?.value {
            guard let tag = unsafe header.withUnsafeBytes({ unsafe SchemaTag(startOf: $0) })
            else { return nil }
            (self.tag, selector, payload) = (tag, header.dropFirst(tag.bytes.count), data[...])
        } else if let tag = unsafe data.withUnsafeBytes({ unsafe SchemaTag(payload: $0) }) {
            (self.tag, payload) = (tag, data.dropFirst(5))
        } else {
            return nil
        }
    }
}

/// A key or a value as JSON, or the reason why it stays bytes.
package struct DecodedData: Sendable {
    package var tag: SchemaTag
    package var json: [UInt8]?
    package var error: String?

    package init(tag: SchemaTag, json: [UInt8]? = nil, error: String? = nil) {
        (self.tag, self.json, self.error) = (tag, json, error)
    }
}
