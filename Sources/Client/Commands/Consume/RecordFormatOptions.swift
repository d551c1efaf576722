// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Faults

/// The options that select how records are printed.
struct RecordFormatOptions: ParsableArguments, Sendable {
    @Option(
        name: [.short, .long],
        help: ArgumentHelp(#"The format of each record, such as '%k\t%v\n'."#))
    var format: String?

    @Option(
        name: [.customShort("D"), .long],
        help: ArgumentHelp(
            #"The delimiter after each value with -o raw (default: '\n')."#, valueName: "text"))
    var delimiter: String?

    @Option(
        name: [.short, .customLong("output")],
        help: ArgumentHelp(
            "raw, table, json, jsonl or csv. (default: table on a terminal, raw elsewhere)",
            valueName: "format"))
    var output: RecordOutput?

    @Option(
        help: ArgumentHelp(
            "With -o csv, the members of the values to print, such as id,name. (default: those of the first record)",
            valueName: "names"))
    var columns: String?

    @Flag(help: "Print keys and values that name a schema as JSON also with -o raw, -o csv and -f.")
    var decode = false

    @OptionGroup var csv: CSVOptions

    /// The format for the records; throws for contradictory options.
    func form(isTerminal: Bool) throws(Fault) -> RecordPrinter.Form {
        if format != nil, output != nil || delimiter != nil {
            throw Fault(
                .invalidUsage, "--format cannot be combined with --output or --delimiter",
                hint: "Remove --output and --delimiter.")
        }
        if let output, output != .raw, delimiter != nil {
            throw Fault(.invalidUsage, "--delimiter requires -o raw", hint: "Remove one of them.")
        }
        if output != .csv, csv.isUsed || columns != nil {
            throw Fault(
                .invalidUsage,
                "--columns, --key-column, --separator and --no-formula-guard require -o csv",
                hint: "Add -o csv.")
        }
        if let format { return .template(try Self.template(format)) }
        let isRaw = !isTerminal || delimiter != nil
        switch output ?? (isRaw ? .raw : .table) {
        case .raw: return .raw(delimiter: try EscapedText.bytes(delimiter ?? "\n"))
        case .table: return .table
        case .json: return .json
        case .jsonl: return .jsonl
        case .csv:
            var names = columns.map(ColumnNames.parse)?.filter { !$0.isEmpty }
            if let key = csv.keyColumn,
                names?.contains(where: { $0.lowercased() == key.lowercased() }) == false
            {
                names?.insert(key, at: 0)
            }
            return .csv(
                CSVWriter(
                    columns: names, keyColumn: csv.keyColumn,
                    separator: csv.separator ?? UInt8(ascii: ","),
                    guardsFormulas: !csv.noFormulaGuard))
        }
    }

    private static func template(_ text: String) throws(Fault) -> RecordTemplate {
        let template = try RecordTemplate(text)
        guard template.hasFields else {
            throw Fault(
                .invalidUsage, "the format '\(text)' has no field",
                hint: RecordOutput(rawValue: text) == nil
                    ? RecordTemplate.fields : "Use -o \(text).")
        }
        return template
    }
}

/// The output formats for records.
enum RecordOutput: String, Sendable, CaseIterable, ExpressibleByArgument {
    case raw
    case table
    case json
    case jsonl
    case csv
}
