// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import GroupCore
internal import Records

/// The intervals at which groups without members have committed at the sources of all mirrors.
///
/// A consumer that uses `assign()` shows only by its commits. If these are further apart than the
/// quiet time of a promotion, the consumer counts as running until it has missed two of them.
///
/// The controller observes the commits. The other servers copy its habits, so that the next
/// controller continues from them.
struct CommitIntervals {
    /// A group that has committed in a topic at long intervals, and whose next commit is not overdue.
    struct Habit: Sendable, Equatable {
        var group: String
        var topic: String
        /// The sum of the group's offsets in the topic.
        var sum: Int64
        /// The milliseconds between two commits.
        var interval: Int64
        /// The milliseconds since the last commit, which are fewer than two intervals.
        var age: Int64

        /// The milliseconds until the group has missed two commits.
        var timeLeft: Int64 { 2 * interval - age }
    }

    private struct GroupKey: Hashable {
        var mirror: String
        var id: String
    }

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
    static let intervalMax: Int64 = 900_000
    /// The most pairs of a group and a topic that a server observes.
    ///
    /// A pair takes about 300 bytes, and less than 2 KiB with the longest names.
    static let historiesMax = 20_000
    /// The most habits of a mirror that are reported, or copied to other servers.
    static let habitsMax = 1000
    /// The changes that are remembered, since polling makes single intervals look too short.
    private static let changesMax = 4

    /// The histories by group and topic.
    private var groups: [GroupKey: [String: History]] = [:]
    /// The number of all histories.
    private(set) var count = 0

    /// Whether further groups and topics are ignored.
    var isFull: Bool { count >= Self.historiesMax }

    // MARK: Observing

    /// Takes the offsets that a group has in some topics.
    mutating func observe(
        _ offsets: [SourceGroupReader.FetchedOffset], of group: String, in mirror: String,
        at now: Int64
    ) {
        let key = GroupKey(mirror: mirror, id: group)
        let byTopic = Dictionary(grouping: offsets, by: \.partition.topic)
        for (topic, rows) in byTopic.sorted(by: { $0.key < $1.key }) {
            // An open transaction makes an offset unreadable for a while.
            guard let found = values(of: rows.map(\.offset)).value else { continue }
            let sum = found.reduce(Int64(0)) { $0 &+ $1.rawValue }
            var history = groups[key]?[topic] ?? History(sum: sum)
            if sum != history.sum {
                history.sum = sum
                history.changeTimes = history.changeTimes.suffix(Self.changesMax - 1) + [now]
            }
            store(history, of: key, in: topic)
        }
    }

    /// Replaces the histories of a mirror with the controller's habits.
    mutating func adopt(_ habits: [Habit], of mirror: String, at now: Int64) {
        forgetAll { key, _ in key.mirror == mirror }
        for habit in habits {
            let last = now - habit.age
            let history = History(sum: habit.sum, changeTimes: [last - habit.interval, last])
            store(history, of: GroupKey(mirror: mirror, id: habit.group), in: habit.topic)
        }
    }

    private mutating func store(_ history: History, of key: GroupKey, in topic: String) {
        if groups[key]?[topic] == nil {
            guard !isFull else { return }
            count += 1
        }
        groups[key, default: [:]][topic] = history
    }

    // MARK: Forgetting

    mutating func forget(_ group: String, of mirror: String) {
        count -= groups.removeValue(forKey: GroupKey(mirror: mirror, id: group))?.count ?? 0
    }

    /// Forgets the groups that a mirror's source no longer lists, and the topics that are not copied.
    mutating func forgetAll(of mirror: String, except listed: Set<String>, in topics: Set<String>) {
        forgetAll { key, topic in
            key.mirror == mirror && !(listed.contains(key.id) && topics.contains(topic))
        }
    }

    /// Forgets the mirrors that were removed.
    mutating func forgetMirrors(except mirrors: Set<String>) {
        forgetAll { key, _ in !mirrors.contains(key.mirror) }
    }

    private mutating func forgetAll(where isObsolete: (GroupKey, _ topic: String) -> Bool) {
        for (key, histories) in groups {
            let kept = histories.filter { !isObsolete(key, $0.key) }
            count -= histories.count - kept.count
            groups[key] = kept.isEmpty ? nil : kept
        }
    }

    // MARK: Reading

    /// The first ``habitsMax`` habits in a mirror whose interval exceeds `intervalMin` milliseconds.
    func habits(of mirror: String, above intervalMin: Int64, at now: Int64) -> [Habit] {
        var habits: [Habit] = []
        for (key, histories) in groups where key.mirror == mirror {
            for (topic, history) in histories {
                guard let interval = history.interval, interval > intervalMin,
                    let last = history.changeTimes.last, now < last + 2 * interval
                else { continue }
                habits.append(
                    Habit(
                        group: key.id, topic: topic, sum: history.sum, interval: interval,
                        age: now - last))
            }
        }
        habits.sort { ($0.group, $0.topic) < ($1.group, $1.topic) }
        return Array(habits.prefix(Self.habitsMax))
    }
}
