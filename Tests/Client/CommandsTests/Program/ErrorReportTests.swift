// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import Faults
import Testing

@testable import Commands

@Suite("Reports of errors")
struct ErrorReportTests {
    @Test("no report has the usual cause of its code", arguments: ErrorCode.allCases)
    func noUsualCause(code: ErrorCode) {
        let reports = [
            ErrorReport(Fault(code, "it failed")),
            ErrorReport(CordwoodError(.init(rawValue: code.rawValue), "it failed")),
        ]
        #expect(reports[0] == reports[1])
        #expect(!reports[0].text(isColoured: false).contains("why:"))
    }

    @Test(
        "a code with several causes has no hint of its own",
        arguments: [ErrorCode.dataLoss, .outputFailed, .unknownKey, .unreachable, .batchTooLarge])
    func noHint(code: ErrorCode) {
        let text = ErrorReport(Fault(code, "it failed")).text(isColoured: false)
        #expect(text == "error: it failed  [\(code.text)]\n")
    }

    @Test("the hint of an occurrence replaces the general one")
    func ownHint() {
        let fault = Fault(.topicNotFound, "subject s does not exist", hint: "cordwood schema list")
        #expect(
            ErrorReport(fault).text(isColoured: false)
                == "error: subject s does not exist  [CW-1002]\n  try: cordwood schema list\n")
    }
}
