// SPDX-License-Identifier: Apache-2.0

/// Recognizes a total or a balance in the last row of a CSV file.
enum FooterCheck {
    private static let words: Set<String> = [
        "total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt", "totale", "totaal",
        "closing balance", "ending balance", "saldo", "endsaldo",
    ]

    /// Whether the last row differs from the first rows of the table as a footer does.
    static func isFooter(_ row: CSVRows.Row, below firstRows: [CSVRows.Row]) -> Bool {
        let above = firstRows.prefix { $0.line < row.line }
        guard !above.isEmpty, let column = row.cells.firstIndex(where: { CellKind($0) != .empty })
        else { return false }
        let kind = CellKind(row.cells[column])
        let kindsAbove = above.compactMap { $0.cells.dropFirst(column).first }.map(CellKind.init)
        let hasFigure = row.cells.contains { CellKind($0) == .value }
        if hasFigure, words.contains(CellKind.folded(row.cells[column])) { return true }
        if hasFigure, kind == .label, !kindsAbove.contains(.label) { return true }
        return column == 0 && kind.isName && above.count > 1
            && kindsAbove.allSatisfy { $0 == .value }
    }
}
