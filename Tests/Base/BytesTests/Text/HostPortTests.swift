// SPDX-License-Identifier: Apache-2.0

import Bytes
import Testing

@Suite("Host and port")
struct HostPortTests {
    @Test("a joined address parses again", arguments: ["log.example", "::1", "fe80::1%eth0"])
    func roundTrip(host: String) throws {
        let parsed = try #require(HostPort(HostPort.text(host, 9092)))
        #expect(parsed.host == host)
        #expect(parsed.port == 9092)
    }
}
