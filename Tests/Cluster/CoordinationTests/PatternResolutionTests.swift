// SPDX-License-Identifier: Apache-2.0

import Coordination
import Faults
import GroupCore
import Testing

@Suite("The resolution of topic patterns")
struct PatternResolutionTests {
    @Test("selects whole names")
    func wholeNames() throws {
        let names = ["eu-1", "eu-1-retry", "old-eu-1", "us-22"]
        let found = try ConsumerHeartbeat.Resolution(matching: "(eu|us)-[0-9]+", in: names)
        #expect(found.topics == ["eu-1", "us-22"])
    }

    @Test(
        "rejects invalid and oversized patterns, even without topics",
        arguments: ["(", "a(?=b)", "(a)\\1", "(a{1000}){11}"])
    func invalid(pattern: String) {
        #expect(throws: Fault.self) { try ConsumerHeartbeat.Resolution(matching: pattern, in: []) }
    }
}
