// SPDX-License-Identifier: Apache-2.0

/// Keeps spreadsheets from taking a cell for a formula, by an apostrophe before it.
///
/// A cell that only looks guarded gets an apostrophe too, so the guard can be removed without doubt.
enum FormulaGuard {
    private static let apostrophe = UInt8(ascii: "'")
    private static let openings = "=+-@\t\r\n＝＋－＠".unicodeScalars.map { Array($0.utf8) }

    static func adding(to cell: [UInt8]) -> [UInt8] { isNeeded(cell) ? [apostrophe] + cell : cell }

    static func removing(from cell: [UInt8]) -> [UInt8] {
        cell.first == apostrophe && isNeeded(cell) ? Array(cell.dropFirst()) : cell
    }

    private static func isNeeded(_ cell: [UInt8]) -> Bool {
        let text = cell.drop { $0 == apostrophe || $0 == UInt8(ascii: " ") }
        return openings.contains { text.starts(with: $0) } && !JSONScanner.isNumber(text)
    }
}
