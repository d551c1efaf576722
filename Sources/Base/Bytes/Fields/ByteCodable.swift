// SPDX-License-Identifier: Apache-2.0

/// A value with one binary format: an event of the metadata log, the payload of a call between
/// servers, or a field of either.
///
/// A type reads and writes its fields in the same order, and their types determine the bytes:
///
/// ```swift
/// init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
///     topic = try reader.read()
///     partitions = try reader.read()
/// }
///
/// func append(to bytes: inout [UInt8]) {
///     bytes.write(topic)
///     bytes.write(partitions)
/// }
/// ```
///
/// | type | bytes |
/// | --- | --- |
/// | integer | big-endian, in the type's width; `Int` has no fixed width and does not conform |
/// | `Bool` | u8 1 or 0 |
/// | `String` | u16 length and UTF-8 |
/// | `Optional` | u8 1 and the value, or u8 0 |
/// | `Array` | u32 count and the elements |
/// | `Range` | lower bound and upper bound |
/// | enum, option set or id with a raw value | the raw value |
///
/// A change of a field's type therefore changes the format. Every format has golden bytes in a test.
package protocol ByteCodable: Sendable {
    /// Reads the value from untrusted bytes, and never traps.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed)

    func append(to bytes: inout [UInt8])
}

extension ByteCodable {
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Decodes exactly one value; `nil` if it is malformed, or if bytes are left over.
    package init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            try self.init(&reader)
            try reader.expectEnd()
        } catch {
            return nil
        }
    }
}

// MARK: - Standard types

extension ByteCodable where Self: FixedWidthInteger & BitwiseCopyable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self = try reader.integer()
    }

    package func append(to bytes: inout [UInt8]) { bytes.appendBigEndian(self) }
}

extension UInt8: ByteCodable {}
extension UInt16: ByteCodable {}
extension UInt32: ByteCodable {}
extension UInt64: ByteCodable {}
extension UInt128: ByteCodable {}
extension Int16: ByteCodable {}
extension Int32: ByteCodable {}
extension Int64: ByteCodable {}

extension ByteCodable where Self: RawRepresentable, RawValue: ByteCodable {
    /// Refuses a raw value that this release does not know.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self = try Self(rawValue: reader.read(RawValue.self)).orMalformed()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(rawValue) }
}

extension Bool: ByteCodable {
    /// Reads any byte other than 0 as true.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self = try reader.read(UInt8.self) != 0
    }

    package func append(to bytes: inout [UInt8]) { bytes.append(self ? 1 : 0) }
}

extension String: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self = try reader.text()
    }

    /// The text must have at most 65,535 bytes.
    package func append(to bytes: inout [UInt8]) {
        precondition(utf8.count <= Int(UInt16.max), "a text of \(utf8.count) bytes")
        bytes.write(UInt16(utf8.count))
        bytes.append(contentsOf: utf8)
    }
}

extension Optional: ByteCodable where Wrapped: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let isPresent = try reader.read(Bool.self)
        self = isPresent ? try reader.read(Wrapped.self) : nil
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .none:
            bytes.write(false)
        case .some(let value):
            bytes.write(true)
            bytes.write(value)
        }
    }
}

extension Array: ByteCodable where Element: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self = try reader.read(countedBy: UInt32.self)
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(self, countedBy: UInt32.self) }
}

extension Range: ByteCodable where Bound: ByteCodable {
    /// Refuses bounds in the wrong order.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let lower = try reader.read(Bound.self)
        let upper = try reader.read(Bound.self)
        guard lower <= upper else { throw ByteReader.Malformed() }
        self = lower..<upper
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(lowerBound)
        bytes.write(upperBound)
    }
}

extension Optional {
    /// Unwraps the result of a failable conversion of bytes that were read.
    package func orMalformed() throws(ByteReader.Malformed) -> Wrapped {
        guard let self else { throw ByteReader.Malformed() }
        return self
    }
}
