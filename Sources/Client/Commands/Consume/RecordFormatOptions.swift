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
            "raw, table, json or jsonl. (default: table on a terminal, raw elsewhere)",
            valueName: "format"))
    var output: RecordOutput?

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
        if let format { return .template(try RecordTemplate(format)) }
        let isRaw = !isTerminal || delimiter != nil
        switch output ?? (isRaw ? .raw : .table) {
        case .raw: return .raw(delimiter: try EscapedText.bytes(delimiter ?? "\n"))
        case .table: return .table
        case .json: return .json
        case .jsonl: return .jsonl
        }
    }
}

/// The output formats for records.
enum RecordOutput: String, Sendable, CaseIterable, ExpressibleByArgument {
    case raw
    case table
    case json
    case jsonl
}
