// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Formats numbers for people.
package enum HumanText {
    /// Bytes in powers of 1000, such as `1.2 GB`.
    package static func bytes(_ count: Double) -> String {
        scaled(count, ["B", "kB", "MB", "GB", "TB"])
    }

    /// A count, such as `812` or `4.1 M`.
    static func count(_ count: Double) -> String {
        let text = scaled(count, ["", "k", "M", "G"])
        return text.hasSuffix(" ") ? String(text.dropLast()) : text
    }

    /// A duration, such as `1.2 ms` or `3 min 20 s`.
    package static func duration(_ duration: Duration) -> String {
        let seconds = duration.seconds
        switch seconds {
        case ..<0.001: return "\(Int(seconds * 1e6)) µs"
        case ..<0.01: return "\(rounded(seconds * 1e3)) ms"
        case ..<1: return "\(Int(seconds * 1e3)) ms"
        case ..<60: return "\(rounded(seconds)) s"
        case ..<3600: return "\(Int(seconds) / 60) min \(Int(seconds) % 60) s"
        default: return "\(Int(seconds) / 3600) h \(Int(seconds) % 3600 / 60) min"
        }
    }

    /// A count with its noun, in the plural if necessary.
    package static func noun(_ count: Int, _ noun: String) -> String {
        "\(count) \(noun)\(count == 1 ? "" : "s")"
    }

    static func time(_ milliseconds: Int64) -> String { Timestamp(milliseconds: milliseconds).text }

    static func span(_ milliseconds: Int64) -> String {
        milliseconds < 1000 ? "under 1 s" : duration(.milliseconds(milliseconds))
    }

    static func list(_ names: [String]) -> String {
        Listing.printable(names.joined(separator: ", "))
    }

    /// The lines that are present, safe for a terminal.
    package static func lines(_ lines: [String?]) -> String {
        lines.compactMap { $0.map { Listing.printable($0) + "\n" } }.joined()
    }

    private static func scaled(_ value: Double, _ units: [String]) -> String {
        var value = value
        var step = 0
        while value >= 999.5, step < units.count - 1 {
            value /= 1000
            step += 1
        }
        return "\(step == 0 ? "\(Int(value))" : rounded(value)) \(units[step])"
    }

    /// One decimal below 10, otherwise none.
    private static func rounded(_ value: Double) -> String {
        guard value < 10 else { return "\(Int(value.rounded()))" }
        let tenths = Int((value * 10).rounded())
        return "\(tenths / 10).\(tenths % 10)"
    }
}

extension Duration {
    /// The duration in seconds.
    package var seconds: Double {
        Double(components.seconds) + Double(components.attoseconds) * 1e-18
    }
}

extension String {
    /// Pads the text with spaces on the left, up to a length.
    func leftPadded(to length: Int) -> String {
        String(repeating: " ", count: max(0, length - count)) + self
    }

    /// Pads the text with spaces on the right, up to a length.
    package func rightPadded(to length: Int) -> String {
        self + String(repeating: " ", count: max(0, length - count))
    }
}
