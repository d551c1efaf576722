// SPDX-License-Identifier: Apache-2.0

/// Splits a stream of bytes into rows of cells (RFC 4180); lines may end with CRLF, LF or CR.
struct CSVRows {
    /// A row that has content.
    struct Row: Equatable {
        /// The line on which the row begins, from 1.
        var line: Int
        var cells: [[UInt8]] = []
        /// Whether its quotes are wrong.
        var isMalformed = false
        /// The number of cells in quotes.
        var quotedCount = 0
        /// Whether an empty row stands above it.
        var followsGap = false

        var filledCount: Int { cells.count { $0.contains { $0 != UInt8(ascii: " ") } } }
    }

    private enum State { case cellStart, plain, quoted, afterQuote }

    static let quote = UInt8(ascii: "\"")

    private let separator: UInt8
    private var state = State.cellStart
    private var row: Row
    private var cell: [UInt8] = []
    private var line: Int
    private var isAfterReturn = false
    /// The bytes of the unfinished row.
    private(set) var pendingCount = 0

    init(separator: UInt8, firstLine: Int = 1) {
        self.separator = separator
        (row, line) = (Row(line: firstLine), firstLine)
    }

    /// The line on which the unfinished row begins.
    var pendingLine: Int { row.line }

    /// Returns the rows that some bytes complete, without empty ones.
    mutating func split(_ bytes: ArraySlice<UInt8>, isEnd: Bool) -> [Row] {
        var rows: [Row] = []
        for byte in bytes {
            let isBreak = byte == 0x0d || byte == 0x0a && !isAfterReturn
            if isBreak { line += 1 }
            isAfterReturn = byte == 0x0d
            pendingCount += 1
            switch (state, byte) {
            case (.quoted, Self.quote): state = .afterQuote
            case (.quoted, _): cell.append(byte)
            // Some files have a space between the separator and the quote.
            case (_, Self.quote) where state == .cellStart || state == .plain && cell == [0x20]:
                state = .quoted
                row.quotedCount += 1
            case (.afterQuote, Self.quote):
                cell.append(byte)
                state = .quoted
            case (_, separator): endCell()
            case (_, 0x0a), (_, 0x0d): if isBreak { endRow(in: &rows) }
            default:
                if state == .afterQuote { row.isMalformed = true }
                cell.append(byte)
                state = .plain
            }
        }
        if isEnd {
            if state == .quoted { row.isMalformed = true }
            endRow(in: &rows)
        }
        return rows
    }

    private mutating func endCell() {
        row.cells.append(cell)
        (cell, state) = ([], .cellStart)
    }

    private mutating func endRow(in rows: inout [Row]) {
        endCell()
        // Spreadsheets quote no cell of an empty row, or all.
        let hasContent = row.filledCount > 0 || row.isMalformed || row.quotedCount == 1
        if hasContent { rows.append(row) }
        row = Row(line: line, followsGap: !hasContent)
        pendingCount = 0
    }
}
