// SPDX-License-Identifier: Apache-2.0

/// Reads big-endian fields from untrusted bytes, in order.
///
/// A length beyond the remaining bytes is refused before anything is allocated.
public struct ByteReader {
    /// The bytes are truncated, or hold a value that their format does not allow.
    public struct Malformed: Error, Equatable {
        public init() {}
    }

    @usableFromInline let bytes: [UInt8]
    @usableFromInline var position = 0

    /// A reader at the first byte.
    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The number of unread bytes.
    @inlinable public var remainingCount: Int { bytes.count - position }

    /// Whether all bytes were read.
    public var isAtEnd: Bool { remainingCount == 0 }

    /// Throws unless all bytes were read.
    public func expectEnd() throws(Malformed) {
        guard isAtEnd else { throw Malformed() }
    }

    /// Reads an integer.
    @inlinable
    public mutating func integer<Value: FixedWidthInteger & BitwiseCopyable>(
        _ type: Value.Type = Value.self
    ) throws(Malformed) -> Value {
        let size = MemoryLayout<Value>.size
        guard remainingCount >= size else { throw Malformed() }
        defer { position += size }
        return unsafe bytes.withUnsafeBytes { unsafe $0.bigEndian(at: position) }
    }

    /// Reads a number of bytes.
    public mutating func fixed(_ size: Int) throws(Malformed) -> [UInt8] {
        guard size >= 0, remainingCount >= size else { throw Malformed() }
        defer { position += size }
        return Array(bytes[position..<(position + size)])
    }

    /// Reads all remaining bytes.
    public mutating func rest() -> [UInt8] {
        defer { position = bytes.count }
        return Array(bytes[position...])
    }

    /// Reads a u16 length and valid UTF-8.
    public mutating func text() throws(Malformed) -> String {
        let encoded = try fixed(Int(try integer(UInt16.self)))
        guard let text = String(validating: encoded, as: UTF8.self) else { throw Malformed() }
        return text
    }

    /// Reads a count and as many elements, each of at least one byte.
    @inlinable
    public mutating func list<Count: FixedWidthInteger & BitwiseCopyable, Element>(
        _ type: Count.Type = UInt32.self,
        of element: (inout ByteReader) throws(Malformed) -> Element
    ) throws(Malformed) -> [Element] {
        let count = try integer(type)
        guard count >= 0, count <= remainingCount else { throw Malformed() }
        var elements: [Element] = []
        for _ in 0..<count { elements.append(try element(&self)) }
        return elements
    }

    /// Reads elements, each of at least one byte, until no byte is left.
    @inlinable
    public mutating func listToEnd<Element>(
        of element: (inout ByteReader) throws(Malformed) -> Element
    ) throws(Malformed) -> [Element] {
        var elements: [Element] = []
        while !isAtEnd { elements.append(try element(&self)) }
        return elements
    }
}
