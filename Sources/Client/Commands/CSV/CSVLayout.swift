// SPDX-License-Identifier: Apache-2.0

/// The separator of a CSV file and the place of its header, as its beginning shows them.
struct CSVLayout {
    /// The bytes that are enough to tell.
    static let sampleSize = 64 << 10

    let separator: UInt8
    /// `nil` if the file has no header.
    let headerLine: Int?
    /// Whether the header was chosen without evidence, so that it may be a title or the first record.
    let isHeaderGuessed: Bool
    /// Whether the header has no cell for the first column.
    let lacksRowNamesCell: Bool
    /// The first rows below the header.
    let firstRows: [CSVRows.Row]

    /// Finds what the user has not stated.
    init(sample: ArraySlice<UInt8>, isWhole: Bool, firstLine: Int, options: CSVOptions.Reading)
        throws(BadInput)
    {
        func split(_ separator: UInt8) -> [CSVRows.Row] {
            var splitter = CSVRows(separator: separator, firstLine: firstLine)
            return splitter.split(sample, isEnd: isWhole)
                .dropLast(isWhole ? options.footerRowCount ?? 0 : 0)
                .filter { $0.line >= options.headerLine ?? firstLine }
        }
        let separator =
            if let stated = options.separator { stated } else { try CSVSeparator.detect(split) }
        let rows = split(separator)
        let search = HeaderSearch(rows)
        let line: Int?
        if options.hasNoHeader {
            line = nil
        } else if let stated = options.headerLine {
            line = stated
        } else if let names = options.names {
            try Self.checkHeaderless(rows, search, names: names)
            line = nil
        } else {
            // The first row of a file can be longer than the sample.
            line = try search.headerLine() ?? firstLine
        }
        self.separator = separator
        headerLine = line
        lacksRowNamesCell = line != nil && search.lacksRowNamesCell
        isHeaderGuessed =
            line != nil && options.headerLine == nil && !lacksRowNamesCell
            && search.confirmedLine == nil
        firstRows = Array(rows.drop { $0.line < line ?? 0 }.dropFirst(line == nil ? 0 : 1))
    }

    /// Throws if a file for which the user has named the columns seems to have a header.
    private static func checkHeaderless(
        _ rows: [CSVRows.Row], _ search: HeaderSearch, names: [String]
    ) throws(BadInput) {
        let folded = names.map { $0.lowercased() }
        let repeating = rows.first { $0.cells.map(CellKind.folded) == folded }
        guard let line = repeating?.line ?? search.confirmedLine else { return }
        throw BadInput(
            "line \(line) looks like a header",
            hint: "Add --header-line \(line) to replace its names, or --no-header if it is data.")
    }
}
