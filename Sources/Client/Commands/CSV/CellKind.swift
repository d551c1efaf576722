// SPDX-License-Identifier: Apache-2.0

/// The kind of a cell's text, by which a header is told from data.
enum CellKind {
    case empty
    /// A mark for a missing value, such as `NA`.
    case missing
    /// A number, amount, date, time, boolean or mail address.
    case value
    /// A word that ends with a colon, as above a bank statement.
    case label
    case text

    private static let marks: Set<String> = ["na", "n/a", "#n/a", "nan", "null", "none", #"\n"#]

    init(_ cell: [UInt8]) {
        let text = Self.folded(cell)
        if text.isEmpty {
            self = .empty
        } else if Self.marks.contains(text) || text.allSatisfy({ $0 == "-" || $0 == " " }) {
            self = .missing
        } else if Self.isValue(text) {
            self = .value
        } else {
            self = text.last == ":" ? .label : .text
        }
    }

    /// Whether the cell may name a column.
    var isName: Bool { self == .text || self == .label }

    /// The beginning of a cell, in lower case and without outer spaces.
    static func folded(_ cell: [UInt8]) -> String {
        var text = cell.drop { $0 == 0x20 }.prefix(100)
        while text.last == 0x20 { text.removeLast() }
        return String(decoding: text, as: UTF8.self).lowercased()
    }

    private static func isValue(_ text: String) -> Bool {
        if text == "true" || text == "false" { return true }
        if text.dropFirst().drop(while: { $0 != "@" }).contains("."), !text.contains(" ") {
            return true
        }
        guard text.contains(where: \.isNumber) else { return false }
        let letters = text.filter(\.isLetter)
        let isTime = text.first?.isNumber == true && text.contains(":")
        return letters.isEmpty || Double(text) != nil
            || isTime && ["t", "tz", "z", "utc", "am", "pm"].contains(letters)
    }
}
