// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Foundation

/// The columns of a CSV file, which turn a row into a JSON object of strings.
struct CSVColumns {
    private enum Column: Equatable {
        case stored(name: String)
        /// A column that the user has left out.
        case omitted
        /// A column without a name, which has to stay empty.
        case unused
    }

    private static let layoutHint =
        "Correct it, or state the layout with --header-line, --separator and --columns."

    private var columns: [Column]
    private var keyIndex: Int?
    /// Whether a space follows each separator, and so belongs to no cell.
    private let isSpaced: Bool
    /// The source of the names, for messages.
    private let source: String

    /// The names of the members that each record has.
    var names: [String] {
        columns.compactMap { if case .stored(let name) = $0 { name } else { nil } }
    }

    /// - Parameter first: The header, or the first row of a file without one.
    init(first: CSVRows.Row, layout: CSVLayout, options: CSVOptions.Reading) throws(BadInput) {
        let cells = try Self.texts(of: first, options: options)
        isSpaced = cells.count > 1 && cells.dropFirst().allSatisfy { $0.first == " " }
        let names: [String]
        if let given = options.names {
            source = "--columns"
            names = given
        } else if layout.headerLine == nil {
            source = "line \(first.line)"
            names = cells.indices.map { "column_\($0 + 1)" }
        } else {
            source = "the header on line \(first.line)"
            let header = cells.map { $0.trimmingCharacters(in: .whitespaces) }
            names = Self.completing((layout.lacksRowNamesCell ? [""] : []) + header, layout)
        }
        var seen: Set<String> = []
        if let name = names.first(where: { !$0.isEmpty && !seen.insert($0).inserted }) {
            throw BadInput(
                "two columns are named \(BadInput.quoted(name.utf8))",
                hint: "Give each column its own name with --header-line and --columns.")
        }
        columns = names.map { $0.isEmpty ? .unused : .stored(name: $0) }
        if let key = options.keyColumn { keyIndex = try index(of: key, in: names) }
        for name in options.omitted { columns[try index(of: name, in: names)] = .omitted }
    }

    /// Names the columns that have content but no name, such as the index that pandas writes.
    ///
    /// Occasional content after the last name is more likely a separator that lacks its quotes.
    private static func completing(_ header: [String], _ layout: CSVLayout) -> [String] {
        let lastNamed = header.lastIndex { !$0.isEmpty } ?? 0
        return header.enumerated().map { index, name in
            guard name.isEmpty else { return name }
            let filled = layout.firstRows.count {
                $0.cells.dropFirst(index).first?.contains { $0 != UInt8(ascii: " ") } == true
            }
            guard filled > (index < lastNamed ? 0 : layout.firstRows.count / 2) else { return "" }
            return index == 0 && !header.contains("index") ? "index" : "column_\(index + 1)"
        }
    }

    private func index(of name: String, in names: [String]) throws(BadInput) -> Int {
        guard let index = try ColumnNames.index(of: name, in: names) else {
            throw BadInput(
                "\(source) has no column \(BadInput.quoted(name.utf8))",
                hint: "Its columns are \(ColumnNames.list(names.filter { !$0.isEmpty })).")
        }
        return index
    }

    /// The key and the value of a row.
    func parts(of row: CSVRows.Row, options: CSVOptions.Reading) throws(BadInput)
        -> LineFormat.Parts
    {
        let cells = try Self.texts(of: row, options: options).map {
            isSpaced && $0.first == " " ? String($0.dropFirst()) : $0
        }
        let stray = cells.indices.first {
            !cells[$0].isEmpty && ($0 >= columns.count || columns[$0] == .unused)
        }
        if let stray {
            throw BadInput("column \(stray + 1) has no name in \(source)", hint: Self.layoutHint)
        }
        guard columns.dropFirst(cells.count).allSatisfy({ $0 == .unused }) else {
            throw BadInput(
                "it has \(HumanText.noun(cells.count, "cell")), and \(source) has \(columns.count)",
                hint: Self.layoutHint)
        }
        var members: [JSON.Member] = []
        for case (.stored(let name), let cell) in zip(columns, cells) {
            members.append(JSON.Member(name, .string(cell)))
        }
        var value: [UInt8] = []
        JSON.object(members).append(to: &value)
        let key = keyIndex.flatMap { cells[$0].isEmpty ? nil : Array(cells[$0].utf8) }
        return LineFormat.Parts(key: key, value: value)
    }

    private static func texts(of row: CSVRows.Row, options: CSVOptions.Reading) throws(BadInput)
        -> [String]
    {
        guard !row.isMalformed else {
            throw BadInput(
                "a quoted cell does not end with its quote",
                hint: #"Write a quote inside a quoted cell as "", or name the --separator."#)
        }
        return try row.cells.map { cell throws(BadInput) in
            let bytes = options.guardsFormulas ? FormulaGuard.removing(from: cell) : cell
            guard let text = String(validating: bytes, as: UTF8.self) else {
                throw BadInput(
                    "it is not UTF-8",
                    hint:
                        "Save the file as CSV UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8."
                )
            }
            return text
        }
    }
}
