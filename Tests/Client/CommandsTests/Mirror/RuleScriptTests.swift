// SPDX-License-Identifier: Apache-2.0

import AccessCore
import LogAPI
import Testing

@testable import Commands

@Suite("The script of a source's rules")
struct RuleScriptTests {
    private let allow = AccessRule(.allow, "User:*", .read, on: .group, .all)

    private func lines(_ rules: [AccessRule], lostCount: Int32 = 0) throws -> [Substring] {
        var found = Cordwood_V1_ListMirrorRulesResponse()
        found.rules = rules.map(Cordwood_V1_AccessRule.init)
        found.lostDenyRules = lostCount
        return try RuleScript(found).text.split(separator: "\n")
    }

    @Test("DENY rules come first, and a failed command ends the script")
    func order() throws {
        let deny = AccessRule(.deny, "User:bob", .read, on: .group, .literal("pay"))
        #expect(
            try lines([allow, deny]) == [
                "#!/bin/sh", "set -e", "cordwood acl deny bob read --group pay",
                "cordwood acl allow '*' read --group '*'",
            ])
    }

    @Test("a script without one of the DENY rules fails")
    func lostAtServer() throws {
        #expect(try lines([allow], lostCount: 1).last == "exit 1")
    }

    @Test("a DENY rule without a command takes all ALLOW rules with it")
    func lostInClient() throws {
        let deny = AccessRule(.deny, "User:bob", .read, on: .group, .literal("pay*"))
        let script = try lines([allow, deny])
        #expect(!script.contains { $0.hasPrefix("cordwood") } && script.last == "exit 1")
    }
}
