// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands

@Suite("The parts of JSON objects")
struct JSONScannerTests {
    @Test("keep their order, and numbers their spelling")
    func members() throws {
        let text =
            #" {"z": 1.10e+2, "a":"\u00e9\ud83d\ude00\n\/", "n":null, "l":[{"x":[]}, true]} "#
        let members = try JSONScanner.members(of: Array(text.utf8))
        #expect(members.map { String(decoding: $0.name, as: UTF8.self) } == ["z", "a", "n", "l"])
        #expect(
            members.map { $0.value.bytes.map { String(decoding: $0, as: UTF8.self) } }
                == ["1.10e+2", "é😀\n/", nil, #"[{"x":[]}, true]"#])
    }

    @Test(
        "are refused unless the whole text is an object",
        arguments: [
            "", "[]", "{", "{}x", "{,}", #"{"a":1,}"#, #"{"a":01}"#, #"{"a":-}"#, #"{"a":1.}"#,
            #"{"a":[1,]}"#, #"{"a":"\ud83d"}"#, #"{"a":"\x"}"#, #"{"a":"\u12"#, "{\"a\":\"\n\"}",
            #"{"a" 1}"#,
        ])
    func refused(_ text: String) {
        #expect(throws: BadInput.self) { try JSONScanner.members(of: Array(text.utf8)) }
    }

    @Test("are refused before their depth exhausts the stack")
    func depth() { refused(#"{"a":"# + String(repeating: "[", count: 100_000)) }
}
