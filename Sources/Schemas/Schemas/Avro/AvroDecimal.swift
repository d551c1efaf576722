// SPDX-License-Identifier: Apache-2.0

/// Converts between decimal numbers and Avro's unscaled integers in big-endian two's complement.
enum AvroDecimal {
    /// Conversions take quadratic time.
    static let digitsMax = 300
    private static let sizeMax = 128

    /// The number with its point; `nil` if there are no bytes or too many.
    static func text(of bytes: ArraySlice<UInt8>, scale: Int) -> String? {
        guard let first = bytes.first, bytes.count <= sizeMax else { return nil }
        var rest = first >= 0x80 ? negated(Array(bytes)) : Array(bytes)
        var digits: [UInt8] = []
        while digits.count <= scale || rest.contains(where: { $0 != 0 }) {
            var remainder = 0
            for index in rest.indices {
                let (quotient, left) = (remainder << 8 + Int(rest[index]))
                    .quotientAndRemainder(dividingBy: 10)
                (rest[index], remainder) = (UInt8(quotient), left)
            }
            digits.append(UInt8(0x30 + remainder))
        }
        if scale > 0 { digits.insert(UInt8(ascii: "."), at: scale) }
        return (first >= 0x80 ? "-" : "") + String(decoding: digits.reversed(), as: UTF8.self)
    }

    /// The fewest bytes for a number; `nil` if it has an exponent, or too many digits.
    static func bytes(of text: String, precision: Int, scale: Int) -> [UInt8]? {
        let isNegative = text.utf8.first == UInt8(ascii: "-")
        let parts = Array(text.utf8.dropFirst(isNegative ? 1 : 0))
            .split(separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        let fraction = parts.count > 1 ? parts[1] : []
        let padding = [UInt8](repeating: 0x30, count: max(0, scale - fraction.count))
        let digits = Array(parts[0]) + fraction.prefix(scale) + padding
        guard !parts[0].isEmpty, digits.count <= digitsMax + 1,
            digits.drop(while: { $0 == 0x30 }).count <= precision,
            digits.allSatisfy({ $0 &- 0x30 < 10 }),
            fraction.dropFirst(scale).allSatisfy({ $0 == 0x30 })
        else { return nil }
        var bytes = [UInt8](repeating: 0, count: digits.count / 2 + 2)
        for digit in digits {
            var carry = Int(digit - 0x30)
            for index in bytes.indices.reversed() {
                carry += 10 * Int(bytes[index])
                (bytes[index], carry) = (UInt8(truncatingIfNeeded: carry), carry >> 8)
            }
        }
        var rest = (isNegative ? negated(bytes) : bytes)[...]
        while rest.count > 1, rest.first == sign(of: rest.dropFirst()) { rest.removeFirst() }
        return Array(rest)
    }

    /// The byte that extends a number to the left.
    static func sign(of bytes: ArraySlice<UInt8>) -> UInt8 { bytes.first ?? 0 >= 0x80 ? 0xff : 0 }

    private static func negated(_ bytes: [UInt8]) -> [UInt8] {
        var result = bytes.map { ~$0 }
        for index in result.indices.reversed() {
            result[index] &+= 1
            if result[index] != 0 { break }
        }
        return result
    }
}
