// SPDX-License-Identifier: Apache-2.0

import Conventions
import Faults
import Testing

@Suite("Trees of settings")
struct SettingsTreeTests {
    private static func entries(_ text: String) throws -> [SettingsTree.Entry] {
        let tree = try SettingsTree(bytes: Array(text.utf8), path: "f")
        guard case .map(let entries) = tree.value else { return [] }
        return entries
    }

    @Test(
        "any text is read as it was written, as a key and as a value",
        arguments: [
            "", "~", "null", "<<", "*", "a: b # c", " x ", "- é", "one\n two\n", "\n\n", "a\r\nb",
            "\u{0}\u{7f}\u{85}\u{2028}", String(repeating: "long ", count: 400),
        ])
    func roundTrip(text: String) throws {
        let yaml = try SettingsTree(.map([(text, SettingsTree(.text(text)))])).yaml()
        let entry = try #require(try Self.entries(yaml).first)
        guard case .text(let value) = entry.node.value else {
            Issue.record("no text in \(yaml)")
            return
        }
        #expect(entry.key == text && value == text)
    }

    @Test("a second document is named")
    func secondDocument() {
        let fault = #expect(throws: Fault.self) { try Self.entries("a: 1\n---\nb: 2\n") }
        #expect(fault?.message.contains("a second YAML document") == true)
    }

    @Test("a value has the line of its key")
    func lines() throws {
        #expect(try Self.entries("# c\na:\n  - 1\nb: 2").map(\.node.source) == ["f:2", "f:4"])
    }

    @Test(
        "a syntax error that is hard to see gets a hint",
        arguments: [
            ("a:\n\tb: 1", "Indent with spaces"), ("a: *", "Put a value"),
            ("```yaml\na: 1", "Remove the lines"), ("a:\n  b:\u{a0}1\n  c: 2", "Line 2 has"),
        ])
    func hints(text: String, beginning: String) {
        let fault = #expect(throws: Fault.self) { try Self.entries(text) }
        #expect(fault?.hint?.hasPrefix(beginning) == true)
    }

    @Test("deep nesting is refused")
    func depth() {
        let text = "a: " + String(repeating: "[", count: 40) + String(repeating: "]", count: 40)
        let fault = #expect(throws: Fault.self) { try Self.entries(text) }
        #expect(fault?.message.hasSuffix("32 levels") == true)
    }
}
