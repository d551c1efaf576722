// SPDX-License-Identifier: Apache-2.0

import Faults
import Foundation
import Testing

@testable import Agent

@Suite("What is printed about settings")
struct SettingsReferenceTests {
    @Test("the example passes the check and says what the defaults are")
    func example() throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "cordwood-example-\(UUID().uuidString).yaml").path
        try Data(SettingsReference.exampleYAML().utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }

        let loader = SettingsLoader(file: path)
        #expect(loader.check().isEmpty)
        let loaded = try loader.load()
        #expect(loaded.settings == Settings())
        // The example is complete: every value comes from the file.
        for entry in loaded.entries {
            guard case .file(_, .some) = entry.source else {
                Issue.record("\(entry.key) is not in the example")
                continue
            }
        }
    }

    @Test("the reference page names every key with its range, default and variable")
    func reference() {
        let page = SettingsReference.markdown()
        for definition in SettingsTable.definitions {
            #expect(page.contains("### `\(definition.key)`\n"))
            #expect(page.contains("- Valid values: \(definition.range)\n"))
            #expect(page.contains("- Variable: `\(definition.variable)`\n"))
        }
        #expect(page.contains("| `retention.ms` |"))
        #expect(!page.contains("| `partitions` |"))
    }

    @Test("the committed reference page is the one that the table gives")
    func committedPage() throws {
        let path = URL(filePath: #filePath)
            .deletingLastPathComponent()
            .appending(path: "../../../../docs/reference/settings.md").standardized
        let page = SettingsReference.markdown()
        if ProcessInfo.processInfo.environment["REWRITE"] != nil {
            try Data(page.utf8).write(to: path)
        }
        let committed = try String(contentsOf: path, encoding: .utf8)
        #expect(committed == page, "rewrite it with REWRITE=1 swift test --filter committedPage")
    }

    @Test("no two keys share a name or a variable, and none is the beginning of another")
    func names() {
        let definitions = SettingsTable.definitions
        #expect(Set(definitions.map(\.key)).count == definitions.count)
        #expect(Set(definitions.map(\.variable)).count == definitions.count)
        for definition in definitions {
            #expect(!definitions.contains { $0.key.hasPrefix("\(definition.key).") })
        }
    }
}
