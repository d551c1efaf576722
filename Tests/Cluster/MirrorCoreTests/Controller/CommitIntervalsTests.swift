// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Records
import Testing

@testable import MirrorCore

@Suite("The commits that are expected of groups without members")
struct CommitIntervalsTests {
    private var intervals = CommitIntervals()

    /// Observes a group whose offset is the second of its last commit.
    private mutating func observe(
        commit: Int64, at second: Int64, group: String = "g", mirror: String = "m"
    ) {
        let row = SourceGroupReader.FetchedOffset(
            partition: TopicPartition(topic: "t", partition: 0), offset: .success(Offset(commit)),
            metadata: "")
        intervals.observe([row], of: group, in: mirror, at: 1000 * second)
    }

    /// Begins anew with a group that was first seen at 0 s, and has committed at other seconds.
    private mutating func observe(commits: [Int64]) {
        intervals = CommitIntervals()
        for second in [0] + commits { observe(commit: second, at: second) }
    }

    private func habits(at second: Int64) -> [CommitIntervals.Habit] {
        intervals.habits(of: "m", above: 5000, at: 1000 * second)
    }

    @Test("a group counts as running until it has missed two commits")
    mutating func overdue() {
        observe(commits: [60, 120])
        #expect(habits(at: 239).map(\.timeLeft) == [1000])
        #expect(habits(at: 240) == [])
    }

    @Test(
        "single commits, frequent commits and long breaks are no evidence",
        arguments: [[60], [60, 120, 121, 122, 123], [60, 4000]] as [[Int64]])
    mutating func noHabit(commits: [Int64]) {
        observe(commits: commits)
        #expect(habits(at: commits[commits.count - 1] + 1) == [])
    }

    @Test("a successor with another clock continues a habit, and sees a commit during the election")
    mutating func successor() {
        observe(commits: [60, 120])
        let copied = habits(at: 170)
        intervals = CommitIntervals()
        intervals.adopt(copied, of: "m", at: 0)
        #expect(habits(at: 0) == copied)
        observe(commit: 180, at: 15)
        #expect(habits(at: 15).map(\.timeLeft) == [130_000])
        intervals.adopt([], of: "m", at: 16_000)
        #expect(intervals.count == 0)
    }

    @Test("all mirrors share one limit, beyond which only known groups are observed")
    mutating func limit() {
        observe(commits: [60])
        for number in 0..<CommitIntervals.historiesMax {
            observe(commit: 0, at: 60, group: "\(number)", mirror: "other")
        }
        observe(commit: 120, at: 120)
        #expect(intervals.count == CommitIntervals.historiesMax && intervals.isFull)
        #expect(habits(at: 121).map(\.group) == ["g"])

        intervals.forget("0", of: "other")
        #expect(!intervals.isFull)
        intervals.forgetAll(of: "other", except: ["1", "2"], in: ["t"])
        #expect(intervals.count == 3)
        intervals.forgetAll(of: "m", except: ["g"], in: [])
        #expect(intervals.count == 2)
        intervals.forgetMirrors(except: ["m"])
        #expect(intervals.count == 0)
    }
}
