// SPDX-License-Identifier: Apache-2.0

/// The numbers of dead letters that were sent back or skipped, by the topics of their records.
struct RedriveTally {
    /// The most skipped dead letters that are named.
    private static let reasonsMax = 20

    private var sent: [String: Int] = [:]
    private var skipped: [String: Int] = [:]
    private var reasons: [String] = []

    var sentCount: Int { sent.values.reduce(0, +) }
    var skippedCount: Int { skipped.values.reduce(0, +) }
    var isEmpty: Bool { sent.isEmpty && skipped.isEmpty }

    mutating func addSent(_ count: Int, to topic: String) {
        if count > 0 { sent[topic, default: 0] += count }
    }

    mutating func addSkipped(_ place: String, of topic: String, reason: String) {
        skipped[topic, default: 0] += 1
        if reasons.count < Self.reasonsMax { reasons.append("skipped \(place): \(reason)") }
    }

    /// A line for each of the first skipped dead letters.
    var skippedText: String {
        let more = skippedCount - reasons.count
        return HumanText.lines(reasons + [more > 0 ? "skipped \(more) more" : nil])
    }

    /// A line for each topic that would get records.
    var planText: String {
        HumanText.lines(
            sent.sorted { $0.key < $1.key }.map { "\(HumanText.noun($1, "record")) for \($0)" })
    }

    var listing: Listing {
        Listing(
            Set(sent.keys).union(skipped.keys).sorted().map { topic in
                [
                    .text("topic", topic), .count("sent", sent[topic] ?? 0),
                    .count("skipped", skipped[topic] ?? 0),
                ]
            })
    }
}
