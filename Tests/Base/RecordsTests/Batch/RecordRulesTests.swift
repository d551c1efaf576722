// SPDX-License-Identifier: Apache-2.0

import Records
import Testing

@Suite("Rules for records")
struct RecordRulesTests {
    @Test("the valid timestamps include both limits, and end where the numbers do")
    func window() {
        func window(_ now: Int64, _ before: Int64, _ after: Int64) -> ClosedRange<Int64>? {
            RecordRules.timestamps(around: Timestamp(rawValue: now), before: before, after: after)
        }
        #expect(window(100, .max, .max) == nil)
        #expect(window(100, 10, 0) == 90...100)
        #expect(window(100, .max, .max - 1) == Int64.min...Int64.max)
        #expect(window(-100, .max - 1, 1) == Int64.min ... -99)
    }

    @Test("a record needs a key, and a valid timestamp or none")
    func violation() {
        let rules = RecordRules(requiresKeys: true, timestamps: 90...100)
        let refused = [-2, -1, 89, 90, 100, 101].filter { (time: Int64) in
            rules.violation(hasKey: true, timestamp: Timestamp(rawValue: time), at: 0) != nil
        }
        #expect(refused == [-2, 89, 101])
        #expect(rules.violation(hasKey: false, timestamp: .none, at: 3) == .missingKey(at: 3))
    }
}
