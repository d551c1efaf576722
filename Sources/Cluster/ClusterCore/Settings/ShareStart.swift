// SPDX-License-Identifier: Apache-2.0

/// The position at which a share group begins in a partition: `share.auto.offset.reset`.
package enum ShareStart: Sendable, Equatable {
    case latest
    case earliest
    /// The first record that is at most so many milliseconds old.
    case age(Int64)

    private static let prefix = "by_duration:p"

    init?(_ text: String) {
        switch text.lowercased() {
        case "latest": self = .latest
        case "earliest": self = .earliest
        case let text where text.hasPrefix(Self.prefix) && text.utf8.count <= 64:
            guard let age = Self.milliseconds(text.dropFirst(Self.prefix.count)) else { return nil }
            self = .age(age)
        default: return nil
        }
    }

    /// Converts a duration of ISO 8601 in lower case, without its `p`, such as `1dt2h3m4.5s`.
    private static func milliseconds(_ text: Substring) -> Int64? {
        let parts = text.split(separator: "t", omittingEmptySubsequences: false)
        // Before the `t`, an `m` would mean months.
        guard parts.count <= 2, text.last != "t", text.last?.isLetter == true,
            parts[0].allSatisfy({ $0.isNumber || $0 == "d" }), parts[0].last ?? "d" == "d"
        else { return nil }
        var plain = parts.joined()
        if let point = plain.firstIndex(of: "."), plain.last == "s" {
            let fraction = plain[point...].dropFirst().dropLast()
            guard fraction.allSatisfy(\.isNumber) else { return nil }
            plain = "\(plain[..<point])s\((String(fraction) + "000").prefix(3))ms"
        }
        return Quantity.milliseconds(plain, isBareAllowed: false)
    }
}
