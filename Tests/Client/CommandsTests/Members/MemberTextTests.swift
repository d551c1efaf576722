// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands

@Suite("members as text")
struct MemberTextTests {
    @Test("times of some hundredths of a millisecond are read as such")
    func milliseconds() {
        #expect(HumanText.milliseconds(.microseconds(420)) == "0.42 ms")
        #expect(HumanText.milliseconds(.microseconds(7)) == "0.01 ms")
        #expect(HumanText.milliseconds(.milliseconds(1234)) == "1234.00 ms")
    }
}
