// SPDX-License-Identifier: Apache-2.0

/// Finds the header among the first rows of a CSV file, and refuses to guess between two.
///
/// The best evidence is a name above a column of numbers or dates. In a table of text only, the
/// header is the first row of names that the rows below it fit.
struct HeaderSearch {
    /// The most rows above the header.
    private static let titleRowsMax = 50
    /// The most rows of plain text that are suspected of being details above the header.
    private static let detailRowsMax = 8
    /// The number of rows that are examined.
    private static let rowsMax = 200

    private static let unitsHint = " For a header of two rows, name the second and add --columns."

    private let rows: [CSVRows.Row]
    private let kinds: [[CellKind]]
    private let isSingleColumn: Bool
    /// Whether an empty line follows every row, as Python's `csv` module may write on Windows.
    private let isDoubleSpaced: Bool

    init(_ sample: [CSVRows.Row]) {
        rows = Array(sample.prefix(Self.rowsMax))
        kinds = rows.map { $0.cells.map(CellKind.init) }
        isSingleColumn = rows.allSatisfy { $0.filledCount <= 1 }
        isDoubleSpaced = rows.dropFirst().allSatisfy(\.followsGap) && rows.count > 2
    }

    /// Returns the line of the header; `nil` if the file has no rows.
    func headerLine() throws(BadInput) -> Int? {
        guard let first = rows.first else { return nil }
        if lacksRowNamesCell { return first.line }
        let confirmed = confirmedHeader
        let index = confirmed ?? candidates.first(where: isPlausible) ?? 0
        // The reader reports the quotes.
        if rows[index].isMalformed { return rows[index].line }
        if let rival = rival(of: index, isConfirmed: confirmed != nil) {
            // The reader reports a repeated header, which --header-line would store as a record.
            if !isSingleColumn, rows[rival].cells == rows[index].cells {
                return rows[min(rival, index)].line
            }
            let lines = [rival, index].sorted().map { "line \(rows[$0].line) (\(excerpt($0)))" }
            throw BadInput(
                "the header may be \(lines[0]) or \(lines[1])",
                hint: "Name it with --header-line."
                    + (abs(rival - index) == 1 ? Self.unitsHint : ""))
        }
        guard !hasValues(index) else {
            throw BadInput(
                "line \(rows[index].line) (\(excerpt(index))) looks like data, not like a header",
                hint:
                    "Name the columns with --columns, or add --header-line \(rows[index].line) if it is the header."
            )
        }
        return rows[index].line
    }

    /// The line of a header that stands above numbers or dates; `nil` without such evidence.
    var confirmedLine: Int? { confirmedHeader.map { rows[$0].line } }

    /// Whether the rows begin with a name that has no cell in the header, as R's `write.table` writes.
    var lacksRowNamesCell: Bool {
        guard rows.count > 1, rows[0].quotedCount == rows[0].cells.count, !followsGap(1),
            kinds[0].allSatisfy({ $0 == .text }), namedValueColumns(1) == 0 || hasValues(1),
            rows[0].cells.count > 1 || kinds[1].first == .value
        else { return false }
        let data = rows.dropFirst()
        return data.allSatisfy { $0.cells.count == rows[0].cells.count + 1 && $0.quotedCount > 0 }
            && data.contains { $0.cells.last?.isEmpty == false }
    }

    // MARK: Choice

    private var candidates: Range<Int> { rows.indices.prefix(Self.titleRowsMax + 1) }

    /// Details such as `Account;1234` can look like a table too, so a later and clearer header wins.
    private var confirmedHeader: Int? {
        let found = candidates.filter { isPlausible($0) && !hasValues($0) }
            .map { (index: $0, columnCount: namedValueColumns($0)) }.filter { $0.columnCount > 0 }
        guard let first = found.first else { return nil }
        return (found.last { followsGap($0.index) || $0.columnCount > first.columnCount } ?? first)
            .index
    }

    /// Another row that may be the header, or data that the choice would skip.
    private func rival(of header: Int, isConfirmed: Bool) -> Int? {
        if let above = (0..<header).first(where: { competes($0, with: header) }) { return above }
        // A row of units has text above a column of values.
        if header + 1 < rows.count, !hasValues(header + 1), namedValueColumns(header + 1) > 0 {
            return header + 1
        }
        let width = span(header)
        // Without values as evidence, a title directly above may be a header that lacks a cell.
        if !isConfirmed, header > 0, !followsGap(header), span(header - 1) >= width - 1 {
            return header - 1
        }
        guard !isConfirmed else { return nil }
        // The row may also be a detail above the real header, which then is fuller or follows a gap.
        let filledCount = rows[header].filledCount + (hasUnnamedIndex(header) ? 1 : 0)
        return candidates.dropFirst(header + 1).prefix(Self.detailRowsMax).first { below in
            let isFuller =
                rows[below].filledCount > filledCount && span(below) <= kinds[header].count
            let isSetOff = followsGap(below) && (width == 2 || below == header + 1)
            return (isFuller || isSetOff) && hasHeaderShape(below) && !hasValues(below)
        }
    }

    /// Whether a row above the header is more than a title or a detail.
    private func competes(_ above: Int, with header: Int) -> Bool {
        let isAttached = !(above + 1...header).contains(where: followsGap)
        if isAttached, !isDetail(above), span(above) >= span(header) { return true }
        guard hasHeaderShape(above), !hasValues(above) else { return false }
        let cellCount = rows[above].cells.count
        let headsOtherTable =
            span(above) > 2 && rows[above + 1].cells.count == cellCount && hasValues(above + 1)
        return headsOtherTable
            || span(above) >= span(header) && cellCount <= rows[header].cells.count
    }

    // MARK: Single rows

    /// Whether a row has the shape of a header, and at least half of the rows below it fit.
    private func isPlausible(_ index: Int) -> Bool {
        hasHeaderShape(index) && 2 * fitting(below: index).count >= rows.count - index - 1
    }

    private func hasHeaderShape(_ index: Int) -> Bool {
        !rows[index].isMalformed && !isDetail(index)
            && (rows[index].filledCount > 1 || isSingleColumn || hasUnnamedIndex(index))
    }

    /// Whether the first cell is empty above filled ones, as for the index of pandas and R.
    private func hasUnnamedIndex(_ index: Int) -> Bool {
        let below = kinds[(index + 1)...]
        return kinds[index].first == .empty && kinds[index].last != .empty
            && (below.isEmpty ? index == 0 : below.allSatisfy { $0.first != .empty })
    }

    /// Whether a row is a label and its value, such as `Account:;1234`.
    private func isDetail(_ index: Int) -> Bool {
        let filled = kinds[index].filter { $0 != .empty }
        return filled.first == .label && filled.last != .label
    }

    /// Whether a row has values, other than the numbers that pandas and tables of years use as names.
    private func hasValues(_ index: Int) -> Bool {
        let columns = kinds[index].indices.filter { kinds[index][$0] == .value }
        guard let column = columns.first else { return false }
        func number(_ row: Int, _ column: Int) -> Int? {
            rows.dropFirst(row).first?.cells.dropFirst(column).first
                .flatMap { Int16(CellKind.folded($0)) }.map { Int($0) }
        }
        guard let start = number(index, column),
            columns.enumerated().allSatisfy({ number(index, $1) == start + $0 })
        else { return true }
        let years = 1900...2100
        let isYears =
            years.contains(start) && columns.count > 1
            && number(index + 1, column).map(years.contains) != true
        return !isYears && !(start == 0 && hasUnnamedIndex(index))
    }

    /// The number of a row's names that stand directly above a column of values.
    private func namedValueColumns(_ index: Int) -> Int {
        let below = fitting(below: index)
        guard below.first == index + 1 else { return 0 }
        return kinds[index].indices.count { column in
            guard kinds[index][column].isName, !kinds[index + 1][column].isName else {
                return false
            }
            let valueCount = below.count { kinds[$0][column] == .value }
            return valueCount > 0 && valueCount >= 9 * below.count { kinds[$0][column].isName }
        }
    }

    /// The rows below a row that have a cell for each of its names, and no content beyond its cells.
    private func fitting(below index: Int) -> [Int] {
        let width = span(index)
        return (index + 1..<rows.count).filter {
            !rows[$0].isMalformed && kinds[$0].count >= width && span($0) <= kinds[index].count
        }
    }

    /// The number of cells up to the last filled one.
    private func span(_ index: Int) -> Int {
        kinds[index].lastIndex { $0 != .empty }.map { $0 + 1 } ?? 0
    }

    private func followsGap(_ index: Int) -> Bool { rows[index].followsGap && !isDoubleSpaced }

    private func excerpt(_ index: Int) -> String {
        BadInput.quoted(Array(rows[index].cells.joined(separator: ", ".utf8)))
    }
}
