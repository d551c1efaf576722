// SPDX-License-Identifier: Apache-2.0

import Meters
import Testing

@testable import PartitionRuntime

@Suite("The times of appends")
struct AppendWatchTests {
    @Test("a batch counts with the first sync that covers it")
    func syncs() {
        var watch = AppendWatch()
        let moments = (0..<4).map { _ in Moment.now }
        watch.noteWritten()
        watch.beginSync()
        watch.noteWritten()
        watch.endSync(at: moments[1])
        watch.beginSync()
        watch.endSync(at: moments[2])
        watch.noteWritten()
        #expect(watch.answerNext().map { $0 - moments[1] } == 0)
        #expect(watch.answerNext().map { $0 - moments[2] } == 0)
        // Nobody waited for a sync of the third.
        #expect(watch.answerNext() == nil)
    }
}
