// SPDX-License-Identifier: Apache-2.0

import RaftCore
import Records
import Testing

@testable import PartitionRuntime

@Suite("The watch over followers")
struct FollowerWatchTests {
    @Test("counts a follower as close that gets within five seconds what was committed")
    func lag() {
        var watch = FollowerWatch()
        // Time in seconds, the follower's commit index, and the leader's as the follower heard it.
        let story: [(Int64, UInt64, UInt64, Bool)] = [
            (0, 0, 0, false), (1, 5, 10, false), (2, 9, 20, false), (3, 10, 30, false),
            (7, 29, 40, false), (8, 29, 50, false), (9, 29, 60, true), (10, 30, 60, false),
        ]
        for (second, commit, announced, lags) in story {
            #expect(
                watch.lags(
                    commit: LogIndex(commit), announced: LogIndex(announced), at: second * 1000)
                    == lags, "second \(second)")
        }
    }
}
