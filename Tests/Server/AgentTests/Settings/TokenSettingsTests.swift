// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing
import Tokens

@testable import Agent

@Suite("The settings of issuers")
struct TokenSettingsTests {
    /// A loader with the issuer `corp`, whose keys begin with a dot here.
    private func loader(_ values: [String: String] = [:]) -> SettingsLoader {
        let all = values.merging([".url": "https://id.example", ".audiences": "a"]) { own, _ in own
        }
        let flags = all.map {
            ($0.key.hasPrefix(".") ? "auth.issuers.corp" + $0.key : $0.key, $0.value)
        }
        return SettingsLoader(flags: Dictionary(uniqueKeysWithValues: flags))
    }

    @Test("variables name an issuer")
    func variables() throws {
        let head = "CORDWOOD_AUTH_ISSUERS_MY_ID_"
        let issuers = try SettingsLoader(environment: [
            head + "URL": "any", head + "KEYS_URL": "https://id.example",
            head + "AUDIENCES": "a, b",
        ]).load().settings.tokens.issuers
        #expect(issuers.map(\.prefix) == ["my-id/"] && issuers.map(\.audiences) == [["a", "b"]])
        #expect(try loader([".prefix": "none"]).load().settings.tokens["corp"].prefix == "")
    }

    @Test(
        "wrong settings are named",
        arguments: [
            (".audiences", "", "at least one audience"), (".url", "http://id.example", "https://"),
            (".keys_url", "http://id.example", "keys_url"), (".prefix", "", "prefix"),
            ("auth.issuers.b.url", "https://id.example", "same URL"),
            ("auth.issuers.Corp.url", "https://b.example", "unknown key"),
            ("auth.console.issuer", "other", "NAME"), ("auth.console.issuer", "corp", "together"),
            (".require_groups", "true", "groups_claim"),
            ("auth.console.audience", "a", "no effect"),
            ("auth.console.client_secret_file", "/secret", "no effect"),
        ])
    func faults(key: String, value: String, message: String) {
        #expect(loader([key: value]).check().contains { $0.message.contains(message) })
    }

    @Test("an administrator without the prefix of an issuer gets a warning")
    func administrators() {
        let warnings = loader(["auth.admins": "token:ann, token:corp/ann, password:ann"]).warnings()
        #expect(warnings.map { $0.hasPrefix("auth.admins: token:ann ") } == [true])
    }

    @Test("client ids can take the place of audiences")
    func clients() {
        #expect(loader([".audiences": "", ".client_ids": "shop"]).check().isEmpty)
    }

    @Test(
        "issuers that can name the same user get a warning",
        arguments: ["corp/": 1, "corp/eu/": 1, "co": 1, "none": 1, "corp-eu/": 0, "Corp/": 0])
    func prefixes(prefix: String, count: Int) {
        let warnings = loader([
            "auth.issuers.b.url": "https://b.example", "auth.issuers.b.audiences": "a",
            "auth.issuers.b.prefix": prefix,
        ]).warnings()
        #expect(warnings.count { $0.contains("auth.issuers.corp.prefix overlap") } == count)
    }

    @Test("OAUTHBEARER needs an issuer, which a reload cannot add")
    func reload() throws {
        let mechanism = ["kafka.sasl.mechanisms": "OAUTHBEARER"]
        #expect(SettingsLoader(flags: mechanism).check().count == 1)
        let next = try loader(mechanism).load().settings
        let change = SettingsChange(from: Settings(), to: next)
        #expect(change.faults.count == 1)
        #expect(change.waiting.contains { $0.hasPrefix("auth.issuers.corp.url") })
        #expect(SettingsChange(from: try loader().load().settings, to: next).faults.isEmpty)
    }

    @Test("the status compares the issuers and their claims between servers")
    func shared() throws {
        let values = try loader([".groups_claim": "g"]).load().settings.shared
        #expect(values.contains(TopicOverride(name: "auth.issuers.corp.groups_claim", value: "g")))
        #expect(Settings().shared.contains(TopicOverride(name: "auth.issuers", value: "")))
    }
}
