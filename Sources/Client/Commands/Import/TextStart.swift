// SPDX-License-Identifier: Apache-2.0

/// The first bytes of a file that should be UTF-8 text.
enum TextStart {
    private static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]
    private static let utf16 = BadInput(
        "it is UTF-16", hint: "Convert it: iconv -f UTF-16 -t UTF-8.")
    private static let otherFormats: [(signature: [UInt8], error: BadInput)] = [
        ([0xff, 0xfe], utf16), ([0xfe, 0xff], utf16),
        ([0x1f, 0x8b], BadInput("it is compressed with gzip", hint: "Pipe it through zcat.")),
        (
            [0x50, 0x4b, 0x03, 0x04],
            BadInput(
                "it is a ZIP archive or a spreadsheet's workbook",
                hint: "Unpack it, or save the sheet as CSV UTF-8.")
        ),
    ]

    /// The number of bytes that ``checked(_:)`` needs.
    static let size = 4

    /// Returns the text without a byte order mark; throws if it has the signature of another format.
    static func checked(_ text: ArraySlice<UInt8>) throws(BadInput) -> ArraySlice<UInt8> {
        if let other = otherFormats.first(where: { text.starts(with: $0.signature) }) {
            throw other.error
        }
        return text.starts(with: byteOrderMark) ? text.dropFirst(byteOrderMark.count) : text
    }
}
