// SPDX-License-Identifier: Apache-2.0

import Testing
import Tokens

@Suite("The schedule of an issuer's keys")
struct KeyScheduleTests {
    /// The seconds at which fetches begin.
    private func fetches(
        in seconds: Range<Int64>, _ schedule: inout KeySchedule, succeed: Bool, demand: Bool = false
    ) -> [Int64] {
        seconds.filter { second in
            let now = second * 1000
            guard schedule.beginIfDue(at: now) || demand && schedule.beginOnDemand(at: now) else {
                return false
            }
            let overlaps = schedule.beginIfDue(at: now) || schedule.beginOnDemand(at: now)
            #expect(!overlaps)
            schedule.finish(hasSucceeded: succeed, at: now)
            return true
        }
    }

    @Test("keys are fetched every five minutes, and for unknown ones at most every 10 s")
    func intervals() {
        var schedule = KeySchedule()
        #expect(fetches(in: 0..<601, &schedule, succeed: true) == [0, 300, 600])
        #expect(fetches(in: 601..<625, &schedule, succeed: true, demand: true) == [601, 611, 621])
    }

    @Test("failures are retried every 10 s, and keep the last keys for a day")
    func failures() {
        var schedule = KeySchedule()
        #expect(!schedule.hasKeys(at: 0))
        _ = fetches(in: 0..<1, &schedule, succeed: true)
        #expect(fetches(in: 1..<325, &schedule, succeed: false) == [300, 310, 320])
        #expect(schedule.hasKeys(at: 86_399_999) && !schedule.hasKeys(at: 86_400_000))
    }
}
