// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import GroupCore
internal import Records

/// The intervals at which groups without members have committed at the source.
///
/// A consumer that uses `assign()` shows only by its commits. If these are further apart than the
/// quiet time of a promotion, the consumer counts as running until it has missed two of them.
struct CommitIntervals {
    /// The commits of one group in one topic.
    private struct History {
        /// The sum of the offsets, which changes with a commit in any partition.
        var sum: Int64
        /// When the last changes of the sum were seen, the earliest first.
        var changeTimes: [Int64] = []

        /// The longest recent interval that is a habit, rather than a break.
        var interval: Int64? {
            zip(changeTimes, changeTimes.dropFirst()).map { $1 - $0 }
                .filter { $0 <= CommitIntervals.intervalMax }.max()
        }
    }

    /// The longest interval that counts, in milliseconds.
    private static let intervalMax: Int64 = 900_000
    /// The changes that are remembered, since polling makes single intervals look too short.
    private static let changesMax = 4
    /// The most expected commits that are reported.
    private static let findingsMax = 1000

    /// The histories by group and topic.
    private var groups: [String: [String: History]] = [:]

    /// Takes the offsets that a group has in some topics.
    mutating func observe(
        _ offsets: [SourceGroupReader.FetchedOffset], of group: String, at now: Int64
    ) {
        let byTopic = Dictionary(grouping: offsets, by: \.partition.topic)
        for (topic, rows) in byTopic.sorted(by: { $0.key < $1.key }) {
            // An open transaction makes an offset unreadable for a while.
            guard let found = values(of: rows.map(\.offset)).value else { continue }
            let sum = found.reduce(Int64(0)) { $0 &+ $1.rawValue }
            var history = groups[group]?[topic] ?? History(sum: sum)
            if sum != history.sum {
                history.sum = sum
                history.changeTimes = history.changeTimes.suffix(Self.changesMax - 1) + [now]
            }
            groups[group, default: [:]][topic] = history
        }
    }

    mutating func forget(_ group: String) { groups[group] = nil }

    /// Forgets the groups that the source no longer lists.
    mutating func forgetAll(except listed: Set<String>) {
        groups = groups.filter { listed.contains($0.key) }
    }

    /// The commits that are expected of groups whose interval exceeds `intervalMin` milliseconds.
    func findings(above intervalMin: Int64, at now: Int64) -> [MirrorReport.Finding] {
        var findings: [MirrorReport.Finding] = []
        for (group, topics) in groups.sorted(by: { $0.key < $1.key }) {
            for (topic, history) in topics.sorted(by: { $0.key < $1.key }) {
                guard let interval = history.interval, interval > intervalMin,
                    let last = history.changeTimes.last, now < last + 2 * interval
                else { continue }
                findings.append(
                    .expectedCommit(
                        group: group.shortened, topic: topic,
                        milliseconds: last + 2 * interval - now))
            }
        }
        return Array(findings.prefix(Self.findingsMax))
    }
}
