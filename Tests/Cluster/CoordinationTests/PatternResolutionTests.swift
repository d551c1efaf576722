// SPDX-License-Identifier: Apache-2.0

import Coordination
import Faults
import Testing

@Suite("The resolution of topic patterns")
struct PatternResolutionTests {
    @Test("selects whole names")
    func wholeNames() throws {
        let names = ["eu-1", "eu-1-retry", "old-eu-1", "us-22"]
        var pattern = try TopicPattern("(eu|us)-[0-9]+")
        pattern.follow(names)
        let found = try pattern.advance()
        #expect(found == ["eu-1", "us-22"])
    }

    @Test("works in slices, and matches only new names after a change")
    func slices() throws {
        // Each name takes more than a slice.
        func name(_ end: String) -> String { String(repeating: "x", count: 20) + end }
        var pattern = try TopicPattern("(.*){1000}1")
        pattern.follow(["a1", "b2", "d1"].map(name))
        let results = [try pattern.advance(), try pattern.advance(), try pattern.advance()]
        let first = ["a1", "d1"].map(name)
        #expect(results == [nil, nil, first])

        pattern.follow(["b2", "c1", "d1"].map(name))
        let second = try pattern.advance()
        #expect(second == [name("c1"), name("d1")])
    }

    @Test(
        "rejects invalid and oversized patterns, even without topics",
        arguments: ["(", "a(?=b)", "(a)\\1", "(a{1000}){11}"])
    func invalid(pattern: String) {
        #expect(throws: Fault.self) { try TopicPattern(pattern) }
    }
}
