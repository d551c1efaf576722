// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Foundation

/// Turns the rows of a CSV file into records whose values are JSON objects of strings.
struct CSVReader {
    private let options: CSVOptions.Reading
    /// The beginning of the file, until it shows the layout.
    private var sample: [UInt8] = []
    private var splitter: CSVRows?
    private var headerLine = 0
    private var rows: ArraySlice<CSVRows.Row> = []
    /// The names of the columns, empty for those without one; `nil` before the header.
    private var names: [String]?
    private var keyIndex: Int?
    /// Whether the header has a space after each separator, which then belongs to no cell.
    private var isSpaced = false
    /// The line that was read last.
    private(set) var line = 1
    /// The number of rows above the header.
    private(set) var titleCount = 0

    init(_ options: CSVOptions.Reading) { self.options = options }

    /// Takes the next bytes of the file; none at its end.
    mutating func append(_ bytes: [UInt8], rowSizeMax: Int) throws(BadInput) {
        var text = bytes[...]
        if splitter == nil {
            sample += bytes
            guard bytes.isEmpty || sample.count >= CSVLayout.sampleSize else { return }
            text = try begin(isWhole: bytes.isEmpty)
        }
        rows += splitter?.split(text, isEnd: bytes.isEmpty) ?? []
        if rows.isEmpty, let splitter, splitter.pendingCount > rowSizeMax {
            line = splitter.pendingLine
            throw BadInput(
                "the row is longer than \(rowSizeMax >> 20) MiB", hint: "Check its quotes.")
        }
    }

    /// Finds the layout, and returns the sample without a byte order mark and a line `sep=;`.
    private mutating func begin(isWhole: Bool) throws(BadInput) -> ArraySlice<UInt8> {
        var text = try Self.withoutByteOrderMark(sample[...])
        var (separator, firstLine) = (options.separator, 1)
        let first = text.prefix(6).prefix { $0 != 0x0a && $0 != 0x0d }
        if first.count == 5, first.starts(with: "sep=".utf8) {
            separator = separator ?? first.last
            text = text.dropFirst(text.dropFirst(5).starts(with: [0x0d, 0x0a]) ? 7 : 6)
            firstLine = 2
        }
        let layout = try CSVLayout.detect(
            in: text.prefix(CSVLayout.sampleSize), isWhole: isWhole, firstLine: firstLine,
            separator: separator, headerLine: options.headerLine)
        splitter = CSVRows(separator: layout.separator, firstLine: firstLine)
        (headerLine, sample) = (layout.headerLine, [])
        return text
    }

    /// Removes the byte order mark of UTF-8 from the beginning of a text; throws for that of UTF-16.
    static func withoutByteOrderMark(_ text: ArraySlice<UInt8>) throws(BadInput) -> ArraySlice<
        UInt8
    > {
        guard !text.starts(with: [0xff, 0xfe]), !text.starts(with: [0xfe, 0xff]) else {
            throw BadInput("it is UTF-16", hint: "Convert it: iconv -f UTF-16 -t UTF-8.")
        }
        return text.starts(with: [0xef, 0xbb, 0xbf]) ? text.dropFirst(3) : text
    }

    /// The key and the value of the next row; `nil` if more bytes are needed.
    mutating func next() throws(BadInput) -> LineFormat.Parts? {
        while let row = rows.popFirst() {
            line = row.line
            if row.line < headerLine {
                titleCount += 1
            } else if let names {
                return try parts(of: try Self.cells(of: row), names)
            } else {
                try takeHeader(try Self.cells(of: row))
            }
        }
        return nil
    }

    private static func cells(of row: CSVRows.Row) throws(BadInput) -> [String] {
        guard !row.isMalformed else {
            throw BadInput(
                "a quoted cell does not end with its quote",
                hint: #"Write a quote inside a quoted cell as ""."#)
        }
        return try row.cells.map { cell throws(BadInput) in
            guard let text = String(validating: FormulaGuard.removing(from: cell), as: UTF8.self)
            else {
                throw BadInput(
                    "it is not UTF-8",
                    hint:
                        "Save the file as CSV UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8."
                )
            }
            return text
        }
    }

    private mutating func takeHeader(_ written: [String]) throws(BadInput) {
        isSpaced = written.count > 1 && written.dropFirst().allSatisfy { $0.first == " " }
        let cells = written.map { $0.trimmingCharacters(in: .whitespaces) }
        var seen: Set<String> = []
        if let name = cells.first(where: { !$0.isEmpty && !seen.insert($0).inserted }) {
            throw BadInput(
                "two columns are named \(BadInput.quoted(name.utf8))", hint: Self.headerHint)
        }
        names = cells
        guard let key = options.keyColumn else { return }
        keyIndex = cells.firstIndex(of: key)
        guard keyIndex == nil else { return }
        let list = cells.filter { !$0.isEmpty }.prefix(20).map { BadInput.quoted($0.utf8) }
        throw BadInput(
            "the header has no column \(BadInput.quoted(key.utf8))",
            hint: "Its columns are \(list.joined(separator: ", ")).")
    }

    private static let headerHint =
        "Correct it, or state the layout with --header-line and --separator."

    private func parts(of written: [String], _ names: [String]) throws(BadInput) -> LineFormat.Parts
    {
        let cells = written.map { isSpaced && $0.first == " " ? String($0.dropFirst()) : $0 }
        let stray = cells.indices.first {
            !cells[$0].isEmpty && ($0 >= names.count || names[$0].isEmpty)
        }
        if let stray {
            throw BadInput(
                "column \(stray + 1) has no name in the header on line \(headerLine)",
                hint: Self.headerHint)
        }
        guard names.dropFirst(cells.count).allSatisfy(\.isEmpty) else {
            throw BadInput(
                "it has \(HumanText.noun(cells.count, "cell")), and the header on line \(headerLine) has \(names.count)",
                hint: Self.headerHint)
        }
        var value: [UInt8] = []
        JSON.object(zip(names, cells).filter { !$0.0.isEmpty }.map { .init($0, .string($1)) })
            .append(to: &value)
        let key = keyIndex.flatMap { cells[$0].isEmpty ? nil : Array(cells[$0].utf8) }
        return LineFormat.Parts(key: key, value: value)
    }
}
