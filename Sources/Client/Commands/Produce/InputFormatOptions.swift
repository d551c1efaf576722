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
    }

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

    @Flag(help: "With -i jsonl, send each record to the partition that it names.")
    var keepPartitions = false

    @Option(
        help: ArgumentHelp(
            "With -i csv, the line of the header. (default: the first with several cells)",
            valueName: "number"))
    var headerLine: Int?

    @OptionGroup var csv: CSVOptions

    /// The form of the input; throws for contradictory options.
    func form(hasKey: Bool) throws(Fault) -> InputForm {
        try check()
        switch input {
        case .jsonl: return .jsonl(keepsPartitions: keepPartitions)
        case .csv:
            return .csv(
                .init(keyColumn: csv.keyColumn, separator: csv.separator, headerLine: headerLine))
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

    private func check() throws(Fault) {
        let splits = format != nil || delimiter != nil
        let rules: [(isBroken: Bool, message: String, hint: String)] = [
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
                input != .jsonl && keepPartitions, "--keep-partitions requires -i jsonl",
                "Add -i jsonl."
            ),
            (
                input != .csv && (csv.isUsed || headerLine != nil),
                "--key-column, --separator and --header-line require -i csv", "Add -i csv."
            ),
            (headerLine ?? 1 < 1, "--header-line must be positive", "The first line is 1."),
        ]
        guard let rule = rules.first(where: \.isBroken) else { return }
        throw Fault(.invalidUsage, rule.message, hint: rule.hint)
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
