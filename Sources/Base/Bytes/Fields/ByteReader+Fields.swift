// SPDX-License-Identifier: Apache-2.0

// Each way to read a field has its counterpart in Array+Fields.swift.
extension ByteReader {
    /// Reads a field.
    package mutating func read<Value: ByteCodable>(
        _ type: Value.Type = Value.self
    ) throws(Malformed) -> Value {
        try Value(&self)
    }

    /// Reads a list whose count is not a u32; each element has at least one byte.
    package mutating func read<Element: ByteCodable, Count: FixedWidthInteger & BitwiseCopyable>(
        countedBy count: Count.Type
    ) throws(Malformed) -> [Element] {
        try list(count) { reader throws(Malformed) in try Element(&reader) }
    }

    /// Reads a list without a count, which ends with the bytes; each element has at least one byte.
    package mutating func readToEnd<Element: ByteCodable>() throws(Malformed) -> [Element] {
        try listToEnd { reader throws(Malformed) in try Element(&reader) }
    }

    /// Reads a field that a message may end before; `nil` if no byte is left.
    package mutating func readTrailing<Value: ByteCodable>(
        _ type: Value.Type
    ) throws(Malformed) -> Value? {
        guard !isAtEnd else { return nil }
        return try read(type)
    }

    /// Reads a u32 size and as many bytes: the format of `[UInt8]`, with a single copy.
    package mutating func readSized() throws(Malformed) -> [UInt8] {
        try fixed(Int(read(UInt32.self)))
    }

    /// Reads a signed integer, and refuses a negative value.
    package mutating func readNonNegative<Value: ByteCodable & SignedInteger>(
        _ type: Value.Type
    ) throws(Malformed) -> Value {
        let value = try read(type)
        guard value >= 0 else { throw Malformed() }
        return value
    }

    /// Reads a range of offsets or ids, and refuses negative bounds.
    package mutating func readNonNegativeRange() throws(Malformed) -> Range<Int64> {
        let range = try read(Range<Int64>.self)
        guard range.lowerBound >= 0 else { throw Malformed() }
        return range
    }

    /// Reads a `Bool`, and refuses any byte other than 0 and 1.
    package mutating func readStrictBool() throws(Malformed) -> Bool {
        let byte = try read(UInt8.self)
        guard byte <= 1 else { throw Malformed() }
        return byte == 1
    }

    /// Reads an `Optional`, and refuses any first byte other than 0 and 1.
    package mutating func readStrictOptional<Value: ByteCodable>() throws(Malformed) -> Value? {
        guard try readStrictBool() else { return nil }
        return try read(Value.self)
    }

    /// Reads a field, such as a version, and refuses any value other than the expected one.
    package mutating func expect<Value: ByteCodable & Equatable>(_ expected: Value)
        throws(Malformed)
    {
        guard try read(Value.self) == expected else { throw Malformed() }
    }

    /// Whether the next bytes are a value of a type, such as a kind of event; consumes nothing.
    package func isNext<Value: ByteCodable>(_ type: Value.Type) -> Bool {
        var copy = self
        // The error is the answer.
        return (try? copy.read(type)) != nil
    }
}
