// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Testing

@Suite("A topic's settings")
struct TopicSettingsTests {
    @Test("take each setting's own value, and say it again")
    func roundTrip() throws {
        var settings = TopicSettings()
        for name in TopicSettings.names + TopicSettings.facts.map(\.name) {
            let value = try #require(settings.value(of: name))
            try settings.set(name, to: value)
            #expect(settings.value(of: name) == value)
        }
        #expect(settings == TopicSettings())
        #expect(TopicSettings.names == TopicSettings.names.sorted())
        #expect(TopicSettings.facts.map(\.name) == TopicSettings.facts.map(\.name).sorted())
    }

    @Test(
        "refuse what is not true of any topic here, and say why",
        arguments: [
            ("cleanup.policy", "compact,shrink", "list of compact, delete"),
            ("min.cleanable.dirty.ratio", "nan", "0 to 1"),
            ("compression.type", "brotli", "producer, uncompressed, gzip, snappy, lz4, zstd"),
            ("message.timestamp.type", "Now", "CreateTime, LogAppendTime"),
            ("message.timestamp.difference.max.ms", "1", "replace it"),
            ("message.timestamp.before.max.ms", "-1", "0s or more"),
            ("min.insync.replicas", "5", "1 to 4"),
            ("unclean.leader.election.enable", "true", "a majority of the replicas"),
        ])
    func facts(_ name: String, _ value: String, _ reason: String) throws {
        var settings = TopicSettings()
        let fault = #expect(throws: Fault.self) { try settings.set(name, to: value) }
        #expect(fault?.code == .invalidSetting)
        #expect(try #require(fault).message.contains(reason))
    }

    @Test(
        "take what Kafka has by default, which tools write out",
        arguments: [
            ("preallocate", "false"), ("segment.jitter.ms", "0"), ("index.interval.bytes", "4096"),
            ("file.delete.delay.ms", "60000"), ("flush.messages", "9223372036854775807"),
            ("flush.ms", "9223372036854775807"), ("delete.retention.ms", "86400000"),
            ("message.timestamp.after.max.ms", "9223372036854775807"),
            ("message.timestamp.after.max.ms", "3600000"), ("segment.bytes", "1073741824"),
            ("max.message.bytes", "1048588"), ("retention.ms", "604800000"),
            ("remote.storage.enable", "false"), ("min.cleanable.dirty.ratio", "0.5"),
        ])
    func kafkaDefaults(_ name: String, _ value: String) throws {
        let overrides = try [TopicOverride]().changed(
            set: [TopicOverride(name: name, value: value)], reset: [])
        #expect(overrides.map(\.value) == [value])
    }

    @Test("refuse a value that is longer than the metadata log can hold")
    func longValue() throws {
        let value = String(repeating: "0", count: 70_000) + "2097152"
        let fault = #expect(throws: Fault.self) {
            try [TopicOverride]().changed(
                set: [TopicOverride(name: "segment.bytes", value: value)], reset: [])
        }
        #expect(fault?.code == .invalidSetting)
        #expect(try #require(fault).message.utf8.count < 1000)
    }

    @Test("keep a fact that was stated as an override, until it is reset")
    func statedFacts() throws {
        let stated = TopicOverride(name: "cleanup.policy", value: "delete")
        let overrides = try [TopicOverride]().changed(set: [stated], reset: [])
        #expect(overrides == [stated])
        #expect(try overrides.changed(set: [], reset: ["cleanup.policy"]).isEmpty)
    }

    @Test("keep some names for the server's own topics")
    func internalNames() {
        #expect(TopicName.isInternal("__cordwood_groups"))
        for name in ["__consumer_offsets", "__debezium-heartbeat.db", "_schemas", "cordwood"] {
            #expect(!TopicName.isInternal(name))
        }
    }
}
