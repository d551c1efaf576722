// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CordwoodClient
internal import LogAPI

/// The question before a change of settings by which records go sooner.
struct SettingsQuestion {
    /// The most topics that get a line of their own.
    private static let linesMax = 20

    /// The effect of a change that a server of an earlier release cannot preview.
    static let unknownEffect =
        "This may delete records; the server's release cannot tell how many."

    /// `nil` for the defaults.
    let topic: String?
    let set: [String: String]
    let reset: [String]

    /// Whether the change names a setting that decides which records are kept.
    var mayDeleteRecords: Bool {
        (set.keys + reset).contains {
            SettingsVerdict.dependsOnOthers($0) || $0.hasPrefix("retention.")
        }
    }

    /// Shows on a terminal what the change deletes, and asks; returns at once if it deletes nothing.
    ///
    /// Scripts are not asked, except where a server of an earlier release would apply another default
    /// of policy or tiering to existing topics.
    func ask(_ client: CordwoodClient, _ session: Session) async throws {
        let names = set.keys + reset
        let namesPolicy = names.contains(where: SettingsVerdict.dependsOnOthers)
        guard session.isInteractive || topic == nil && namesPolicy else { return }
        let effect: String
        if let removals = try await client.previewSettings(of: topic, set: set, reset: reset) {
            guard session.isInteractive, !removals.isEmpty else { return }
            effect = Self.text(of: removals)
        } else {
            guard mayDeleteRecords else { return }
            effect = Self.unknownEffect
        }
        let repeated = "Repeat the command with --yes."
        try await Confirmation.ask(
            effect, name: topic ?? "defaults",
            repeated: session.isInteractive ? repeated : "\(effect) \(repeated)", session)
    }

    /// A line for each topic, those that lose most first, and the total.
    private static func text(of removals: [Cordwood_V1_RecordRemoval]) -> String {
        let sorted = removals.sorted { $0.deletedRecords > $1.deletedRecords }
        var lines = sorted.prefix(linesMax).map(line)
        if sorted.count > linesMax {
            lines.append("and \(HumanText.noun(sorted.count - linesMax, "more topic"))")
        }
        if sorted.count > 1 {
            let count = sorted.reduce(0) { $0 &+ $1.deletedRecords }
            lines.append(
                "In all, up to \(HumanText.noun(Int(count), "record")) of "
                    + "\(sorted.count) topics are deleted now.")
        }
        return lines.map { $0 + "\n" }.joined() + "This cannot be undone."
    }

    static func line(of removal: Cordwood_V1_RecordRemoval) -> String {
        let records = HumanText.noun(Int(removal.records), "record")
        let amount =
            removal.deletedRecords == 0
            ? "none of \(records)"
            : "up to \(removal.deletedRecords) of \(records) "
                + "(\(HumanText.bytes(Double(removal.deletedBytes))))"
        var parts: [String] = []
        if removal.endsTiering {
            parts.append("ending tiering deletes \(amount)")
        } else if removal.shortensRetention {
            parts.append("retention deletes \(amount) now, and later ones sooner")
        }
        if removal.startsCompaction {
            parts.append("compaction keeps only the latest of each key among \(records)")
        }
        if removal.unknownPartitions > 0 {
            let partitions = HumanText.noun(Int(removal.unknownPartitions), "partition")
            parts.append("\(partitions) could not be counted, and may lose all records")
        }
        return (removal.topic.isEmpty ? "(hidden)" : removal.topic) + ": "
            + parts.joined(separator: "; ") + "."
    }
}
