// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient

/// Writes records whose values are JSON objects as the rows of a CSV file (RFC 4180).
struct CSVWriter: Sendable, Equatable {
    /// The names of the columns; `nil` until the first record gives them.
    private var columns: [[UInt8]]?
    /// Whether the user has chosen the columns, so that other members are left out.
    private let isChosen: Bool
    /// The column for the key, unless the value has a member of this name.
    private let keyColumn: [UInt8]?
    private let separator: UInt8
    private let guardsFormulas: Bool
    private var hasHeader = false

    init(columns: [String]?, keyColumn: String?, separator: UInt8, guardsFormulas: Bool) {
        self.columns = columns?.map { Array($0.utf8) }
        isChosen = columns != nil
        self.keyColumn = keyColumn.map { Array($0.utf8) }
        self.separator = separator
        self.guardsFormulas = guardsFormulas
    }

    mutating func append(_ record: Record, to bytes: inout [UInt8]) throws(BadInput) {
        guard let value = record.value else {
            throw BadInput("it is a tombstone", hint: "Add --latest, or use -o jsonl.")
        }
        var members = try JSONScanner.members(of: value)
        if let keyColumn, try Self.member(named: keyColumn, in: members) == nil {
            guard String(validating: record.key ?? [], as: UTF8.self) != nil else {
                throw BadInput("its key is not UTF-8")
            }
            members.insert((keyColumn, .string(record.key ?? [])), at: 0)
        }
        let names = columns ?? members.map(\.name)
        let cells = Dictionary(members.map { ($0.name, $0.value.bytes ?? []) }) { $1 }
        if !isChosen,
            let other = Set(cells.keys).subtracting(names).min(by: {
                $0.lexicographicallyPrecedes($1)
            })
        {
            throw BadInput(
                "the first record has no member \(BadInput.quoted(other))",
                hint: "Name all columns with --columns.")
        }
        var row: [[UInt8]] = []
        for name in names {
            let isExact = cells[name] != nil || !isChosen
            row.append(
                try (isExact ? cells[name] : Self.member(named: name, in: members)?.bytes) ?? [])
        }
        if !hasHeader { append(names, to: &bytes) }
        (columns, hasHeader) = (names, true)
        append(row, to: &bytes)
    }

    /// The member that an option names, in any case.
    private static func member(named name: [UInt8], in members: [JSONScanner.Member])
        throws(BadInput) -> JSONScanner.Value?
    {
        let names = members.map { ColumnNames.text($0.name) }
        return try ColumnNames.index(of: ColumnNames.text(name), in: names).map {
            members[$0].value
        }
    }

    private func append(_ cells: [[UInt8]], to bytes: inout [UInt8]) {
        // An import skips such a row, unless exactly one cell has quotes.
        let isBlank = cells.joined().allSatisfy { $0 == UInt8(ascii: " ") }
        for (number, cell) in (guardsFormulas ? cells.map(FormulaGuard.adding) : cells).enumerated()
        {
            if number > 0 { bytes.append(separator) }
            // A reader may expect another separator.
            let isPlain = !cell.contains { $0 == separator || "\",;|\t\r\n".utf8.contains($0) }
            guard !isPlain || isBlank && number == 0 else {
                bytes += cell
                continue
            }
            bytes.append(CSVRows.quote)
            for byte in cell {
                if byte == CSVRows.quote { bytes.append(byte) }
                bytes.append(byte)
            }
            bytes.append(CSVRows.quote)
        }
        bytes += "\r\n".utf8
    }
}
