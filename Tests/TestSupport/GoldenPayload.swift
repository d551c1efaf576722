// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The bytes of a message that other releases send and read.
public struct GoldenPayload: Sendable {
    public let bytes: [UInt8]

    /// Reads pairs of hexadecimal digits; white space is ignored.
    public init(_ hex: String) {
        let digits = hex.filter { !$0.isWhitespace }.map(\.hexDigitValue)
        let values = digits.compactMap { $0.map(UInt8.init) }
        precondition(values.count == digits.count && values.count.isMultiple(of: 2), "not hex")
        bytes = stride(from: 0, to: values.count, by: 2).map { values[$0] << 4 | values[$0 + 1] }
    }

    /// Checks both directions of a format, and that no other bytes trap or are misread.
    ///
    /// - Parameters:
    ///   - encoded: The bytes that this release makes of the message.
    ///   - recode: Decodes bytes and encodes the result; `nil` if they are refused.
    /// - Returns: A line for each mismatch.
    public func mismatches(of encoded: [UInt8], recode: ([UInt8]) -> [UInt8]?) -> [String] {
        var lines: [String] = []
        if encoded != bytes { lines.append("encoded as \(encoded)") }
        if recode(bytes) != bytes { lines.append("not read back") }
        // The beginning of a list may be a message of its own.
        for part in truncations where recode(part) ?? part != part {
            lines.append("accepted without all but \(part.count) bytes")
        }
        for other in corruptions.compactMap(recode) where recode(other) != other {
            lines.append("\(other) not read back")
        }
        return lines
    }

    /// All shorter beginnings of the bytes.
    public var truncations: [[UInt8]] { bytes.indices.map { Array(bytes[..<$0]) } }

    /// The bytes with each one at an edge of its range, with random tails, and random bytes.
    public var corruptions: [[UInt8]] {
        var all: [[UInt8]] = []
        for index in bytes.indices {
            for value: UInt8 in [0, 0x7f, 0x80, 0xff] {
                all.append(bytes[..<index] + [value] + bytes[(index + 1)...])
            }
        }
        var random = SplitMix64(seed: UInt64(bytes.count))
        for _ in 0..<200 {
            // Small numbers pass more checks than large ones.
            let tail = (0..<Int.random(in: 1...100, using: &random)).map { _ in
                Bool.random(using: &random) ? 0 : UInt8.random(in: 0...255, using: &random)
            }
            all += [tail, bytes.prefix(Int.random(in: 0...bytes.count, using: &random)) + tail]
        }
        return all
    }
}
