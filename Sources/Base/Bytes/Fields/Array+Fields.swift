// SPDX-License-Identifier: Apache-2.0

// Each way to write a field has its counterpart in ByteReader+Fields.swift.
extension [UInt8] {
    /// Appends a field.
    package mutating func write(_ value: some ByteCodable) { value.append(to: &self) }

    /// Appends a list whose count is not a u32; the count must fit its type.
    package mutating func write<Count: FixedWidthInteger>(
        _ elements: [some ByteCodable], countedBy count: Count.Type
    ) {
        appendBigEndian(Count(elements.count))
        write(toEnd: elements)
    }

    /// Appends a list without a count, which must be the last field.
    package mutating func write(toEnd elements: [some ByteCodable]) {
        for element in elements { element.append(to: &self) }
    }

    /// Appends the last field, or nothing if it is `nil`.
    package mutating func write(trailing value: (some ByteCodable)?) { value?.append(to: &self) }

    /// Appends a u32 size and the bytes: the format of `[UInt8]`, with a single copy.
    package mutating func write(sized bytes: [UInt8]) {
        write(UInt32(bytes.count))
        append(contentsOf: bytes)
    }

    /// Appends bytes whose size the format fixes; ``ByteReader/fixed(_:)`` reads them.
    package mutating func write(_ bytes: [UInt8], fixedSize size: Int) {
        precondition(bytes.count == size, "\(bytes.count) bytes instead of \(size)")
        append(contentsOf: bytes)
    }
}
