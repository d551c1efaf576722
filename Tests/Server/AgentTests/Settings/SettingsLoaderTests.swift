// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Faults
import Foundation
import Logging
import Telemetry
import Testing

@testable import Agent

/// Runs a test with a settings file, and removes the file afterwards.
private func withFile<Result>(
    _ text: String, _ body: (String) throws -> Result
) throws -> Result {
    let path = FileManager.default.temporaryDirectory
        .appending(path: "cordwood-settings-\(UUID().uuidString).yaml").path
    try Data(text.utf8).write(to: URL(filePath: path))
    defer { try? FileManager.default.removeItem(atPath: path) }
    return try body(path)
}

private func faults(_ text: String) throws -> [Fault] {
    try withFile(text) { SettingsLoader(file: $0).check() }
}

@Suite("Settings")
struct SettingsLoaderTests {
    @Test("the defaults stand where nothing else does, and are valid")
    func defaults() throws {
        #expect(SettingsLoader().check().isEmpty)
        #expect(SettingsLoader(defaults: .development).check().isEmpty)
        let loaded = try SettingsLoader().load()
        #expect(loaded.settings == Settings())
        #expect(loaded.entries.allSatisfy { $0.source == .defaults })
    }

    @Test(
        "the variables of any Kubernetes Service are ignored",
        arguments: ["0", "KAFKA", "HEADLESS", "2_EXTERNAL"])
    func linksOfAnyService(_ service: String) {
        func isIgnored(_ name: String, _ value: String) -> Bool {
            SettingsLoader(environment: ["CORDWOOD_\(service)_\(name)": value]).check().isEmpty
        }
        let names = [
            "SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_GOSSIP_UDP", "PORT_9092_TCP",
            "PORT_9092_TCP_PORT", "PORT_9092_TCP_PROTO", "PORT_8401_UDP_ADDR",
        ]
        #expect(names.filter { !isIgnored($0, "1") }.isEmpty)
        #expect(isIgnored("PORT", "tcp://10.0.0.1:9092"))
        #expect(!isIgnored("PORT", "9092") && !isIgnored("HOST", "a"))
    }

    @Test("gossip.discover is one address, and needs seeds")
    func discover() {
        func isValid(_ name: String, seeds: String = "a") -> Bool {
            SettingsLoader(flags: ["gossip.discover": name, "gossip.seeds": seeds]).check().isEmpty
        }
        #expect(isValid("all.example") && isValid("all.example:7946"))
        #expect(!isValid("all.example", seeds: "") && !isValid("a,b") && !isValid("10.0.0.1"))
    }

    @Test("every default is one that its own key takes")
    func defaultsRoundTrip() throws {
        for definition in SettingsTable.definitions {
            var settings = Settings()
            try definition.write(definition.read(Settings()), &settings)
            #expect(settings == Settings(), "\(definition.key)")
        }
    }

    @Test("a flag wins over a variable, a variable over the file, the file over the default")
    func precedence() throws {
        try withFile("log:\n  level: debug\n  format: text\nnode.id: from-file\n") { path in
            var loader = SettingsLoader(
                flags: ["node.id": "from-flag"],
                environment: [
                    "CORDWOOD_NODE_ID": "from-env", "CORDWOOD_LOG_FORMAT": "json", "HOME": "/",
                ],
                file: path)
            let loaded = try loader.load()
            #expect(loaded.settings.nodeID == "from-flag")
            #expect(loaded.settings.log.format == .json)
            #expect(loaded.settings.log.level == .debug)
            #expect(loaded.settings.dataDirectory == Settings().dataDirectory)

            let sources = Dictionary(
                uniqueKeysWithValues: loaded.entries.map { ($0.key, $0.source) })
            #expect(sources["node.id"] == .flag)
            #expect(sources["log.format"] == .environment(variable: "CORDWOOD_LOG_FORMAT"))
            #expect(sources["log.level"] == .file(path: path, line: 2))
            #expect(sources["data_dir"] == .defaults)

            loader.flags = [:]
            #expect(try loader.load().settings.nodeID == "from-env")
            loader.environment = [:]
            #expect(try loader.load().settings.nodeID == "from-file")
        }
    }

    @Test("every key can be set by its variable", arguments: SettingsTable.definitions.map(\.key))
    func variables(key: String) throws {
        let definition = try #require(SettingsTable.definitions.first { $0.key == key })
        let loaded = try SettingsLoader(
            environment: [definition.variable: definition.read(Settings())]
        ).load()
        #expect(
            loaded.entries.first { $0.key == key }?.source
                == .environment(variable: definition.variable))
        #expect(loaded.settings == Settings())
    }

    @Test("an unknown key is refused with its place and the nearest name")
    func unknownKey() throws {
        let faults = try faults("node:\n  id: a\nlisten:\n  grpc:\n    adress: 127.0.0.1:1\n")
        let fault = try #require(faults.first)
        #expect(faults.count == 1)
        #expect(fault.code == .unknownKey)
        #expect(fault.message.hasSuffix(".yaml:5: unknown key listen.grpc.adress"))
        #expect(fault.hint == "Did you mean listen.grpc.address?")
    }

    @Test(
        "invalid YAML has a hint only for a character that cannot be seen",
        arguments: [
            ("node:\n\tid: a\n", "Indent with spaces, not tabs."),
            (
                "node:\u{A0}a\nlog:\n  level: info\n",
                "Line 1 has a no-break space; replace it with an ordinary one."
            ),
            ("node: [\n", nil),
        ] as [(String, String?)])
    func invisibleCharacter(text: String, hint: String?) throws {
        #expect(try faults(text).map(\.hint) == [hint])
    }

    @Test("a directory in place of the file is named as such")
    func directoryAsFile() {
        let faults = SettingsLoader(file: "/").check()
        #expect(faults.map(\.message) == ["cannot read /: it is a directory"])
    }

    @Test("an unknown variable and an unknown flag are refused like keys")
    func unknownElsewhere() {
        let faults = SettingsLoader(
            flags: ["level": "debug"],
            environment: ["CORDWOOD_LOG_LEVLE": "debug", "CORDWOOD_CONFIG": "f"]
        ).check()
        #expect(faults.map(\.code) == [.unknownKey, .unknownKey])
        #expect(
            faults.map(\.hint) == ["Did you mean CORDWOOD_LOG_LEVEL?", "Did you mean log.level?"])
        let far = SettingsLoader(flags: ["zzzzzzzzzzzzzz": "1"]).check()
        #expect(far.first?.hint == nil)
    }

    @Test("variables that Kubernetes sets for a service called cordwood are left alone")
    func serviceLinks() {
        let names = [
            "CORDWOOD_SERVICE_HOST", "CORDWOOD_SERVICE_PORT_GRPC", "CORDWOOD_PORT",
            "CORDWOOD_PORT_8400_TCP_ADDR",
        ]
        let environment = Dictionary(uniqueKeysWithValues: names.map { ($0, "x") })
        #expect(SettingsLoader(environment: environment).check().isEmpty)
    }

    @Test(
        "a value of the wrong type or out of range is refused with what was expected",
        arguments: [
            ("limits.streams", "many"), ("limits.streams", "0"), ("limits.streams", "1.5"),
            ("limits.record", "1"), ("limits.record", "10XiB"), ("limits.record", "99999999TiB"),
            ("limits.handshake", "10"), ("limits.handshake", "-1s"), ("limits.handshake", "1d"),
            ("log.level", "loud"), ("log.format", "xml"), ("node.id", "a b"), ("node.id", ""),
            ("insecure_allow_plaintext", "maybe"), ("listen.grpc.address", "8400"),
            ("listen.grpc.address", "127.0.0.1:65536"), ("listen.grpc.address", "::1:80"),
            ("book.topic", "../../etc"), ("book.topic", ".."),
            ("topics.default.durability", "sometimes"),
            ("topics.default.durability", "interval(0)"),
            ("topics.default.retention.ms", "-2"), ("topics.default.segment.ms", "-1"),
        ])
    func badValues(key: String, text: String) throws {
        let faults = SettingsLoader(flags: [key: text]).check()
        let fault = try #require(faults.first)
        #expect(faults.count == 1)
        #expect(fault.code == .invalidValue)
        #expect(fault.message == "flag: \(key) cannot be '\(text)'")
        let definition = try #require(SettingsTable.definitions.first { $0.key == key })
        #expect(fault.hint == "Expected \(definition.range).")
        #expect(throws: fault) { try SettingsLoader(flags: [key: text]).load() }
    }

    @Test("sizes, durations and Kafka's milliseconds are read as they are written")
    func goodValues() throws {
        let settings = try withFile(
            """
            topics:
              default:
                segment.bytes: 2MiB
                segment: {ms: 1h30m}
                retention.ms: 60000
                retention.bytes: 10GiB
                durability: interval(250)
            limits: {record: 1024KiB, handshake: 1500ms}
            listen.grpc.address: "[::1]:0"
            insecure_allow_plaintext: yes
            """
        ) { try SettingsLoader(file: $0).load().settings }
        #expect(settings.topicDefaults.segmentBytes == 2 << 20)
        #expect(settings.topicDefaults.segmentMilliseconds == 5_400_000)
        #expect(settings.topicDefaults.retentionMilliseconds == 60_000)
        #expect(settings.topicDefaults.retentionBytes == 10 << 30)
        #expect(settings.topicDefaults.durability == .interval(milliseconds: 250))
        #expect(settings.limits.recordBytes == 1 << 20)
        #expect(settings.limits.messageBytes == (1 << 20) + (64 << 10))
        #expect(settings.limits.handshake == .milliseconds(1500))
        #expect(settings.listen.grpcAddress == ListenAddress(host: "::1", port: 0))
        #expect(settings.listen.insecureAllowPlaintext)
        #expect(settings.broker.topicDefaults == settings.topicDefaults)
    }

    @Test("a path that begins with ~ lies in the user's home")
    func home() throws {
        func load(_ path: String, home: String? = "/tilde") throws -> String {
            try SettingsLoader(
                flags: ["data_dir": path], environment: home.map { ["HOME": $0] } ?? [:]
            ).load().settings.dataDirectory
        }
        #expect(try load("~/cordwood") == "/tilde/cordwood")
        #expect(try load("~") == "/tilde")
        #expect(try load("~backup") == "~backup")
        #expect(try load("./~/cordwood") == "./~/cordwood")
        let fault = #expect(throws: Fault.self) { try load("~/cordwood", home: nil) }
        #expect(fault?.hint?.contains("HOME is not set") == true)
        let file = try withFile("gossip.keys.file: ~/keys\n") {
            try SettingsLoader(environment: ["HOME": "/tilde"], file: $0).load().settings
        }
        #expect(file.gossip.keysFile == "/tilde/keys")
    }

    @Test("values that contradict each other are refused with both and where they stand")
    func rules() throws {
        let faults = try faults("disk:\n  low: 1MiB\n  critical: 2MiB\n")
        let fault = try #require(faults.first)
        #expect(faults.count == 1)
        #expect(fault.code == .invalidValue)
        #expect(fault.message.contains("disk.low must be at least disk.critical; disk.low is 1MiB"))
        #expect(fault.message.contains(".yaml:2)"))
        for flags in [
            ["topics.default.max.message.bytes": "32MiB"],
            ["topics.default.segment.bytes": "1MiB", "topics.default.max.message.bytes": "2MiB"],
            ["limits.queue": "1MiB"],
        ] {
            #expect(SettingsLoader(flags: flags).check().map(\.code) == [.invalidValue])
        }
        // The default of limits.record gives way to a queue that is configured.
        let small = try SettingsLoader(flags: ["limits.queue": "8MiB"]).load()
        #expect(small.settings.limits.recordBytes == 8 << 20)
        // The limit per address may exceed the total.
        #expect(SettingsLoader(flags: ["limits.connection.total": "10"]).check().isEmpty)
    }

    @Test("without TLS only loopback addresses are taken, unless told otherwise")
    func plaintext() {
        func codes(_ address: String, _ more: [String: String] = [:]) -> [ErrorCode] {
            SettingsLoader(flags: more.merging(["listen.grpc.address": address]) { $1 })
                .check().map(\.code)
        }
        for address in ["0.0.0.0:1", "192.168.0.1:1", "[::]:1", "[2001:db8::1]:1", "128.0.0.1:1"] {
            #expect(codes(address) == [.plaintextRefused])
            #expect(codes(address, ["insecure_allow_plaintext": "true"]).isEmpty)
        }
        for address in ["127.0.0.1:1", "127.9.9.9:1", "localhost:1", "[::1]:1"] {
            #expect(codes(address).isEmpty)
        }
    }

    @Test(
        "a port that is refused without TLS names both remedies",
        arguments: ["grpc", "kafka", "admin", "schemas"])
    func plaintextHint(port: String) {
        let hint = SettingsLoader(flags: ["listen.\(port).address": "0.0.0.0:1"]).check().first?
            .hint
        #expect(hint?.contains("tls.cert") == true)
        #expect(hint?.contains("--insecure-allow-plaintext") == true)
    }

    @Test("everything that is wrong is told at once")
    func allFaults() throws {
        let faults = try faults("log:\n  levle: x\n  format: xml\nlimits: {streams: -3}\n")
        #expect(faults.map(\.code) == [.unknownKey, .invalidValue, .invalidValue])
        #expect(faults[2].message.contains(".yaml:3: log.format cannot be 'xml'"))
        #expect(faults[1].message.contains(".yaml:4: limits.streams cannot be '-3'"))
    }
}

@Suite("Files of settings")
struct SettingsFileTests {
    @Test(
        "a file that is not YAML is refused with the line",
        arguments: [
            ("log: [\n", ":2: invalid YAML"), ("a: b: c\n", ":1: invalid YAML"),
            ("log:\n  level: debug\nlog:\n  format: json\n", "duplicate key: log"),
            ("log.level: debug\nlog:\n  level: info\n", ":3: log.level is already set on line 1"),
            ("- a\n", "expected keys and values"), ("just text", "expected keys and values"),
        ])
    func syntax(text: String, expected: String) throws {
        let fault = try #require(faults(text).first)
        #expect(fault.code == .configurationUnreadable)
        #expect(fault.message.contains(expected), "\(fault.message)")
    }

    @Test("an empty file, and sections without keys, say nothing")
    func empty() throws {
        for text in ["", "# nothing\n", "log:\n", "topics:\n  default:\nlog:\n"] {
            #expect(try faults(text).isEmpty)
        }
    }

    @Test("what YAML writes for nothing is nothing, and no name", arguments: ["~", "null", ""])
    func null(text: String) throws {
        let fault = try #require(faults("data_dir: \(text)\n").first)
        #expect(fault.code == .invalidValue)
        #expect(fault.message.hasSuffix(".yaml:1: data_dir cannot be ''"))
        #expect(try faults("gossip.keyring: \(text)\nlog: \(text)\n").isEmpty)
    }

    @Test("a file that Windows saved as UTF-16 is read, and one in another encoding is refused")
    func encodings() throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "cordwood-settings-\(UUID().uuidString).yaml").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let text = "node.id: from-windows\r\n"
        try Data([0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] })
            .write(to: URL(filePath: path))
        #expect(try SettingsLoader(file: path).load().settings.nodeID == "from-windows")
        try Data(Array("node.id: a\ndata_dir: /gr".utf8) + [0xFC, 0x6E]).write(
            to: URL(filePath: path))
        let fault = try #require(SettingsLoader(file: path).check().first)
        #expect(fault.message == "\(path):2: neither UTF-8 nor UTF-16")
    }

    @Test("a list or a section where a value belongs is refused")
    func lists() throws {
        let list = try #require(faults("log:\n  level: [debug, info]\n").first)
        #expect(list.code == .invalidValue)
        #expect(list.message.contains(".yaml:2: log.level is a list"))
        #expect(try faults("log:\n  level: {a: b}\n").map(\.code) == [.unknownKey])
        #expect(try faults("log: debug\n").map(\.code) == [.unknownKey])
        #expect(try faults("log:\n  level:\n").map(\.code) == [.invalidValue])
    }

    @Test("a file that is missing, a directory or too large is refused with its path")
    func unreadable() throws {
        let missing = SettingsLoader(file: "/nonexistent/c.yaml").check()
        #expect(missing.map(\.code) == [.configurationUnreadable])
        #expect(missing.first?.message == "cannot read /nonexistent/c.yaml: no such file")
        #expect(SettingsLoader(file: "/tmp").check().map(\.code) == [.configurationUnreadable])
        let large = "# " + String(repeating: "x", count: SettingsFile.sizeMax)
        #expect(try faults(large).map(\.code) == [.configurationUnreadable])
    }

    @Test("a file of aliases that multiply is refused", .timeLimit(.minutes(10)))
    func bomb() throws {
        var text = "a0: &a0 {x: 1, y: 2}\n"
        for level in 1...20 {
            text += "a\(level): &a\(level) {x: *a\(level - 1), y: *a\(level - 1)}\n"
        }
        #expect(try faults(text).contains { $0.code == .configurationUnreadable })
    }
}
