// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import KafkaProtocol
import Testing

@testable import MirrorCore

@Suite("The settings that a mirror copies")
struct CopiedSettingsTests {
    /// - Parameter source: Kafka's `config_source`: 1 for a topic's override, 5 for a built-in
    ///   default.
    private func copy(_ values: KeyValuePairs<String, String?>, source: Int8) -> CopiedSettings {
        let configs = values.map { name, value in
            var config = DescribeConfigsResponse.DescribeConfigsResourceResult()
            config.name = name
            config.value = value
            config.configSource = source
            return config
        }
        return CopiedSettings(configs, messageBytesLimit: 1 << 20)
    }

    @Test("a source's default setting is copied only if that setting has an effect in Cordwood")
    func inherited() {
        let copied = copy(
            [
                "retention.ms": "604800000", "cleanup.policy": "delete", "preallocate": "false",
                "unknown": "1", "segment.ms": nil,
            ], source: 5)
        #expect(copied.values.map(\.name) == ["cleanup.policy", "retention.ms"])
        #expect(copied.values.map(\.value) == ["delete", "604800000"] && copied.refused.isEmpty)
    }

    @Test("a mirror silently omits a source topic's replication, durability and tiering settings")
    func local() {
        let copied = copy(
            [
                "min.insync.replicas": "2", "unclean.leader.election.enable": "true",
                "flush.ms": "1", "remote.storage.enable": "true", "local.retention.ms": "1",
                "leader.replication.throttled.replicas": "0:1",
            ], source: 1)
        #expect(copied.values.isEmpty && copied.refused.isEmpty)
    }

    @Test("a setting that is unknown here is named, and gets no value")
    func unknown() {
        let copied = copy(["unknown": "1"], source: 1)
        #expect(copied.values.isEmpty && copied.refused.count == 1)
    }

    @Test(
        "a refused value becomes the nearest safe one, and is named",
        arguments: [
            ("max.message.bytes", "20971520", "1048576"), ("max.message.bytes", "9", "1024"),
            ("max.message.bytes", "2147483647", "1048576"), ("cleanup.policy", "none", ""),
            ("segment.bytes", "14", "1048576"), ("segment.bytes", "9999999999", "2147483648"),
            ("retention.ms", "-5", "-1"), ("retention.bytes", "18446744073709551615", "-1"),
            ("segment.ms", "-1", "\(Int64.max)"), ("delete.retention.ms", "-1", "\(Int64.max)"),
            ("min.cleanable.dirty.ratio", "-1", "1.0"), ("compression.type", "none", "producer"),
        ] as [(String, String, String)])
    func refused(name: String, value: String, expected: String) {
        for source: Int8 in [1, 5] {
            let copied = copy([name: value], source: source)
            #expect(copied.values == [TopicOverride(name: name, value: expected)])
            let change = "\(name) \"\(value)\" becomes \"\(expected)\""
            #expect(copied.refused.map { $0.hasPrefix(change) } == [true])
        }
    }

    @Test("each copied setting has a valid value for a text that nobody knows")
    func everySetting() throws {
        for definition in TopicSettingDefinition.all where definition.hasEffect {
            // Local settings are dropped without a word.
            guard !copy([definition.name: "?"], source: 1).refused.isEmpty else { continue }
            let safe = try #require(definition.nearestSafeValue(to: "?"), "\(definition.name)")
            var settings = TopicSettings()
            try settings.set(definition.name, to: safe)
            #expect(settings.value(of: definition.name) == safe)
        }
    }

    @Test("the limit of timestamps of Kafka before 3.6 becomes the limits that replace it")
    func timestampDifference() {
        let copied = copy(
            ["message.timestamp.difference.max.ms": "5", "message.timestamp.after.max.ms": "7"],
            source: 1)
        #expect(copied.values.map(\.value) == ["7", "5"] && copied.refused.count == 1)
    }
}
