// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The JSON text of decoded data, up to a limit.
struct JSONOutput {
    private(set) var bytes: [UInt8] = []
    private let sizeMax: Int

    init(sizeMax: Int, expecting size: Int) {
        self.sizeMax = sizeMax
        bytes.reserveCapacity(min(size, sizeMax))
    }

    /// Throws if the text exceeds its limit, or would with some more bytes.
    func check(adding count: Int = 0) throws(SchemaError) {
        guard bytes.count + count <= sizeMax else { throw .outputExceeds(sizeMax) }
    }

    mutating func write(_ text: [UInt8]) { bytes += text }
    mutating func write(word: String) { bytes += word.utf8 }
    mutating func write(mark: Unicode.Scalar) { bytes.append(UInt8(ascii: mark)) }
    mutating func write(string: String) { JSON.string(string).append(to: &bytes) }

    /// Writes a comma, unless the next value is the first in its array or object.
    mutating func separate() {
        if bytes.last != UInt8(ascii: "["), bytes.last != UInt8(ascii: "{") { write(mark: ",") }
    }

    /// Writes a string of a payload.
    mutating func write(utf8 text: ArraySlice<UInt8>) throws(SchemaError) {
        var (bits, controlCount) = (UInt8(0), 0)
        for byte in text {
            bits |= byte
            if byte < 0x20 || byte == 0x7f { controlCount += 1 }
        }
        guard bits < 0x80 || String(validating: text, as: UTF8.self) != nil else {
            throw SchemaError("a string is not UTF-8")
        }
        try check(adding: text.count + 5 * controlCount)
        JSON.appendQuoted(text, to: &bytes)
    }

    /// Writes a number, or a string for those that JSON lacks.
    mutating func write(real: some BinaryFloatingPoint & LosslessStringConvertible) {
        guard !real.isFinite else { return write(word: real.description) }
        write(string: real.isNaN ? "NaN" : real < 0 ? "-Infinity" : "Infinity")
    }
}

extension BinaryFloatingPoint where Self: LosslessStringConvertible {
    /// Parses a number; `nil` if it is too large, unless the text names infinity.
    init?(finite text: String) {
        guard let value = Self(text), !value.isInfinite || text.lowercased().contains("inf") else {
            return nil
        }
        self = value
    }
}
