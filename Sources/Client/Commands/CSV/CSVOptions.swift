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
    }

    @Option(help: ArgumentHelp("With csv, the column that holds the key.", valueName: "name"))
    var keyColumn: String?

    @Option(
        help: ArgumentHelp(
            #"With csv, the separator, such as ';' or '\t'. (default: detected on input, ',' on output)"#,
            valueName: "character"),
        transform: Self.separator)
    var separator: UInt8?

    /// Whether any option is given.
    var isUsed: Bool { keyColumn != nil || separator != nil }

    private static func separator(_ text: String) throws -> UInt8 {
        let bytes = try optionValue { () throws(Fault) in try EscapedText.bytes(text) }
        guard bytes.count == 1, bytes[0] < 0x80, !"\"\r\n".utf8.contains(bytes[0]) else {
            throw ValidationError(#"expected one ASCII character, such as ';' or '\t'"#)
        }
        return bytes[0]
    }
}
