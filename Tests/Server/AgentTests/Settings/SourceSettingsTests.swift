// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import Foundation
import Logging
import MirrorCore
import Sasl
import Testing

@testable import Agent

@Suite("The settings of sources")
struct SourceSettingsTests {
    /// A loader with the source `old`, whose keys begin with a dot here.
    private func loader(_ values: [String: String] = [:]) -> SettingsLoader {
        let flags = [".bootstrap": "a.example:9092"].merging(values) { $1 }.map {
            ($0.key.hasPrefix(".") ? "mirror.sources.old" + $0.key : $0.key, $0.value)
        }
        return SettingsLoader(flags: Dictionary(uniqueKeysWithValues: flags))
    }

    @Test("a source needs only its bootstrap servers")
    func defaults() throws {
        #expect(Settings().mirrors == MirrorSettings())
        let settings = try loader().load().settings
        #expect(settings.mirrors.sources == ["old": MirrorSettings.Source()])
        #expect(!settings[source: "old"].usesTLS)
        #expect(try loader([".tls.ca": "ca.pem"]).load().settings[source: "old"].usesTLS)
    }

    @Test("variables name a source")
    func variables() throws {
        let values = [
            "BOOTSTRAP": "a.example:1, [::1]:2", "TLS_ENABLED": "true", "SASL_MECHANISM": "plain",
            "SASL_USER": "ann", "SASL_PASSWORD_FILE": "password", "RATE": "1MiB",
            "TOPIC_INTERVAL": "100ms", "OFFSET_INTERVAL": "1s",
        ].map { ("CORDWOOD_MIRROR_SOURCES_MY_OLD_" + $0.key, $0.value) }
        let settings = try SettingsLoader(environment: Dictionary(uniqueKeysWithValues: values))
            .load().settings
        let source = settings[source: "my-old"]
        #expect(source.bootstrap.map(\.host) == ["a.example", "::1"] && source.mechanism == .plain)
        var expected = MirrorSettings.Source()
        (expected.bytesPerSecond, expected.topicInterval, expected.offsetInterval) = (
            1 << 20, 100, 1000
        )
        #expect(settings.mirrors.sources == ["my-old": expected])
    }

    @Test(
        "wrong settings are named",
        arguments: [
            ([".bootstrap": ""], "requires bootstrap"), ([".bootstrap": "a.example"], "host:port"),
            ([".bootstrap": "a.example:0"], "host:port"), ([".tls.cert": "c"], "set together"),
            ([".tls.ca": "c", ".tls.enabled": "false"], "no effect without TLS"),
            ([".sasl.mechanism": "GSSAPI"], "one of none"),
            ([".sasl.mechanism": "scram-sha-512"], "requires sasl.user"),
            ([".sasl.user": "ann"], "without sasl.mechanism"),
            (
                [".sasl.mechanism": "PLAIN", ".sasl.user": "a", ".sasl.password_file": "p"],
                "require TLS"
            ),
            ([".oauth.issuer": "https://id.example"], "OAUTHBEARER"),
            ([".oauth.issuer": "http://id.example"], "HTTPS"),
            ([".oauth.scope": "s"], "oauth.scope has no"), ([".oauth.ca": "c"], "oauth.ca has no"),
            ([".oauth.audience": "a"], "oauth.audience has no"),
            ([".oauth.token_file": "t"], "OAUTHBEARER"),
            (
                [".sasl.mechanism": "OAUTHBEARER", ".oauth.token_file": "t"],
                "--insecure-allow-plaintext"
            ),
            (
                [
                    ".tls.enabled": "true", ".sasl.mechanism": "OAUTHBEARER",
                    ".oauth.token_file": "t", ".sasl.user": "ann",
                ], "replaces"
            ),
            ([".sasl.extensions": "pool=1"], "without OAUTHBEARER"),
            ([".sasl.extensions": "auth=1"], "name=value"),
            ([".sasl.extensions": "pool=1, pool=2"], "name=value"),
            ([".sasl.extensions": "pool_id=1"], "name=value"),
            ([".sasl.extensions": "pool"], "name=value"),
            ([".offset_interval": "99ms"], "offset_interval"),
        ])
    func refusals(values: [String: String], words: String) {
        #expect(
            loader(values).check().map { "\($0.message) \($0.hint ?? "")".contains(words) } == [
                true
            ])
    }

    @Test("the insecure flag allows a password without TLS")
    func plaintext() {
        let login = [
            ".sasl.mechanism": "PLAIN", ".sasl.user": "a", ".sasl.password_file": "p",
            "insecure_allow_plaintext": "true",
        ]
        #expect(loader(login).check().isEmpty)
    }

    @Test("sources share a part of the memory limit, which the other budgets lose")
    func memory() throws {
        let limit = ["memory.limit": "1GiB"]
        let plain = try SettingsLoader(flags: limit).load().settings
        let two = limit.merging(["mirror.sources.b.bootstrap": "b.example:1"]) { $1 }
        let settings = try loader(two).load().settings
        #expect(plain.mirrorBytes == 0 && settings.mirrorBytes == 64 << 20)
        #expect(settings.mirrors.sources["b"]?.fetchBytes == 4 << 20)
        #expect(settings.memory.responseBytes < plain.memory.responseBytes)
        #expect(SettingsLoader(flags: ["memory.mirrors": "64MiB"]).check().count == 1)
    }

    @Test("a new source needs a restart")
    func reload() throws {
        let change = SettingsChange(from: Settings(), to: try loader().load().settings)
        #expect(change.waiting.contains { $0.hasPrefix("mirror.sources.old.bootstrap") })
        #expect(change.settings.sources.isEmpty)
    }

    @Test("the password file is checked at the start, and read without its newline")
    func password() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let source = try loader([
            ".sasl.mechanism": "SCRAM-SHA-256", ".sasl.user": "ann", ".sasl.password_file": path,
        ]).load().settings[source: "old"]
        #expect(throws: Fault.self) {
            try source.access(memoryBytes: 1 << 20, logger: Logger(label: "test"))
        }
        func write(_ text: String) throws {
            try text.write(toFile: path, atomically: false, encoding: .utf8)
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        }
        try write(" pen cil \r\n")
        #expect(try source.readPassword() == " pen cil ")
        try write("\n")
        #expect(throws: Fault.self) { try source.readPassword() }
    }
}
