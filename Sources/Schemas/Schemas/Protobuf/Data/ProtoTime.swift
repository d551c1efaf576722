// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The well-known messages for dates and times, and their conversion from and to ISO 8601.
enum ProtoTime: String {
    case timestamp = "google.protobuf.Timestamp"
    case date = "google.type.Date"
    case timeOfDay = "google.type.TimeOfDay"

    var type: TimeType {
        switch self {
        case .timestamp: TimeType(kind: .instant, unit: .nanoseconds)
        case .date: TimeType(kind: .date, unit: .days)
        case .timeOfDay: TimeType(kind: .timeOfDay, unit: .nanoseconds)
        }
    }

    /// The fields of the message for a text, without those that are zero.
    func fields(of text: String) -> [JSON.Member]? {
        numbers(of: text)?.filter { $0.value != 0 }.map {
            JSON.Member($0.name, .numeral("\($0.value)"))
        }
    }

    /// The text for the fields of a message; `nil` unless it converts back to the same fields.
    func text(of fields: [String: Int64]) -> String? {
        func field(_ name: String) -> Int128 { Int128(fields[name] ?? 0) }
        func padded(_ name: String, _ digits: Int) -> Substring {
            "000\(field(name))".suffix(digits)
        }
        let seconds = (field("hours") * 60 + field("minutes")) * 60 + field("seconds")
        let text: String? =
            self == .date
            ? "\(padded("year", 4))-\(padded("month", 2))-\(padded("day", 2))"
            : type.text(of: seconds * TimeType.second + field("nanos"))
        guard let text, let again = numbers(of: text),
            again.allSatisfy({ Int128($0.value) == field($0.name) })
        else { return nil }
        return text
    }

    private func numbers(of text: String) -> [(name: String, value: Int64)]? {
        guard let count = type.count(of: text), let normal = type.text(of: count) else {
            return nil
        }
        let (seconds, nanos) = TimeType.split(count)
        switch self {
        case .timestamp: return [("seconds", seconds), ("nanos", nanos)]
        case .date:
            let parts = normal.split(separator: "-").compactMap { Int64($0) }
            return zip(["year", "month", "day"], parts).map { ($0, $1) }
        case .timeOfDay:
            return [
                ("hours", seconds / 3600), ("minutes", seconds / 60 % 60),
                ("seconds", seconds % 60), ("nanos", nanos),
            ]
        }
    }
}
