// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Faults

/// The options that select how an input is read as records.
struct InputFormatOptions: ParsableArguments, Sendable {
    /// The formats of `-i`.
    enum Name: String, Sendable, CaseIterable, ExpressibleByArgument {
        case raw
        case jsonl
        case csv
        case json
    }

    /// The most rows of a footer, which are held in memory.
    private static let footerRowsMax = 1000

    @Option(
        name: [.short, .long], help: ArgumentHelp("The format of the input.", valueName: "format"))
    var input = Name.raw

    @Option(
        name: [.short, .long],
        help: ArgumentHelp(
            #"The fields of each line, such as '%k\t%v\n': %k %v %h %p %T %d. %k and %v may be followed by {base64} or {hex}. Blank lines that do not match are skipped."#
        ))
    var format: String?

    @Option(
        name: [.customShort("D"), .long],
        help: ArgumentHelp(#"Record delimiter (default: '\n')."#, valueName: "text"))
    var delimiter: String?

    @Flag(help: "Produce the entire input as one record.")
    var whole = false

    @Flag(
        help:
            "Produce records without a value: one for --key, or else one for the key on each line.")
    var tombstone = false

    @Option(
        help: ArgumentHelp(
            "The field of each JSON value that holds the key, such as id or customer.id.",
            valueName: "name"))
    var keyField: String?

    @Flag(help: "With -i jsonl, send each record to the partition that it names.")
    var keepPartitions = false

    @Option(
        help: ArgumentHelp(
            "With -i csv, the line of the header. (default: detected)",
            valueName: "number"))
    var headerLine: Int?

    @Flag(help: "With -i csv, read the first row as data.")
    var noHeader = false

    @Option(
        help: ArgumentHelp(
            "With -i csv, the names of all columns, such as id,name: for a file without a header, or instead of those on --header-line.",
            valueName: "names"))
    var columns: String?

    @Option(help: ArgumentHelp("With -i csv, the columns to leave out.", valueName: "names"))
    var omitColumns: String?

    @Option(
        help: ArgumentHelp(
            "With -i csv, the number of last rows to skip, such as totals.", valueName: "count"))
    var footerRows: Int?

    @OptionGroup var csv: CSVOptions

    /// The field that holds the key; in a CSV file it is a column.
    var field: KeyField? { input == .csv ? nil : keyField.map(KeyField.init) }

    private var isJSON: Bool { input == .jsonl || input == .json }

    private var csvReading: CSVOptions.Reading {
        CSVOptions.Reading(
            keyColumn: csv.keyColumn ?? keyField, separator: csv.separator, headerLine: headerLine,
            hasNoHeader: noHeader, names: columns.map(ColumnNames.parse),
            omitted: omitColumns.map(ColumnNames.parse) ?? [], footerRowCount: footerRows,
            guardsFormulas: !csv.noFormulaGuard)
    }

    /// The form of the input; throws for contradictory options.
    func form(hasKey: Bool) throws(Fault) -> InputForm {
        try check()
        switch input {
        case .jsonl, .json: return .jsonl(keepsPartitions: keepPartitions)
        case .csv: return .csv(csvReading)
        case .raw: break
        }
        if whole { return .whole }
        if let format {
            return .lines(try LineFormat(format, isTombstone: tombstone), isText: true)
        }
        if tombstone, hasKey, delimiter == nil { return .tombstone }
        let bytes = try EscapedText.bytes(delimiter ?? "\n")
        guard !bytes.isEmpty else {
            throw Fault(
                .invalidUsage, "the delimiter is empty",
                hint: "Use --whole to produce the entire input as one record.")
        }
        return .lines(LineFormat(delimiter: bytes, isTombstone: tombstone), isText: tombstone)
    }

    private typealias Rule = (isBroken: Bool, message: String, hint: String)

    private func check() throws(Fault) {
        let splits = format != nil || delimiter != nil
        let rules: [Rule] = [
            (
                whole && splits, "--whole does not split or parse the input",
                "Omit --format and --delimiter."
            ),
            (whole && tombstone, "a tombstone has no value", "Omit --whole."),
            (
                format != nil && delimiter != nil,
                "--format and --delimiter cannot be used together",
                #"Put the delimiter after the last field: -f '%k\t%v\n'."#
            ),
            (
                input != .raw && (splits || whole || tombstone),
                "-i \(input) cannot be combined with --format, --delimiter, --whole or --tombstone",
                "Omit one of them."
            ),
            (
                !isJSON && keepPartitions, "--keep-partitions requires -i jsonl",
                "Add -i jsonl."
            ),
            (tombstone && keyField != nil, "a tombstone has no fields", "Omit --key-field."),
        ]
        guard let rule = (rules + csvRules).first(where: \.isBroken) else { return }
        throw Fault(.invalidUsage, rule.message, hint: rule.hint)
    }

    private var csvRules: [Rule] {
        let statesLayout = headerLine != nil || noHeader || footerRows != nil
        let namesColumns = columns != nil || omitColumns != nil
        let names = [columns, omitColumns, csv.keyColumn, keyField].compactMap { $0 }
        return [
            (
                input != .csv && csv.keyColumn != nil, "--key-column requires -i csv",
                "Add -i csv, or use --key-field for JSON."
            ),
            (
                input != .csv && (csv.isUsed || statesLayout || namesColumns),
                "the options for columns, rows and separators require -i csv", "Add -i csv."
            ),
            (
                csv.keyColumn != nil && keyField != nil,
                "the key is set by both --key-column and --key-field", "Omit one of them."
            ),
            (
                noHeader && headerLine != nil, "--no-header contradicts --header-line",
                "Omit one of them."
            ),
            (
                names.flatMap(ColumnNames.parse).contains(""), "a name of a column is empty",
                "Name every column, and leave some out with --omit-columns."
            ),
            (headerLine ?? 1 < 1, "--header-line must be positive", "The first line is 1."),
            (
                !(0...Self.footerRowsMax).contains(footerRows ?? 0),
                "--footer-rows must be from 0 to \(Self.footerRowsMax)", "Empty rows do not count."
            ),
        ]
    }
}

/// The way in which an input becomes records.
enum InputForm {
    /// A record for each line; from lines of text, a byte order mark and carriage returns are removed.
    case lines(LineFormat, isText: Bool)
    case jsonl(keepsPartitions: Bool)
    case csv(CSVOptions.Reading)
    case whole
    /// One record without a value; nothing is read.
    case tombstone

    var isLines: Bool { if case .lines = self { true } else { false } }

    var isSingleRecord: Bool {
        switch self {
        case .whole, .tombstone: true
        case .lines, .jsonl, .csv: false
        }
    }

    /// Whether the input gives the keys.
    var hasKey: Bool {
        switch self {
        case .lines(let line, _): line.hasKey
        case .jsonl: true
        case .csv(let options): options.keyColumn != nil
        case .whole, .tombstone: false
        }
    }

    /// Whether the input gives the partitions.
    var hasPartition: Bool {
        switch self {
        case .lines(let line, _): line.hasPartition
        case .jsonl(let keepsPartitions): keepsPartitions
        case .csv, .whole, .tombstone: false
        }
    }

    /// The name of the source of keys or partitions, for messages.
    var source: String { isLines ? "--format" : "the input" }
}
