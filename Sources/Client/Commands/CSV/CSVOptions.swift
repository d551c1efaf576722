// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Faults

/// The options that reading and writing CSV share.
struct CSVOptions: ParsableArguments, Sendable {
    /// The options for reading a file.
    struct Reading {
        var keyColumn: String?
        var separator: UInt8?
        var headerLine: Int?
        var hasNoHeader = false
        /// The names of all columns, instead of those in the header.
        var names: [String]?
        var omitted: [String] = []
        /// `nil` if a row that looks like a footer is refused.
        var footerRowCount: Int?
        var guardsFormulas = true
    }

    @Option(help: ArgumentHelp("With csv, the column that holds the key.", valueName: "name"))
    var keyColumn: String?

    @Option(
        help: ArgumentHelp(
            #"With csv, the separator, such as ';' or '\t'. (default: detected on input, ',' on output)"#,
            valueName: "character"),
        transform: Self.separator)
    var separator: UInt8?

    @Flag(
        help:
            "With csv, neither add nor remove the apostrophe that keeps spreadsheets from running a cell as a formula."
    )
    var noFormulaGuard = false

    /// Whether any option is given.
    var isUsed: Bool { keyColumn != nil || separator != nil || noFormulaGuard }

    private static func separator(_ text: String) throws -> UInt8 {
        let bytes = try optionValue { () throws(Fault) in try EscapedText.bytes(text) }
        guard bytes.count == 1, bytes[0] < 0x80, !"\"\r\n".utf8.contains(bytes[0]) else {
            throw ValidationError(#"expected one ASCII character, such as ';' or '\t'"#)
        }
        return bytes[0]
    }
}
