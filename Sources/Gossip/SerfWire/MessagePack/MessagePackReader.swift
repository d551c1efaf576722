// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads MessagePack values in sequence, in all forms that Serf peers send.
///
/// Text and bytes may be raw, str or bin; nil may replace an absent text, byte string, list or map;
/// integers may have any form whose value fits the field. The reader builds no tree of values: the
/// caller requests the expected type, and skips unknown fields.
///
/// Memory is bounded by the size of the input: each length is checked against the remaining bytes
/// before any allocation, and each element of a list or map counts as at least one byte.
///
/// The buffer must outlive the reader.
@safe
public struct MessagePackReader {
    private let bytes: UnsafeRawBufferPointer
    /// The number of bytes read.
    public internal(set) var position = 0

    /// Creates a reader at the start of a buffer.
    public init(_ bytes: UnsafeRawBufferPointer) {
        unsafe self.bytes = bytes
    }

    /// Reads an array with a closure, from the start.
    public static func read<Value>(
        _ bytes: [UInt8], _ body: (inout MessagePackReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        try unsafe bytes.span.bytes.withUnsafeBytes { content throws(WireError) in
            var reader = unsafe MessagePackReader(content)
            return try body(&reader)
        }
    }

    /// The number of bytes left.
    public var remaining: Int { unsafe bytes.count - position }

    // MARK: Bytes

    /// Returns the next byte without consuming it.
    func peek() throws(WireError) -> UInt8 {
        guard remaining > 0 else { throw .truncated }
        return unsafe bytes[position]
    }

    mutating func byte() throws(WireError) -> UInt8 {
        let byte = try peek()
        position += 1
        return byte
    }

    /// Reads an integer of fixed size in big-endian order.
    mutating func fixed<Value: FixedWidthInteger & BitwiseCopyable>(
        _: Value.Type
    ) throws(WireError) -> Value {
        let size = MemoryLayout<Value>.size
        guard remaining >= size else { throw .truncated }
        defer { position += size }
        return unsafe bytes.bigEndian(at: position)
    }

    /// Reads `count` bytes without a copy.
    @unsafe
    mutating func take(_ count: Int) throws(WireError) -> UnsafeRawBufferPointer {
        guard count <= remaining else { throw .truncated }
        defer { position += count }
        return unsafe UnsafeRawBufferPointer(rebasing: bytes[position..<(position + count)])
    }

    /// Reads and copies `count` bytes.
    mutating func copy(_ count: Int) throws(WireError) -> [UInt8] {
        unsafe [UInt8](try take(count))
    }

    /// Reads and copies all remaining bytes.
    mutating func rest() -> [UInt8] {
        defer { unsafe position = bytes.count }
        return unsafe [UInt8](bytes[position...])
    }

    /// Returns whether the next value is nil, and consumes it if so.
    public mutating func isNil() throws(WireError) -> Bool {
        guard try peek() == MessagePack.nothing else { return false }
        position += 1
        return true
    }

    // MARK: Numbers

    /// Reads an integer in any form; throws if its value does not fit.
    public mutating func integer<Value: FixedWidthInteger>(
        _: Value.Type = Value.self
    ) throws(WireError) -> Value {
        let first = try byte()
        let value: Value? =
            switch first {
            case 0x00...0x7f: Value(exactly: first)
            case 0xe0...0xff: Value(exactly: Int8(bitPattern: first))
            case 0xcc: Value(exactly: try fixed(UInt8.self))
            case 0xcd: Value(exactly: try fixed(UInt16.self))
            case 0xce: Value(exactly: try fixed(UInt32.self))
            case 0xcf: Value(exactly: try fixed(UInt64.self))
            case 0xd0: Value(exactly: try fixed(Int8.self))
            case 0xd1: Value(exactly: try fixed(Int16.self))
            case 0xd2: Value(exactly: try fixed(Int32.self))
            case 0xd3: Value(exactly: try fixed(Int64.self))
            default: throw .malformed("an integer was expected")
            }
        guard let value else { throw .malformed("an integer does not fit its field") }
        return value
    }

    /// Reads a Boolean, or 1 or 0.
    public mutating func bool() throws(WireError) -> Bool {
        switch try byte() {
        case MessagePack.no, 0: false
        case MessagePack.yes, 1: true
        default: throw .malformed("true or false was expected")
        }
    }

    /// Reads a floating-point number of 4 or 8 bytes, or an integer.
    public mutating func double() throws(WireError) -> Double {
        switch try peek() {
        case 0xca:
            position += 1
            return Double(Float(bitPattern: try fixed(UInt32.self)))
        case 0xcb:
            position += 1
            return Double(bitPattern: try fixed(UInt64.self))
        case 0xcf:
            return Double(try integer(UInt64.self))
        default:
            return Double(try integer(Int64.self))
        }
    }

    // MARK: Text and bytes

    /// Reads the length of a text or byte string in any form; 0 for nil.
    private mutating func rawCount() throws(WireError) -> Int {
        let first = try byte()
        switch first {
        case 0xa0...0xbf: return Int(first & 0x1f)
        case 0xd9, 0xc4: return Int(try fixed(UInt8.self))
        case 0xda, 0xc5: return Int(try fixed(UInt16.self))
        case 0xdb, 0xc6: return Int(try fixed(UInt32.self))
        case MessagePack.nothing: return 0
        default: throw .malformed("text or bytes were expected")
        }
    }

    /// Reads a text or byte string without a copy.
    @unsafe
    mutating func raw() throws(WireError) -> UnsafeRawBufferPointer {
        unsafe try take(try rawCount())
    }

    /// Reads a text or byte string, and returns the range of its content for ``bytes(in:)``.
    mutating func rawRange() throws(WireError) -> Range<Int> {
        let count = unsafe try raw().count
        return (position - count)..<position
    }

    /// Returns bytes that were already read, without a copy.
    @unsafe
    func bytes(in range: Range<Int>) -> UnsafeRawBufferPointer {
        unsafe UnsafeRawBufferPointer(rebasing: bytes[range])
    }

    /// Reads a byte string; empty for nil.
    public mutating func data() throws(WireError) -> [UInt8] {
        unsafe [UInt8](try raw())
    }

    /// Reads a text; consumes it and returns `nil` if it is not valid UTF-8.
    public mutating func textIfValid() throws(WireError) -> String? {
        let raw = unsafe try raw()
        return unsafe String(validating: raw, as: UTF8.self)
    }

    /// Reads a text; throws if it is not valid UTF-8.
    public mutating func text() throws(WireError) -> String {
        guard let text = try textIfValid() else { throw .malformed("a string is not valid UTF-8") }
        return text
    }

    /// Reads the name of a field.
    public mutating func key() throws(WireError) -> MessagePackKey {
        unsafe MessagePackKey(try raw())
    }

    // MARK: Lists and maps

    /// Reads the number of values in a list; 0 for nil.
    public mutating func arrayCount() throws(WireError) -> Int {
        let first = try byte()
        let count: Int
        switch first {
        case 0x90...0x9f: count = Int(first & 0x0f)
        case 0xdc: count = Int(try fixed(UInt16.self))
        case 0xdd: count = Int(try fixed(UInt32.self))
        case MessagePack.nothing: count = 0
        default: throw .malformed("a list was expected")
        }
        guard count <= remaining else { throw .truncated }
        return count
    }

    /// Reads the number of entries in a map, each a key and a value; 0 for nil.
    public mutating func mapCount() throws(WireError) -> Int {
        let first = try byte()
        let count: Int
        switch first {
        case 0x80...0x8f: count = Int(first & 0x0f)
        case 0xde: count = Int(try fixed(UInt16.self))
        case 0xdf: count = Int(try fixed(UInt32.self))
        case MessagePack.nothing: count = 0
        default: throw .malformed("a map was expected")
        }
        guard count <= remaining / 2 else { throw .truncated }
        return count
    }

    /// Skips the next value, of any type.
    ///
    /// Needs no stack for nested values: a counter of the pending values is enough.
    public mutating func skip() throws(WireError) {
        var pending = 1
        while pending > 0 {
            let token = try MessagePackToken(at: &self)
            guard token.length <= remaining else { throw .truncated }
            position += token.length
            pending += token.children - 1
            guard pending <= remaining else { throw .truncated }
        }
    }
}
