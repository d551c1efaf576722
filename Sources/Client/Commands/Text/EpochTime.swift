// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads a time that is written as a number since 1970, whose size tells its unit.
///
/// Each unit covers the years 1973 to 5138, so no two units share a number. A number below all of
/// these ranges counts milliseconds, like the timestamps of records.
enum EpochTime {
    private static let seconds: Range<Int64> = 100_000_000..<100_000_000_000
    private static let microsecondsMin = seconds.lowerBound * 1_000_000
    private static let nanosecondsMin = seconds.lowerBound * 1_000_000_000

    /// Converts seconds, milliseconds, microseconds or nanoseconds; seconds may have decimals.
    ///
    /// - Returns: `nil` for other text, and for a date without separators, such as `20260131`.
    static func milliseconds(_ text: String) -> Int64? {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.allSatisfy(isNumber), let number = Int64(parts[0]), date(in: text) == nil else {
            return nil
        }
        if parts.count == 2 {
            guard seconds.contains(number), let fraction = Int64((parts[1] + "00").prefix(3)) else {
                return nil
            }
            return number * 1000 + fraction
        }
        if number >= nanosecondsMin { return number / 1_000_000 }
        if number >= microsecondsMin { return number / 1000 }
        return milliseconds(secondsOrMilliseconds: number)
    }

    /// Converts a number in the range of seconds, and keeps every other number as it is.
    static func milliseconds(secondsOrMilliseconds number: Int64) -> Int64 {
        seconds.contains(number) ? number * 1000 : number
    }

    /// Adds the separators to a date of this century, such as `20260131` or `202601311000`.
    ///
    /// As a count of milliseconds, such digits would be a time in the 1970s or the 27th century.
    static func date(in text: String) -> String? {
        guard [8, 12, 14].contains(text.count), text.hasPrefix("20") else { return nil }
        let separators = [4: "-", 6: "-", 8: "T", 10: ":", 12: ":"]
        let date = text.enumerated().map { "\(separators[$0.offset] ?? "")\($0.element)" }.joined()
        return TimeText.milliseconds(date) == nil ? nil : date
    }

    private static func isNumber(_ text: Substring) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && $0.isNumber }
    }
}
