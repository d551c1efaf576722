// SPDX-License-Identifier: Apache-2.0

/// The fields of a message in the encoding of Protocol Buffers, up to the first invalid one.
package struct ProtobufFields: Sequence, IteratorProtocol {
    /// A field's value in its encoded form.
    package enum Value: Equatable {
        case integer(UInt64)
        case bytes(ArraySlice<UInt8>)
    }

    /// The encodings of values; groups are obsolete.
    package enum WireType: UInt64 {
        case varint, fixed64, bytes
        case fixed32 = 5
    }

    private var rest: ArraySlice<UInt8>

    /// Whether the last value was cut short, or its tag was invalid.
    package private(set) var isMalformed = false

    /// Whether all bytes were read.
    package var isAtEnd: Bool { rest.isEmpty }

    package init(_ message: ArraySlice<UInt8>) { rest = message }

    package mutating func next() -> (number: UInt64, value: Value)? {
        guard !isAtEnd else { return nil }
        guard let tag = takeVarint(), let type = WireType(rawValue: tag & 7), let value = take(type)
        else {
            isMalformed = true
            return nil
        }
        return (tag >> 3, value)
    }

    /// Reads a value without a tag, as in a packed field.
    package mutating func take(_ type: WireType) -> Value? {
        guard type != .varint else { return takeVarint().map(Value.integer) }
        let size = type == .bytes ? takeVarint() : type == .fixed64 ? 8 : 4
        guard let size, size <= rest.count else { return nil }
        let bytes = rest.prefix(Int(size))
        rest = rest.dropFirst(bytes.count)
        if type == .bytes { return .bytes(bytes) }
        return .integer(bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) })
    }

    private mutating func takeVarint() -> UInt64? {
        var position = 0
        let number = unsafe rest.withUnsafeBytes { unsafe Varint.read($0, at: &position) }
        rest = rest.dropFirst(position)
        return number
    }
}
