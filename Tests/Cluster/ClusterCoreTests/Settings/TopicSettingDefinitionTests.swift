// SPDX-License-Identifier: Apache-2.0

import Faults
import Testing

@testable import ClusterCore

@Suite("The table of topic settings")
struct TopicSettingDefinitionTests {
    @Test(
        "stores each spelling in the plain form, which has the same effect",
        arguments: [
            ("retention.ms", "6.048e+08", "604800000"), ("retention.ms", "7d", "604800000"),
            ("retention.bytes", "2Gi", "2147483648"), ("retention.bytes", " -1\n", "-1"),
            ("max.message.bytes", "1.048576e+06", "1048576"), ("compression.type", "ZSTD", "zstd"),
            ("durability", "Interval(1s)", "interval(1000)"), ("replicas", "3.0", "3"),
            ("replicas", "AUTO", "auto"), ("min.insync.replicas", "+2", "2"),
            ("delete.retention.ms", "8.64e+07", "86400000"), ("preallocate", "False", "false"),
            ("preallocate", "TRUE", "true"), ("min.cleanable.dirty.ratio", "0.50", "0.5"),
            ("leader.replication.throttled.replicas", "0:1, 0:2", "0:1,0:2"),
        ])
    func plain(_ name: String, _ text: String, _ plain: String) throws {
        let (typed, stored) = (
            [TopicOverride(name: name, value: text)], [TopicOverride(name: name, value: plain)]
        )
        #expect(TopicSettingDefinition.normalized(typed) == stored)
        #expect(try [TopicOverride]().changed(set: typed, reset: []) == stored)
        var settings = TopicSettings()
        try settings.set(name, to: text)
        #expect(settings.value(of: name) == plain)
    }

    @Test("leaves invalid values and unknown names for the parser to refuse")
    func invalid() {
        let overrides = [
            TopicOverride(name: "segment.bytes", value: "3Gi"),
            TopicOverride(name: "retention.ms", value: "1.5"),
            TopicOverride(name: "retention.ms", value: "2Gi"),
            TopicOverride(name: "colour", value: "1e3"),
            TopicOverride(name: "leader.replication.throttled.replicas", value: "0:1,*"),
        ]
        #expect(TopicSettingDefinition.normalized(overrides) == overrides)
        for override in overrides {
            #expect(throws: Fault.self) {
                try [TopicOverride]().changed(set: [override], reset: [])
            }
        }
    }

    @Test("records the cluster's defaults in the plain form")
    func defaults() throws {
        let entries = try TopicDefaults.entries(
            of: cluster(of: 1), configured: TopicDefaults(),
            set: [
                TopicOverride(name: "partitions", value: "1e+02"),
                TopicOverride(name: "segment.bytes", value: "1Mi"),
            ], reset: [])
        #expect(entries.contains(TopicOverride(name: "partitions", value: "100")))
        #expect(entries.contains(TopicOverride(name: "segment.bytes", value: "1048576")))
    }

    @Test("has rows whose property takes both ends of the range")
    func rows() throws {
        for definition in TopicSettingDefinition.all {
            var values = [definition.defaultValue]
            switch definition.values {
            case .size(let range), .duration(let range), .count(let range, _), .number(let range):
                values += ["\(range.lowerBound)", "\(range.upperBound)"]
            case .words(let words): values += words
            case .ratio: values += ["0.0", "1.0"]
            case .list(let words):
                values += words + ["", words.joined(separator: ",")]
                values.append(words.reversed().joined(separator: ","))
            case .text, .replicas, .durability, .fixed: break
            }
            for value in values {
                var settings = TopicSettings()
                try settings.set(definition.name, to: value)
                #expect(settings.value(of: definition.name) == value)
                // No two rows share a property.
                for other in TopicSettingDefinition.all where other.name != definition.name {
                    #expect(settings.value(of: other.name) == other.defaultValue)
                }
            }
            #expect(definition.featureLevel <= ClusterState.knownLevel)
        }
    }

    @Test("refuses a setting below its feature level")
    func featureLevel() throws {
        let later = TopicSettingDefinition(
            "later", .count(1...2), .number(\.segmentBytes), kafka: .int, featureLevel: 4, "Later.")
        try later.check("1", featureLevel: 4)
        let fault = #expect(throws: Fault.self) { try later.check("1", featureLevel: 3) }
        #expect(fault?.message == "later requires feature level 4; the cluster is at level 3")
        try TopicSettingDefinition.check(TopicDefaults().entries, featureLevel: 0)
        try TopicSettingDefinition.check(TopicSettings.facts, featureLevel: 0)
    }

    @Test(
        "needs a feature level only for the values that earlier releases refuse",
        arguments: [
            ("segment.ms", "1s", "500"), ("preallocate", "False", "true"),
            ("flush.ms", "9.223372036854776e+18", "1000"), ("cleanup.policy", "Delete", "compact"),
            ("min.cleanable.dirty.ratio", "0.50", "0.01"),
            ("follower.replication.throttled.replicas", "", "*"),
        ])
    func levelOfValue(_ name: String, _ earlier: String, _ later: String) throws {
        let definition = try #require(TopicSettingDefinition.named(name))
        #expect(definition.featureLevel(of: earlier) == 0)
        #expect(definition.featureLevel(of: later) == ClusterState.settingsLevel)
    }

    @Test(
        "syncs at least as often as flush.ms and flush.messages ask",
        arguments: [
            ("os", "flush.messages", "1000", "fsync"), ("os", "flush.ms", "0", "fsync"),
            ("os", "flush.ms", "500", "interval(500)"), ("fsync", "flush.ms", "500", "fsync"),
            ("interval(100)", "flush.ms", "500", "interval(100)"),
            ("os", "flush.ms", "\(Int64.max)", "os"),
        ])
    func flush(_ durability: String, _ name: String, _ value: String, _ acting: String) {
        var settings = EffectiveSettings(TopicSettings())
        settings.apply([
            TopicOverride(name: "durability", value: durability),
            TopicOverride(name: name, value: value),
        ])
        #expect(settings.values.durability.text == acting)
    }
}
