// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import LogAPI

/// Formats the progress of mirrors.
enum MirrorText {
    // MARK: Text

    /// The status of a mirror.
    ///
    /// - Parameter listsAll: Whether the partitions that are copying are listed too.
    static func text(of mirror: Cordwood_V1_MirrorProgress, listsAll: Bool) -> String {
        let imports =
            mirror.hasImportAgeMs
            ? "offsets of \(HumanText.noun(Int(mirror.groups), "group")) imported "
                + "\(HumanText.span(mirror.importAgeMs)) ago" : "no import yet"
        let facts = HumanText.lines([
            "mirror \(mirror.name) of cluster \(mirror.clusterID)\(mirror.paused ? ": paused" : "")",
            "topics: \(HumanText.list(mirror.topicPatterns))"
                + (mirror.hasStartTimeMs ? " (from \(HumanText.time(mirror.startTimeMs)))" : ""),
            mirror.groupPatterns.isEmpty
                ? "groups: none" : "groups: \(HumanText.list(mirror.groupPatterns)) (\(imports))",
        ])
        let rows = mirror.topics.flatMap { topic in
            topic.partitions.filter { listsAll || $0.state != "copying" }.map {
                row(of: $0, in: topic.name)
            }
        }
        let notes =
            mirror.failures.map { "failure: \($0)" }
            + mirror.skipped.map { "skipped topic \($0.topic): \($0.reason)" }
            + mirror.topics.flatMap(notes(on:))
        let inventory = MirrorInventoryText(inventory: mirror.inventory)
        return sections([
            facts, mirror.topics.isEmpty ? "no topics yet\n" : table(of: mirror.topics),
            Listing(rows).table(), HumanText.lines(notes),
            mirror.hasInventory ? inventory.positions : "", inventory.notes,
        ])
    }

    /// The phase, the progress and the lag of topics.
    static func table(of topics: [Cordwood_V1_MirrorTopic]) -> String {
        Listing(
            topics.map { topic in
                let partitions = topic.partitions
                let isKnown = !partitions.isEmpty && partitions.allSatisfy(\.hasLagOffsets)
                // In floating point, since a source's offsets can overflow a sum.
                let lag = partitions.reduce(0) { $0 + Double($1.lagOffsets) }
                let copied = partitions.reduce(0) { $0 + max(0, Double($1.end) - Double($1.start)) }
                let percent = lag > 0 ? min(99, Int(100 * copied / (copied + lag))) : 100
                let time = partitions.filter(\.hasLeader).map(\.lagMs).max()
                let states = Set(partitions.map(\.state))
                let trouble = ["diverged", "stale", "overtaken", "retrying", "unknown", "paused"]
                    .first(where: states.contains)
                // The lag is that of the last contact, after which the source may have grown.
                let isCurrent = isKnown && (lag > 0 || trouble == nil)
                let blank = partitions.isEmpty ? "-" : "unknown"
                return [
                    .text("topic", topic.name), .text("phase", trouble ?? topic.phase),
                    figure("progress", isCurrent ? "\(percent)%" : blank),
                    figure("lag", isKnown ? "\(Int64(exactly: lag) ?? .max)" : blank),
                    figure("lag_time", time.map(HumanText.span) ?? blank),
                ]
            }
        ).table()
    }

    static func notes(on refusedSettings: [String], of topic: String) -> [String] {
        refusedSettings.map { "setting of \(topic) not copied: \($0)" }
    }

    /// Joins the parts that are not empty, with blank lines between them.
    static func sections(_ parts: [String]) -> String {
        parts.filter { !$0.isEmpty }.joined(separator: "\n")
    }

    private static func notes(on topic: Cordwood_V1_MirrorTopic) -> [String] {
        let surplus =
            "warning: \(topic.name) has grown by \(HumanText.noun(Int(topic.sourceSurplus), "offset")) "
            + "at the source since its promotion; a producer still writes there, or --force has left them out"
        let missed = topic.partitions.filter(\.hasMissed).map {
            "warning: \(topic.name)-\($0.partition) missed offsets \($0.missed.first) to "
                + "\($0.missed.end - 1): the source deleted them before they were copied"
        }
        return (topic.sourceSurplus > 0 ? [surplus] : []) + missed
            + topic.warnings.map { "warning: \($0)" }
            + notes(on: topic.refusedSettings, of: topic.name)
    }

    private static func row(
        of partition: Cordwood_V1_MirrorPartition, in topic: String
    ) -> [Listing.Field] {
        [
            .text("topic", topic), .count("partition", Int(partition.partition)),
            .count("leader", Int64(partition.leader), if: partition.hasLeader),
            .text("state", partition.state), .count("end", partition.end, if: partition.hasLeader),
            .count("lag", partition.lagOffsets, if: partition.hasLagOffsets),
            figure("lag_time", partition.hasLeader ? HumanText.span(partition.lagMs) : "-"),
            Listing.Field(
                name: "reason", json: .null,
                text: partition.reason.isEmpty ? nil : partition.reason, isNumber: false),
        ]
    }

    private static func figure(_ name: String, _ text: String) -> Listing.Field {
        Listing.Field(name: name, json: .null, text: text, isNumber: true)
    }

    // MARK: JSON

    static func json(of mirror: Cordwood_V1_MirrorProgress) -> JSON {
        let skipped = mirror.skipped.map {
            JSON.row([.text("topic", $0.topic), .text("reason", $0.reason)])
        }
        return .object([
            .init("name", .string(mirror.name)), .init("cluster_id", .string(mirror.clusterID)),
            .init("paused", .bool(mirror.paused)),
            .init("topic_patterns", .texts(mirror.topicPatterns)),
            .init("group_patterns", .texts(mirror.groupPatterns)),
            .init("start_time_ms", .number(mirror.startTimeMs, if: mirror.hasStartTimeMs)),
            .init("failures", .texts(mirror.failures)),
            .init("import_age_ms", .number(mirror.importAgeMs, if: mirror.hasImportAgeMs)),
            .init("groups", .number(Int(mirror.groups))), .init("skipped", .array(skipped)),
            .init("topics", .array(mirror.topics.map(json))),
            .init(
                "inventory",
                mirror.hasInventory ? MirrorInventoryText(inventory: mirror.inventory).json : .null),
        ])
    }

    static func json(of topic: Cordwood_V1_MirrorTopic) -> JSON {
        .object([
            .init("name", .string(topic.name)), .init("phase", .string(topic.phase)),
            .init("refused_settings", .texts(topic.refusedSettings)),
            .init("warnings", .texts(topic.warnings)),
            .init("source_surplus", .number(topic.sourceSurplus)),
            .init("partitions", .array(topic.partitions.map(json))),
        ])
    }

    private static func json(of partition: Cordwood_V1_MirrorPartition) -> JSON {
        let missed = JSON.object([
            .init("first", .number(partition.missed.first)),
            .init("end", .number(partition.missed.end)),
        ])
        return .object([
            .init("partition", .number(Int(partition.partition))),
            .init("leader", .number(Int64(partition.leader), if: partition.hasLeader)),
            .init("state", .string(partition.state)), .init("reason", .string(partition.reason)),
            .init("start", .number(partition.start, if: partition.hasLeader)),
            .init("end", .number(partition.end, if: partition.hasLeader)),
            .init("source_end", .number(partition.sourceEnd, if: partition.hasSourceEnd)),
            .init("lag_offsets", .number(partition.lagOffsets, if: partition.hasLagOffsets)),
            .init("lag_ms", .number(partition.lagMs, if: partition.hasLeader)),
            .init("missed", partition.hasMissed ? missed : .null),
        ])
    }
}

extension JSON {
    static func number(_ value: Int64, if isKnown: Bool) -> JSON {
        isKnown ? .number(value) : .null
    }

    static func row(_ fields: [Listing.Field]) -> JSON { Listing([fields]).objects[0] }
}

extension Listing.Field {
    static func count(_ name: String, _ value: Int64, if isKnown: Bool) -> Self {
        Self(
            name: name, json: .number(value, if: isKnown), text: isKnown ? "\(value)" : "-",
            isNumber: true)
    }
}
