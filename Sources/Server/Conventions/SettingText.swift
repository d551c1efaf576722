// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// Parses and formats sizes and durations such as `10GiB` and `15m`.
public enum SettingText {
    /// Converts a size such as `10GiB`, `2Gi` or `1048576` to bytes.
    public static func bytes(_ text: String) -> Int? { Quantity.bytes(text).map(Int.init) }

    /// Formats a size in the largest unit that it is a multiple of.
    public static func text(bytes: Int) -> String { Quantity.text(bytes: Int64(bytes)) }

    /// Converts a duration such as `15m`, `1h30m` or `250ms` to milliseconds.
    ///
    /// - Parameter isBareAllowed: Whether a number without a unit counts milliseconds.
    public static func milliseconds(_ text: String, isBareAllowed: Bool = false) -> Int64? {
        Quantity.milliseconds(text, isBareAllowed: isBareAllowed)
    }

    /// Formats a duration in the largest unit that it is a multiple of.
    public static func text(milliseconds: Int64) -> String {
        Quantity.text(milliseconds: milliseconds)
    }

    /// Parses `true` or `false`, in any of their usual spellings.
    package static func flag(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: nil
        }
    }
}
