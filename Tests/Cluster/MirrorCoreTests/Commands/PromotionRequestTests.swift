// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import TestSupport
import Testing

@testable import MirrorCore

@Suite("Requests to promote a topic")
struct PromotionRequestTests {
    @Test("a promotion is refused if the controller has not reported the commits that it expects")
    func silentController() {
        let server = FakeServer(FuzzedSource(random: TestSeed.generator(), oddPercent: 0))
        defer { server.stop() }
        for _ in 0..<50 { server.turn(after: 50) }
        // The first report is for the command's output, and the second for the first inventory.
        server.lostReportCount = 2
        var fault: Fault?
        server.node.commands.promote(["t1"], isForced: false, gap: 0, isDryRun: false) {
            fault = $0.failure
        }
        for _ in 0..<1000 where fault == nil { server.turn(after: 250) }
        #expect(
            fault?.message == "the controller has not reported which groups commit at the source")
    }
}
