// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import HostCore

@Suite("A replica's change tracker")
struct ReplicaChangeTrackerTests {
    @Test(
        "an idle replica is checked against its assignment twice after a change, and then skipped")
    func changes() {
        var changeTracker = ReplicaChangeTracker()
        func checks(_ inputCount: UInt64, _ version: UInt64) -> [Bool] {
            (0..<3).map { _ in changeTracker.isDue(inputCount: inputCount, version: version) }
        }
        #expect(checks(0, 0) == [true, true, false])
        #expect(checks(1, 0) == [true, true, false])
        #expect(checks(1, 1) == [true, true, false])
        #expect(checks(1, 1) == [false, false, false])
    }

    @Test("an unchanged replica is still checked against its assignment while it has pending work")
    func renewal() {
        var changeTracker = ReplicaChangeTracker()
        for _ in 0..<5 {
            let isDue = changeTracker.isDue(inputCount: 1, version: 1)
            #expect(isDue)
            changeTracker.requestChecks()
        }
        let checks = (0..<3).map { _ in changeTracker.isDue(inputCount: 1, version: 1) }
        #expect(checks == [true, true, false])
    }
}
