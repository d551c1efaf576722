// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The form in which decoded data shows dates and times.
package enum TimeForm: Sendable {
    /// The integers and messages of the encoding.
    case stored
    /// ISO 8601 text, which encodes to the same data again.
    case text
}

/// A date or time that is stored as a count of units, and its conversion from and to ISO 8601.
struct TimeType: Sendable {
    enum Kind {
        /// Counts days from 1970-01-01.
        case date
        /// Counts from midnight.
        case timeOfDay
        /// Counts from the start of 1970 in UTC.
        case instant
        /// Counts from the start of 1970 on a clock without a zone.
        case localTime
    }

    /// The raw values are nanoseconds.
    enum Unit: Int128 {
        case nanoseconds = 1
        case microseconds = 1000
        case milliseconds = 1_000_000
        case days = 86_400_000_000_000
    }

    static let second: Int128 = 1_000_000_000
    /// The years 1 to 9999, in nanoseconds from 1970.
    private static let years = -62_135_596_800 * second..<253_402_300_800 * second
    /// The years 2001 to 2099, in nanoseconds from 1970.
    private static let thisCentury = 978_307_200 * second..<4_102_444_800 * second

    var kind: Kind
    var unit: Unit

    /// The accepted text, for a message.
    var expectation: String {
        switch kind {
        case .date: "a date such as 2026-01-31"
        case .timeOfDay: "a time such as 10:00:00, in whole \(unit)"
        case .instant: "a time such as 2026-01-31T10:00:00Z, in whole \(unit)"
        case .localTime: "a time without a zone, such as 2026-01-31T10:00:00, in whole \(unit)"
        }
    }

    // MARK: Formatting

    /// Formats a count of units; `nil` if it lies outside the day, or outside the years 1 to 9999.
    func text(of count: Int128) -> String? {
        let time = count * unit.rawValue
        guard (kind == .timeOfDay ? 0..<Unit.days.rawValue : Self.years).contains(time) else {
            return nil
        }
        let (seconds, nanoseconds) = Self.split(time)
        let whole = TimeText.text(milliseconds: seconds * 1000).prefix(19)
        var decimals = String(1_000_000_000 + nanoseconds).dropFirst()
        while decimals.hasSuffix("000") { decimals.removeLast(3) }
        let fraction = decimals.isEmpty ? "" : ".\(decimals)"
        return switch kind {
        case .date: String(whole.prefix(10))
        case .timeOfDay: "\(whole.suffix(8))\(fraction)"
        case .instant: "\(whole)\(fraction)Z"
        case .localTime: "\(whole)\(fraction)"
        }
    }

    /// Splits a time of the years 0 to 9999 into seconds and the nanoseconds after them.
    static func split(_ time: Int128) -> (seconds: Int64, nanoseconds: Int64) {
        let rest = (time % second + second) % second
        return (Int64((time - rest) / second), Int64(rest))
    }

    // MARK: Parsing

    /// Parses text to a count of units; `nil` if the type cannot hold it exactly.
    ///
    /// An instant without a zone is in UTC. A date may have the time 00:00, as pandas writes it.
    func count(of text: String) -> Int128? {
        var rest = text.withoutOuterSpaces
        let clock = kind == .timeOfDay ? Self.takeTime(&rest) : Self.takeDateAndTime(&rest)
        guard var time = clock else { return nil }
        if !rest.isEmpty {
            guard kind == .instant || kind == .date, let offset = Self.offset(ofZone: rest) else {
                return nil
            }
            if kind == .instant { time -= offset }
        }
        return time.isMultiple(of: unit.rawValue) ? time / unit.rawValue : nil
    }

    /// Whether a count is a time of the years 2001 to 2099 in a coarser unit, such as seconds.
    ///
    /// In the type's own unit, such a count is a time in the first weeks of 1970.
    func mayCountCoarserUnit(_ count: Int64) -> Bool {
        guard kind == .instant || kind == .localTime else { return false }
        return [Self.second, Unit.milliseconds.rawValue, Unit.microseconds.rawValue].contains {
            $0 > unit.rawValue && Self.thisCentury.contains(Int128(count) * $0)
        }
    }

    private static func takeDateAndTime(_ rest: inout Substring) -> Int128? {
        let date = rest.prefix(10)
        guard date.split(separator: "-").map(\.count) == [4, 2, 2],
            let day = nanoseconds(String(date))
        else { return nil }
        rest = rest.dropFirst(10)
        guard let mark = rest.popFirst() else { return day }
        guard "Tt ".contains(mark) else { return nil }
        return takeTime(&rest).map { day + $0 }
    }

    private static func takeTime(_ rest: inout Substring) -> Int128? {
        let clock = rest.prefix { $0.isDecimalDigit || $0 == ":" }
        rest = rest[clock.endIndex...]
        guard let time = nanoseconds("1970-01-01T\(clock)") else { return nil }
        guard clock.count == 8, rest.first == "." || rest.first == "," else { return time }
        let digits = rest.dropFirst().prefix(while: \.isDecimalDigit)
        rest = rest[digits.endIndex...]
        guard (1...9).contains(digits.count) else { return nil }
        return Int128("\(digits)00000000".prefix(9)).map { time + $0 }
    }

    /// Parses `Z`, `UTC`, `+01`, `+0100` or `+01:00`, which databases may put after a space.
    private static func offset(ofZone text: Substring) -> Int128? {
        let zone = text.drop { $0 == " " }
        if ["Z", "z", "UTC"].contains(zone) { return 0 }
        guard zone.first == "+" || zone.first == "-" else { return nil }
        return nanoseconds("1970-01-01T00:00\(zone)\(zone.count == 3 ? "00" : "")").map { -$0 }
    }

    private static func nanoseconds(_ text: String) -> Int128? {
        TimeText.milliseconds(text).map { Int128($0) * Unit.milliseconds.rawValue }
    }
}

extension TimeType {
    /// The type of one of Avro's logical types; `nil` for others, and on the wrong base type.
    init?(logicalType: String?, of base: AvroSchema.Kind) {
        switch (logicalType, base) {
        case ("date", .int): self.init(kind: .date, unit: .days)
        case ("time-millis", .int): self.init(kind: .timeOfDay, unit: .milliseconds)
        case ("time-micros", .long): self.init(kind: .timeOfDay, unit: .microseconds)
        case ("timestamp-millis", .long): self.init(kind: .instant, unit: .milliseconds)
        case ("timestamp-micros", .long): self.init(kind: .instant, unit: .microseconds)
        case ("timestamp-nanos", .long): self.init(kind: .instant, unit: .nanoseconds)
        case ("local-timestamp-millis", .long): self.init(kind: .localTime, unit: .milliseconds)
        case ("local-timestamp-micros", .long): self.init(kind: .localTime, unit: .microseconds)
        case ("local-timestamp-nanos", .long): self.init(kind: .localTime, unit: .nanoseconds)
        default: return nil
        }
    }
}
