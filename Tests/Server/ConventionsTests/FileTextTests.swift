// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Conventions

@Suite("Texts of files")
struct FileTextTests {
    private static let text = "node.id: a\n# größer\n"

    private static func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.flatMap { unit in
            let bytes = [UInt8(truncatingIfNeeded: unit), UInt8(unit >> 8)]
            return isBigEndian ? bytes.reversed() : bytes
        }
    }

    @Test(
        "UTF-8 and UTF-16 are read, with a byte-order mark and without",
        arguments: [
            Array(text.utf8), [0xEF, 0xBB, 0xBF] + Array(text.utf8),
            [0xFF, 0xFE] + utf16(text, isBigEndian: false),
            [0xFE, 0xFF] + utf16(text, isBigEndian: true),
            utf16(text, isBigEndian: false), utf16(text, isBigEndian: true),
        ])
    func encodings(bytes: [UInt8]) throws {
        #expect(try FileText.decode(bytes) == Self.text)
    }

    @Test("short texts are read")
    func short() throws {
        #expect(try FileText.decode([]) == "")
        #expect(try FileText.decode([0x61]) == "a")
    }

    @Test("other bytes are refused with their line")
    func unreadable() {
        #expect(throws: FileText.Unreadable(line: 2)) {
            try FileText.decode(Array("a\n".utf8) + [0xFC, 0x0A])
        }
        #expect(throws: FileText.Unreadable(line: nil)) { try FileText.decode([0xFF, 0xFE, 0x61]) }
        #expect(throws: FileText.Unreadable(line: nil)) {
            try FileText.decode([0xFF, 0xFE, 0x00, 0xD8])
        }
    }
}
