// SPDX-License-Identifier: Apache-2.0

/// Parses and formats the numbers, sizes and durations of settings.
///
/// Arithmetic is exact: a text is refused unless it stands for a whole number.
public enum Quantity {
    private static let binaryUnits: [(unit: String, bytes: Int64)] = [
        ("Ti", 1 << 40), ("Gi", 1 << 30), ("Mi", 1 << 20), ("Ki", 1 << 10),
    ]
    private static let decimalUnits: [(unit: String, bytes: Int64)] = [
        ("T", 1_000_000_000_000), ("G", 1_000_000_000), ("M", 1_000_000), ("K", 1000),
    ]
    private static let durations: [(unit: String, milliseconds: Int64)] = [
        ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000), ("ms", 1),
    ]
    /// The largest `Int64` as Helm prints it, having rounded it to a floating-point number.
    private static let roundedMax = "9.223372036854776e+18"

    /// Converts a number such as `604800000`, `-1` or `6.048e+08`.
    public static func integer(_ text: String) -> Int64? {
        text == roundedMax ? .max : Int64(text) ?? product(of: text[...], and: 1)
    }

    /// Converts a size such as `10GiB`, `2Gi`, `1.5 GB` or `1048576` to bytes.
    public static func bytes(_ text: String) -> Int64? {
        let unit = String(text.reversed().prefix(while: \.isLetter).reversed())
        var number = text.dropLast(unit.count)
        guard !unit.isEmpty else { return integer(text).flatMap { $0 < 0 ? nil : $0 } }
        while number.last == " " { number.removeLast() }
        guard let factor = bytes(inUnit: unit), let size = product(of: number, and: factor),
            size >= 0
        else { return nil }
        return size
    }

    /// Converts a duration such as `15m`, `1h30m` or `250ms` to milliseconds.
    ///
    /// - Parameter isBareAllowed: Whether a number without a unit counts milliseconds.
    public static func milliseconds(_ text: String, isBareAllowed: Bool) -> Int64? {
        if isBareAllowed || text == "0", let number = integer(text) {
            return number >= 0 ? number : nil
        }
        var rest = text[...]
        var total: Int64 = 0
        var shortest = Int64.max
        while !rest.isEmpty {
            let digits = rest.prefix(while: isDigit)
            rest = rest.dropFirst(digits.count)
            let unit = rest.prefix { $0.isLetter }
            rest = rest.dropFirst(unit.count)
            // Units must get smaller, so that a typo such as 5s5m is refused.
            guard let number = Int64(digits),
                let duration = durations.first(where: { $0.unit == unit }),
                duration.milliseconds < shortest
            else { return nil }
            shortest = duration.milliseconds
            let (product, isTooLong) = number.multipliedReportingOverflow(by: shortest)
            let (sum, isTooLongInAll) = total.addingReportingOverflow(product)
            guard !isTooLong, !isTooLongInAll else { return nil }
            total = sum
        }
        return text.isEmpty ? nil : total
    }

    /// Formats a size in the largest binary unit that it is a multiple of.
    public static func text(bytes: Int64) -> String {
        let size = binaryUnits.first { bytes >= $0.bytes && bytes.isMultiple(of: $0.bytes) }
        return size.map { "\(bytes / $0.bytes)\($0.unit)B" } ?? "\(bytes)B"
    }

    /// Formats a duration in the largest unit that it is a multiple of.
    public static func text(milliseconds: Int64) -> String {
        let duration = durations.first {
            milliseconds >= $0.milliseconds && milliseconds.isMultiple(of: $0.milliseconds)
        }
        return duration.map { "\(milliseconds / $0.milliseconds)\($0.unit)" } ?? "0s"
    }

    private static func bytes(inUnit unit: String) -> Int64? {
        // A single letter is a suffix of Kubernetes, where case matters: `m` is a thousandth.
        if let size = decimalUnits.first(where: { $0.unit == (unit == "k" ? "K" : unit) }) {
            return size.bytes
        }
        let name = unit.lowercased()
        if name == "b" { return 1 }
        return binaryUnits.first { [name, "\(name)b"].contains("\($0.unit.lowercased())b") }?.bytes
            ?? decimalUnits.first { "\($0.unit.lowercased())b" == name }?.bytes
    }

    /// Multiplies a decimal number, which may have a fraction and an exponent, by a factor.
    private static func product(of text: Substring, and factor: Int64) -> Int64? {
        let notation = text.split(omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
        let parts = notation[0].split(separator: ".", omittingEmptySubsequences: false)
        let fraction = parts.count == 2 ? parts[1] : ""
        // `60.000` is 60 in some countries and 60000 in others.
        let isAmbiguous = notation.count == 1 && fraction.count == 3
        guard notation.count <= 2, parts.count <= 2, !isAmbiguous, Int64(parts[0]) != nil,
            fraction.allSatisfy(isDigit), fraction.count <= 18,
            let exponent = notation.count == 2 ? Int8(notation[1]) : 0,
            let digits = Int64(parts[0] + fraction)
        else { return nil }
        var value = Int128(digits) * Int128(factor)
        let shift = Int(exponent) - fraction.count
        for _ in 0..<abs(shift) {
            guard shift > 0 ? Int64(exactly: value) != nil : value.isMultiple(of: 10) else {
                return nil
            }
            value = shift > 0 ? value * 10 : value / 10
        }
        return Int64(exactly: value)
    }

    private static func isDigit(_ character: Character) -> Bool {
        character.isASCII && character.isNumber
    }
}
