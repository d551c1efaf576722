// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Testing

@Suite("The detector of a slow disk")
struct SlowDiskDetectorTests {
    @Test("needs 20 s of slow probes, and begins again after a fast one")
    func slow() {
        var detector = SlowDiskDetector()
        func look(milliseconds: Int, seconds: Int) -> Bool {
            detector.look(at: .milliseconds(milliseconds), after: .seconds(seconds))
        }
        #expect(!look(milliseconds: 30_000, seconds: 2))
        #expect(!look(milliseconds: 250, seconds: 17))
        #expect(look(milliseconds: 250, seconds: 1))
        #expect(!look(milliseconds: 249, seconds: 1))
        #expect(!look(milliseconds: 3000, seconds: 19))
    }
}
