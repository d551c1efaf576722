// SPDX-License-Identifier: Apache-2.0

internal import Bytes

// Values as tables spell them: each cell of a CSV file arrives as a string.
extension JSON {
    /// The text of a number, which may be quoted, as in CSV and in Protobuf's JSON.
    var numberText: String? { asNumeral ?? asString.map { String($0.withoutOuterSpaces) } }

    /// The value of a boolean, also as pandas, R, spreadsheets and databases spell it.
    var truth: Bool? {
        switch asString?.withoutOuterSpaces.lowercased() {
        case "true", "t", "1": true
        case "false", "f", "0": false
        default: asBool
        }
    }

    /// Whether the value is null, or a cell that stands for null where no string fits.
    var isMissing: Bool {
        self == .null || asString.map { ["", "NA", "NULL", #"\N"#].contains($0) } ?? false
    }

    /// The digits of a whole number, which may be written as `1001.0` or `1e+05`.
    ///
    /// The cell `1.000` is refused, since it means one thousand in many countries.
    var integerText: String? {
        guard let parts = decimalText?.split(separator: "."), let whole = parts.first,
            parts.dropFirst().joined().allSatisfy({ $0 == "0" })
        else { return nil }
        let digits = whole.drop { $0 == "-" }
        let mayBeGrouped =
            asString?.withoutOuterSpaces.hasSuffix(".000") == true && digits.count <= 3
            && digits.first != "0"
        return mayBeGrouped ? nil : String(whole)
    }

    /// The text of a number without its exponent, converted exactly.
    ///
    /// A cell such as `1.23457E+15` is refused, since a spreadsheet has cut its last digits.
    var decimalText: String? {
        guard let text = numberText else { return nil }
        let sign = text.first == "-" ? "-" : ""
        let parts = text.dropFirst(text.first == "-" || text.first == "+" ? 1 : 0)
            .split(maxSplits: 1, omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
        let mantissa = parts[0].split(
            separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        let digits = String(mantissa.joined())
        guard !digits.isEmpty, digits.allSatisfy(\.isDecimalDigit),
            let exponent = parts.count > 1 ? Int16(parts[1]).map({ Int($0) }) : 0,
            abs(exponent) <= AvroDecimal.digitsMax
        else { return nil }
        let point = mantissa[0].count + exponent
        if point <= 0 { return "\(sign)0.\(String(repeating: "0", count: -point))\(digits)" }
        if point < digits.count {
            return "\(sign)\(digits.prefix(point)).\(digits.dropFirst(point))"
        }
        let isCut = mantissa.count > 1 && point > max(digits.count, Self.spreadsheetDigitsMax)
        guard asString == nil || !isCut else { return nil }
        return sign + digits + String(repeating: "0", count: point - digits.count)
    }

    /// The most digits that a spreadsheet saves in full from a cell of the general format.
    private static let spreadsheetDigitsMax = 11
}

extension String {
    var withoutOuterSpaces: Substring {
        var text = drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return text
    }
}

extension Character {
    var isDecimalDigit: Bool { isASCII && isNumber }
}
