// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Faults
import Testing

@testable import Agent

@Suite("Spellings of settings")
struct SettingSpellingsTests {
    private func load(_ flags: [String: String]) throws -> LoadedSettings {
        try SettingsLoader(flags: flags.merging(["insecure_allow_plaintext": "true"]) { $1 }).load()
    }

    @Test(
        "are read as people and templates write them",
        arguments: [
            ("gossip.seeds", "a.test b.test", "a.test:8401, b.test:8401"),
            ("gossip.seeds", "a.test,\n\tb.test:1\n", "a.test:8401, b.test:1"),
            ("gossip.seeds", "[a.test b.test]", "a.test:8401, b.test:8401"),
            ("disk.low", "2Gi", "2GiB"), ("log.level", "WARN", "warning"),
            ("listen.kafka.address", ":9092", "0.0.0.0:9092"), ("gossip.bind", "None", "none"),
            ("topics.default.retention.ms", "6.048e+08", "7d"),
            ("limits.connection.total", "1e+06", "1000000"), ("node.id", "one\n", "one"),
            ("auth.admins", "certificate:A B password:c", "certificate:A B, password:c"),
            ("auth.admins", "certificate:CN=a, O=b", "certificate:CN=a, O=b"),
            ("tls.servers", "spiffe://d/a spiffe://d/b", "spiffe://d/a, spiffe://d/b"),
            ("tls.servers", "My Server, spiffe://d/b", "My Server, spiffe://d/b"),
        ])
    func accepted(_ key: String, _ text: String, _ shown: String) throws {
        #expect(try load([key: text]).entries.first { $0.key == key }?.value == shown)
    }

    @Test(
        "are refused where nobody could dial them",
        arguments: ["listen.grpc.advertise", "listen.kafka.advertise", "listen.peers.advertise"],
        ["0.0.0.0:1", "[::]:1", ":1", "host:0", "${HOST}:1", "$(POD_IP):1", "<host>:1"])
    func advertised(_ key: String, _ text: String) {
        let faults = SettingsLoader(flags: [key: text]).check()
        #expect(faults.map(\.code) == [.invalidValue])
        #expect(faults.first?.message.contains(key) == true)
    }

    @Test("cluster.feature_level_max reaches the broker")
    func featureLevelMax() throws {
        let key = "cluster.feature_level_max"
        #expect(try load([:]).settings.broker.featureLevelMax == .max)
        #expect(try load([key: "0"]).settings.broker.featureLevelMax == 0)
        for text in ["-1", "65536"] { #expect(throws: Fault.self) { try load([key: text]) } }
    }

    @Test("shared lists are equal in any order, and do not name the administrators")
    func shared() throws {
        func shared(_ admins: String, _ mechanisms: String) throws -> [TopicOverride] {
            try load(["auth.admins": admins, "kafka.sasl.mechanisms": mechanisms]).settings.shared
        }
        let values = try shared("password:ops, password:dba", "PLAIN, SCRAM-SHA-256")
        #expect(try values == shared("password:dba password:ops", "scram-sha-256 plain"))
        #expect(try values != shared("password:ops", "PLAIN, SCRAM-SHA-256"))
        #expect(!values.text.contains("ops"))
    }
}
