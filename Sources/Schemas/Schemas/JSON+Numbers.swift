// SPDX-License-Identifier: Apache-2.0

internal import Bytes

// One spelling for each number: libraries print 1e308 also as 1e+308 and 1.0E308.
extension JSON {
    /// The value with exponents as Java writes them: `E`, a sign, and no leading zero.
    ///
    /// - Parameter plus: The sign of a positive exponent.
    func respellingExponents(plus: String) -> JSON {
        mappingNumerals { text in
            let parts = text.split { $0 == "e" || $0 == "E" }
            guard parts.count == 2, let exponent = Int32(parts[1]) else { return text }
            return "\(parts[0])E\(exponent < 0 ? "" : plus)\(exponent)"
        }
    }

    /// A text that is equal for equal values, whatever the order of members and the spelling of numbers.
    ///
    /// - Parameter keepsIntegers: Whether 1 differs from 1.0, which is no default for an integer.
    func canonicalText(keepsIntegers: Bool) -> String {
        sortingMembers.mappingNumerals { text in
            keepsIntegers && !text.contains { ".eE".contains($0) } ? text : Self.exact(text)
        }.text
    }

    /// The significant digits of a number, and its exponent.
    private static func exact(_ text: String) -> String {
        let parts = text.split { $0 == "e" || $0 == "E" }
        guard let mantissa = parts.first, let exponent = parts.count == 1 ? 0 : Int32(parts[1])
        else { return text }
        let digits = mantissa.filter(\.isNumber).drop { $0 == "0" }
        guard let last = digits.lastIndex(where: { $0 != "0" }) else { return "0e0" }
        let zeros = digits[last...].count - 1
        let places = mantissa.drop { $0 != "." }.dropFirst().count
        return
            "\(text.hasPrefix("-") ? "-" : "")\(digits[...last])e\(Int(exponent) + zeros - places)"
    }

    private func mappingNumerals(_ change: (String) -> String) -> JSON {
        switch self {
        case .numeral(let text): .numeral(change(text))
        case .array(let values): .array(values.map { $0.mappingNumerals(change) })
        case .object(let members):
            .object(members.map { Member($0.name, $0.value.mappingNumerals(change)) })
        default: self
        }
    }
}
