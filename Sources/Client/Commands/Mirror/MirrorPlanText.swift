// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import LogAPI

/// Formats what a mirror would copy.
struct MirrorPlanText {
    var name: String
    var plan: Cordwood_V1_AddMirrorResponse
    /// The mirror's start time, in milliseconds since 1970.
    var startTime: Int64?

    /// The report of a dry run, which ends with the command for the same patterns.
    func report(topics patterns: [String], groups groupPatterns: [String]) -> String {
        var words = [
            "cordwood", "mirror", "add", name, "--topics", patterns.joined(separator: ","),
        ]
        if !groupPatterns.isEmpty { words += ["--groups", groupPatterns.joined(separator: ",")] }
        if let startTime { words += ["--from", "@\(HumanText.time(startTime))"] }
        let note = "note: no offsets of consumer groups are imported without --groups"
        return MirrorText.sections([
            HumanText.lines(["source \(name): cluster \(plan.clusterID)"]), topics.table(),
            inventory.groups, inventory.notes,
            HumanText.lines(problems + [groupPatterns.isEmpty ? note : nil]),
            HumanText.lines([
                "total: \(total)", "Nothing was changed. To start the mirror:",
                "  " + words.map(ShellWord.quoted).joined(separator: " "),
            ]),
        ])
    }

    /// The lines after the mirror was added.
    var summary: String {
        let omissions = plan.topics.filter(\.hasObstacle).map {
            "warning: topic \($0.name) is left out: \($0.obstacle)"
        }
        let next = "To follow it: cordwood mirror status \(ShellWord.quoted(name))"
        let rest =
            "warning: not everything of the source is carried over; see cordwood mirror status "
            + "\(ShellWord.quoted(name)) --groups"
        let notes = omissions + problems + (inventory.warningCount > 0 ? [rest] : [])
        let lines = ["added mirror \(name): \(total)"] + notes + [next]
        return HumanText.lines(lines)
    }

    func json(isDryRun: Bool) -> JSON {
        .object([
            .init("name", .string(name)), .init("cluster_id", .string(plan.clusterID)),
            .init("dry_run", .bool(isDryRun)), .init("topics", .array(topics.objects)),
            .init("groups", .array(groups.objects)), .init("inventory", inventory.json),
            .init("missing_rights", .texts(plan.missingRights)),
            .init("warnings", .texts(plan.warnings)),
            .init("bytes_per_second", .number(plan.bytesPerSecond)),
            .init("seconds", .number(plan.seconds, if: plan.hasSeconds)),
        ])
    }

    private var topics: Listing {
        Listing(
            plan.topics.map { topic in
                [
                    .text("name", topic.name), .count("partitions", Int(topic.partitions)),
                    .count("offsets", topic.offsets, if: topic.hasOffsets),
                    topic.hasBytes ? .bytes("bytes", topic.bytes) : .count("bytes", 0, if: false),
                    Listing.Field(
                        name: "obstacle", json: .text(topic.hasObstacle ? topic.obstacle : nil),
                        text: topic.hasObstacle ? "left out: \(topic.obstacle)" : nil,
                        isNumber: false),
                    .hidden("refused_settings", .texts(topic.refusedSettings)),
                ]
            })
    }

    private var inventory: MirrorInventoryText { MirrorInventoryText(inventory: plan.inventory) }

    private var groups: Listing {
        Listing(
            plan.groups.map { [.text("id", $0.id), .count("partitions", Int($0.partitions))] })
    }

    private var problems: [String] {
        plan.topics.flatMap { MirrorText.notes(on: $0.refusedSettings, of: $0.name) }
            + plan.missingRights.map { "missing right: \($0)" }
            + plan.warnings.map { "warning: \($0)" }
    }

    private var total: String {
        let copied = plan.topics.filter { !$0.hasObstacle }
        let counts = [
            HumanText.noun(copied.count, "topic"),
            HumanText.noun(copied.reduce(0) { $0 + Int($1.partitions) }, "partition"),
            HumanText.noun(plan.groups.count, "group"),
        ].joined(separator: ", ")
        guard plan.hasSeconds else { return "\(counts); size unknown" }
        let size = HumanText.bytes(copied.reduce(0) { $0 + Double($1.bytes) })
        // The limit keeps the seconds within an `Int` after rounding.
        let time = HumanText.duration(.seconds(min(max(1, plan.seconds), 1 << 40)))
        return "\(counts); \(size), about \(time) at the configured rate of "
            + "\(HumanText.bytes(Double(plan.bytesPerSecond)))/s"
    }
}
