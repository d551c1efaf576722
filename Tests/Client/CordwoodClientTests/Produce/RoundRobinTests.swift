// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import CordwoodClient

@Suite("Round robin")
struct RoundRobinTests {
    @Test("records without a key go to the partitions in turn")
    func roundRobin() {
        var turns = RoundRobin()
        #expect((0..<7).map { _ in turns.partition(of: 3) } == [0, 1, 2, 0, 1, 2, 0])
    }
}
