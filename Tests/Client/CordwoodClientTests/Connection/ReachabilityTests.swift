// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import CordwoodClient

@Suite("Whether a leader's address is used")
struct ReachabilityTests {
    private let start = ContinuousClock.now

    @Test("calls for a silent address are forwarded, and it is probed rarely")
    func silent() {
        var server = Reachability()
        #expect(server.needsProbe(at: start))
        server.noteFailedProbe(from: start, to: start + .seconds(1))
        #expect(server.needsForwarding)
        #expect(!server.needsProbe(at: start + .seconds(30)))
        #expect(server.needsProbe(at: start + .seconds(31)))
        server.noteAnswer()
        #expect(!server.needsForwarding)
    }

    @Test("a lost server is probed only after the cluster had time to replace it")
    func lost() {
        var server = Reachability()
        server.noteAnswer()
        server.noteLoss(at: start)
        server.noteLoss(at: start + .seconds(1))
        #expect(!server.needsProbe(at: start + .seconds(1)))
        #expect(!server.needsForwarding)
        #expect(server.needsProbe(at: start + .seconds(2)))
    }
}
