// SPDX-License-Identifier: Apache-2.0

internal import Conventions
internal import CordwoodClient
internal import Faults

/// A start position as typed: `start`, `end`, `-10`, `1234`, `@2026-01-31T10:00Z`, `@-15m`,
/// `@1769853600`.
enum StartText: Sendable, Equatable {
    /// A position that does not depend on the current time.
    case position(StartPosition)
    /// This many milliseconds ago.
    case ago(milliseconds: Int64)

    /// The forms of a position, for help texts.
    static let forms = """
        start, end, an offset, -10 (the last ten of each partition), or a time: @2026-01-31T10:00 (UTC \
        unless it has a zone), @-15m, or @1769853600 (seconds or milliseconds since 1970).
        """

    /// Parses a position.
    init(_ text: String) throws(Fault) {
        switch text {
        case "start", "earliest", "beginning": self = .position(.start)
        case "end", "latest": self = .position(.end)
        case _ where text.hasPrefix("@"):
            if text.hasPrefix("@-"),
                let milliseconds = SettingText.milliseconds(String(text.dropFirst(2)))
            {
                self = .ago(milliseconds: milliseconds)
            } else if let time = Timestamp(text: String(text.dropFirst())) {
                self = .position(.timestamp(time))
            } else if let date = EpochTime.date(in: String(text.dropFirst())) {
                throw Fault(.invalidUsage, "invalid position '\(text)'", hint: "@\(date)")
            } else {
                throw Self.refusal(text)
            }
        case _ where text.hasPrefix("-"):
            guard let count = Int(text.dropFirst()), count >= 0 else { throw Self.refusal(text) }
            self = .position(.last(count))
        default:
            guard let offset = Int64(text), offset >= 0, text.first != "+" else {
                throw Self.refusal(text)
            }
            self = .position(.offset(Offset(offset)))
        }
    }

    /// Parses the value of an option.
    static func option(_ text: String) throws -> StartText {
        try optionValue { () throws(Fault) in try StartText(text) }
    }

    /// The position, computed from the current time.
    func position(now: Timestamp) -> StartPosition {
        switch self {
        case .position(let position): position
        case .ago(let milliseconds): .timestamp(now.advanced(by: -milliseconds))
        }
    }

    private static func refusal(_ text: String) -> Fault {
        Fault(
            .invalidUsage, "invalid position '\(text)'",
            hint: forms)
    }
}
