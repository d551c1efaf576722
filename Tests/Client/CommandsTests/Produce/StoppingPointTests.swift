// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import Testing

@testable import Commands

@Suite("The position at which an input has failed")
struct StoppingPointTests {
    @Test("says what is stored, what may be, and how to go on")
    func text() {
        #expect(StoppingPoint(before: 0, file: "f").text == "No records were stored.")
        #expect(
            StoppingPoint(before: 0).text(after: "run: a b") == "run: a b\nNo records were stored.")
        #expect(
            StoppingPoint(before: 2, behind: 1, file: "f").text
                == "Stored: the 2 records before it, and 1 after it. Resume with: tail -n +3 f")
        let open = "Its batch was not acknowledged, but may have been stored."
        #expect(StoppingPoint(before: 0, mayBeStored: true, file: "f").text == open)
        #expect(
            StoppingPoint(before: 1, mayBeStored: true).text
                == "Stored: the 1 record before it. \(open)")
        let error = CordwoodError(.unreachable, "no answer", hint: "")
        #expect(
            error.stopping(at: StoppingPoint(before: 4, mayBeStored: true), of: "f").message
                == "record 5 of f may not have been stored: no answer")
    }
}
