// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Conventions

@Suite("Suggestions of names")
struct NearestNameTests {
    @Test("the nearest name is the one with the fewest changes")
    func nearest() {
        #expect(NearestName.distance("kitten", "sitting") == 3)
        #expect(NearestName.distance("", "abc") == 3)
        #expect(NearestName.find("log.levle", among: ["log.level", "log.format"]) == "log.level")
        #expect(NearestName.find("nothing.like.it", among: ["log.level"]) == nil)
    }
}
