// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import Testing

@testable import CordwoodClient

@Suite("Time limits of calls")
struct CallTimeoutTests {
    /// Returns the options of an attempt that waits for a new connection.
    private func options(_ timeout: CallTimeout, requestTimeout: Duration) -> CallOptions {
        var options = CallOptions.defaults
        options.timeout = .seconds(5)
        options.waitForReady = true
        return timeout.applied(to: options, requestTimeout: requestTimeout)
    }

    @Test("an ordinary call keeps the limit of its attempt")
    func ordinaryCall() {
        let options = options(.request, requestTimeout: .seconds(30))
        #expect(options.timeout == .seconds(5))
        #expect(options.waitForReady == true)
    }

    @Test(
        "a long call gets ten minutes, or a longer request timeout",
        arguments: [CallTimeout.mirrorOperation, .objectCheck])
    func longCall(_ timeout: CallTimeout) {
        #expect(options(timeout, requestTimeout: .seconds(30)).timeout == .seconds(600))
        #expect(options(timeout, requestTimeout: .seconds(900)).timeout == .seconds(900))
    }

    @Test("a mirror operation does not wait for a server that is down")
    func mirrorOperation() {
        #expect(options(.mirrorOperation, requestTimeout: .seconds(30)).waitForReady == false)
    }
}
