// SPDX-License-Identifier: Apache-2.0

import Records
import Testing

@testable import MirrorCore

@Suite("The time up to which a mirrored partition has caught up")
struct CatchUpTrackerTests {
    private var tracker = CatchUpTracker()

    private mutating func time(sourceEnd: Int64, end: Int64, at now: Int64) -> Int64? {
        tracker.observe(sourceEnd: Offset(sourceEnd), at: Timestamp(milliseconds: now))
        tracker.observe(logEnd: Offset(end))
        return tracker.caughtUpTime?.rawValue
    }

    @Test("a mirror is caught up to time T once it has every record that the source had at time T")
    mutating func load() {
        #expect(time(sourceEnd: 10, end: 5, at: 100) == nil)
        #expect(time(sourceEnd: 20, end: 10, at: 200) == 100)
        #expect(time(sourceEnd: 30, end: 19, at: 300) == 100)
        #expect(time(sourceEnd: 40, end: 25, at: 400) == 200)
        #expect(time(sourceEnd: 40, end: 40, at: 500) == 500)
    }

    @Test("while the source is idle, each fetch shows that the mirror is caught up to the present")
    mutating func idle() {
        #expect(time(sourceEnd: 0, end: 0, at: 100) == 100)
        #expect(time(sourceEnd: 0, end: 0, at: 200) == 200)
        tracker.markCaughtUp(at: Timestamp(milliseconds: 150))
        #expect(tracker.caughtUpTime?.rawValue == 200)
    }
}
