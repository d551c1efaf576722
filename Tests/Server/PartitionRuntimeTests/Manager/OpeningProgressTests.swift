// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import PartitionRuntime

@Suite("The progress of opening many logs")
struct OpeningProgressTests {
    @Test("is logged every ten seconds, so that a fast start logs nothing")
    func reports() {
        let lines = LogLines()
        var progress = OpeningProgress(of: 5, at: 1000)
        for time: Int64 in [1000, 10_999, 11_000, 20_999, 40_000] {
            progress.countLog(at: time)?.log(to: lines.logger)
        }
        #expect(
            lines.texts == [
                "info: opening partitions opened=3 total=5",
                "info: opening partitions opened=5 total=5",
            ])
    }
}
