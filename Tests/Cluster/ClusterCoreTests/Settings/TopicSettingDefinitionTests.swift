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
            case .size(let range), .duration(let range), .count(let range, _):
                values += ["\(range.lowerBound)", "\(range.upperBound)"]
            case .words(let words): values += words
            case .durability, .fixed: break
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
        try later.check(featureLevel: 4)
        let fault = #expect(throws: Fault.self) { try later.check(featureLevel: 3) }
        #expect(fault?.message == "later needs feature level 4, and the cluster has 3")
        try TopicSettingDefinition.check(TopicDefaults().entries, featureLevel: 0)
    }
}
