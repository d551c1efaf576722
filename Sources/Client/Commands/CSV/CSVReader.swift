// SPDX-License-Identifier: Apache-2.0

/// Turns the rows of a CSV file into records whose values are JSON objects of strings.
struct CSVReader: RecordReader {
    private static let footerHint = "If it is a footer, skip its rows with --footer-rows."

    private let options: CSVOptions.Reading
    /// The beginning of the file, until it shows the layout.
    private var sample: [UInt8] = []
    private var layout: CSVLayout?
    private var splitter: CSVRows?
    private var rows: ArraySlice<CSVRows.Row> = []
    private var isAtEnd = false
    private var titleCount = 0
    private var header: CSVRows.Row?
    private var columns: CSVColumns?
    private(set) var line = 1
    private(set) var notes: [String] = []

    var isResumable: Bool { false }

    init(_ options: CSVOptions.Reading) { self.options = options }

    mutating func append(_ bytes: [UInt8]) throws(BadInput) {
        isAtEnd = bytes.isEmpty
        var text = bytes[...]
        if layout == nil {
            sample += bytes
            guard isAtEnd || sample.count > CSVLayout.sampleSize else { return }
            text = try begin()
        }
        rows = (Array(rows) + (splitter?.split(text, isEnd: isAtEnd) ?? []))[...]
        if let splitter, splitter.pendingCount > InputLimits.recordBytesMax {
            line = splitter.pendingLine
            throw BadInput(
                "the row is longer than \(InputLimits.recordBytesMax >> 20) MiB",
                hint: "Check its quotes.")
        }
    }

    /// Finds the layout, and returns the sample without a byte order mark and a line `sep=;`.
    private mutating func begin() throws(BadInput) -> ArraySlice<UInt8> {
        var text = try TextStart.checked(sample[...])
        var stated = options
        var firstLine = 1
        let first = text.prefix(6).prefix { $0 != 0x0a && $0 != 0x0d }
        if first.count == 5, first.starts(with: "sep=".utf8) {
            stated.separator = options.separator ?? first.last
            text = text.dropFirst(text.dropFirst(5).starts(with: [0x0d, 0x0a]) ? 7 : 6)
            firstLine = 2
        }
        let found = try CSVLayout(
            sample: text.prefix(CSVLayout.sampleSize), isWhole: isAtEnd, firstLine: firstLine,
            options: stated)
        splitter = CSVRows(separator: found.separator, firstLine: firstLine)
        layout = found
        sample = []
        return text
    }

    mutating func next() throws(BadInput) -> LineFormat.Parts? {
        guard let layout else { return nil }
        // The last rows are held back, since they may turn out to be the footer.
        while rows.count > options.footerRowCount ?? (isAtEnd ? 0 : 1), let row = rows.popFirst() {
            line = row.line
            if row.line < layout.headerLine ?? 0 {
                titleCount += 1
                continue
            }
            let known = if let columns { columns } else { try takeColumns(from: row, layout) }
            guard row != header, try !isUnderline(row, layout) else { continue }
            return try parts(of: row, known, layout)
        }
        if isAtEnd, columns == nil, titleCount > 0 {
            throw BadInput("the file ends above its header", hint: "Correct --header-line.")
        }
        return nil
    }

    private mutating func takeColumns(from row: CSVRows.Row, _ layout: CSVLayout) throws(BadInput)
        -> CSVColumns
    {
        if titleCount > 0 {
            notes.append("note: skipped \(HumanText.noun(titleCount, "row")) above the header")
        }
        let found = try CSVColumns(first: row, layout: layout, options: options)
        notes.append("columns: \(ColumnNames.list(found.names))")
        // An option that names a column confirms the header.
        if layout.isHeaderGuessed, options.keyColumn == nil, options.omitted.isEmpty {
            notes.append(
                "note: line \(row.line) is taken for the header and is not stored; if it is data, "
                    + "use --columns or --no-header, and if it is a title, --header-line")
        }
        columns = found
        header = layout.headerLine == nil ? nil : row
        return found
    }

    /// Whether a row is the dashes that `sqlcmd` prints below the header.
    ///
    /// - Throws: For the rule of a table whose cells are aligned with spaces.
    private func isUnderline(_ row: CSVRows.Row, _ layout: CSVLayout) throws(BadInput) -> Bool {
        let dash = UInt8(ascii: "-")
        guard row.line == layout.firstRows.first?.line, row.quotedCount == 0, header != nil,
            row.cells.joined().allSatisfy("-+: ".utf8.contains),
            row.cells.contains(where: { $0.count { $0 == dash } > 2 })
        else { return false }
        guard row.cells.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0 == dash } }) else {
            throw BadInput(
                "it is the rule of an aligned table, not CSV",
                hint: "Export CSV, as with psql --csv or sqlite3 -csv -header.")
        }
        return true
    }

    private func parts(of row: CSVRows.Row, _ columns: CSVColumns, _ layout: CSVLayout)
        throws(BadInput) -> LineFormat.Parts
    {
        let mayBeFooter = isAtEnd && rows.isEmpty && options.footerRowCount == nil
        if mayBeFooter, FooterCheck.isFooter(row, below: layout.firstRows) {
            throw BadInput(
                "the last row looks like a total or a footer",
                hint: "Skip it with --footer-rows 1, or store it with --footer-rows 0.")
        }
        if row.cells.count > 1, row.cells == header?.cells, options.headerLine == nil {
            throw BadInput(
                "it repeats the header", hint: "Import the tables one by one, or remove the line.")
        }
        do {
            return try columns.parts(of: row, options: options)
        } catch {
            guard isAtEnd, row.followsGap || rows.isEmpty else { throw error }
            let hints = [error.hint, Self.footerHint].compactMap { $0 }
            throw BadInput(error.reason, hint: hints.joined(separator: " "))
        }
    }
}
