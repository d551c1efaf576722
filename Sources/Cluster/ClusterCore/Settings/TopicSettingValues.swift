// SPDX-License-Identifier: Apache-2.0

/// The values that a topic setting takes, and their spellings.
///
/// Each value has one plain form, which is stored: a decimal number or an exact word. Every release
/// parses that form.
enum TopicSettingValues: Sendable {
    /// Bytes; a lower bound of -1 stands for no limit.
    case size(ClosedRange<Int64>)
    /// Milliseconds; a lower bound of -1 stands for no limit.
    case duration(ClosedRange<Int64>)
    /// A number, or a word in its place.
    case count(ClosedRange<Int64>, or: String? = nil)
    /// Any number in a range, which may be negative.
    case number(ClosedRange<Int64>)
    /// A number from 0 to 1.
    case ratio
    case words([String])
    /// Any of some words, with commas between them.
    case list([String])
    /// Any text without control characters.
    case text
    /// Pairs `partition:broker` with commas between them, or `*` for all.
    case replicas
    /// `fsync`, `os`, or `interval(…)` with milliseconds in this range.
    case durability(ClosedRange<Int64>)
    /// Values that all stand for the server's only behaviour, and the reason for refusing others.
    case fixed([String], reason: String)

    /// The plain form of a value; `nil` if it is invalid.
    func plain(_ text: String) -> String? {
        switch self {
        case .size(let range):
            return Self.plain(Quantity.integer(text) ?? Quantity.bytes(text), in: range)
        case .duration(let range):
            let number = Quantity.integer(text) ?? Quantity.milliseconds(text, isBareAllowed: true)
            return Self.plain(number, in: range)
        case .count(let range, let word):
            return text.lowercased() == word ? word : Self.plain(Quantity.integer(text), in: range)
        case .number(let range):
            return Self.plain(Quantity.integer(text), in: range)
        case .ratio:
            return Double(text).flatMap { (0...1).contains($0) ? "\(abs($0))" : nil }
        case .list(let words):
            return Self.plain(list: text, of: words)
        case .text:
            return text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7f } ? text : nil
        case .replicas:
            return Self.plain(replicas: text)
        case .words(let words):
            return words.first { $0.lowercased() == text.lowercased() }
        case .durability(let range):
            guard text.lowercased().hasPrefix("interval("), text.hasSuffix(")") else {
                return Self.words(["fsync", "os"]).plain(text)
            }
            let interval = String(text.dropFirst("interval(".count).dropLast())
            return Self.duration(range).plain(interval).map { "interval(\($0))" }
        case .fixed(let values, _):
            return Self.words(values).plain(Quantity.integer(text).map { "\($0)" } ?? text)
        }
    }

    /// A plain value with the unit that people would write.
    func readable(_ plain: String) -> String {
        guard let number = Int64(plain), number >= 0 else { return plain }
        return switch self {
        case .size: Quantity.text(bytes: number)
        case .duration: Quantity.text(milliseconds: number)
        case .count, .number, .ratio, .words, .list, .text, .replicas, .durability, .fixed: plain
        }
    }

    /// The valid values for people, such as `size, 1MiB to 2GiB`.
    var range: String {
        switch self {
        case .size(let range): "size, \(bounds(range))"
        case .duration(let range): "duration or milliseconds, \(bounds(range))"
        case .count(let range, let word):
            "number, \(bounds(range))" + (word.map { ", or \($0)" } ?? "")
        case .number(let range):
            "number, \(range.lowerBound)"
                + (range.upperBound == .max ? " or more" : " to \(range.upperBound)")
        case .ratio: "number, 0 to 1"
        case .list(let words): "list of \(words.joined(separator: ", "))"
        case .text: "text"
        case .replicas: "list of PARTITION:BROKER, or *"
        case .words(let words): "one of \(words.joined(separator: ", "))"
        case .durability(let range):
            "fsync, interval(duration or milliseconds) up to "
                + "\(Quantity.text(milliseconds: range.upperBound)), or os"
        case .fixed(let values, _): values[0].isEmpty ? "empty" : values[0]
        }
    }

    /// The message that refuses a value of a setting.
    func refusal(of value: String, for name: String) -> String {
        let value = TopicName.quoted(value)
        guard case .fixed(_, let reason) = self else {
            return "\(name) cannot be \(value); valid values: \(range)"
        }
        return "\(name) can only be \(range), not \(value): \(reason)"
    }

    private func bounds(_ range: ClosedRange<Int64>) -> String {
        let special = range.contains(-2) ? ", or -1, or -2" : range.contains(-1) ? ", or -1" : ""
        return readable("\(max(0, range.lowerBound))")
            + (range.upperBound == .max ? " or more" : " to \(readable("\(range.upperBound)"))")
            + special
    }

    private static func plain(list text: String, of words: [String]) -> String? {
        var found: [String] = []
        // Kafka's tools put brackets around a value with commas.
        for item in text.filter({ !$0.isWhitespace && !"[]".contains($0) }).split(separator: ",") {
            guard let word = Self.words(words).plain(String(item)) else { return nil }
            if !found.contains(word) { found.append(word) }
        }
        return found.joined(separator: ",")
    }

    private static func plain(replicas text: String) -> String? {
        let items = text.filter { !$0.isWhitespace }.split(separator: ",")
        let isValid = items.allSatisfy { item in
            let numbers = item.split(separator: ":", omittingEmptySubsequences: false)
            return numbers.count == 2 && numbers.allSatisfy { UInt32($0) != nil }
        }
        return isValid || items == ["*"] ? items.joined(separator: ",") : nil
    }

    private static func plain(_ number: Int64?, in range: ClosedRange<Int64>) -> String? {
        number.flatMap { range.contains($0) ? "\($0)" : nil }
    }
}
