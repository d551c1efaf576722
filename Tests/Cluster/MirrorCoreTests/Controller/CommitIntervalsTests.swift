// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Records
import Testing

@testable import MirrorCore

@Suite("The commits that are expected of groups without members")
struct CommitIntervalsTests {
    /// The findings at a second, for a group that was first seen at 0 s and has committed at others.
    private func findings(commits: [Int64], at second: Int64) -> [MirrorReport.Finding] {
        var intervals = CommitIntervals()
        for time in [0] + commits {
            let row = SourceGroupReader.FetchedOffset(
                partition: TopicPartition(topic: "t", partition: 0), offset: .success(Offset(time)),
                metadata: "")
            intervals.observe([row], of: "g", at: 1000 * time)
        }
        return intervals.findings(above: 5000, at: 1000 * second)
    }

    @Test("a group counts as running until it has missed two commits")
    func overdue() {
        let expected = MirrorReport.Finding.expectedCommit(
            group: "g", topic: "t", milliseconds: 1000)
        #expect(findings(commits: [60, 120], at: 239) == [expected])
        #expect(findings(commits: [60, 120], at: 240) == [])
    }

    @Test("single commits, frequent commits and long breaks are no evidence")
    func noHabit() {
        #expect(findings(commits: [60], at: 61) == [])
        #expect(findings(commits: [60, 120, 121, 122, 123], at: 124) == [])
        #expect(findings(commits: [60, 4000], at: 4001) == [])
    }
}
