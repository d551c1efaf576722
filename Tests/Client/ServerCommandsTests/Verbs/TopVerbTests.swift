// SPDX-License-Identifier: Apache-2.0

import Commands
import CordwoodTesting
import ServerCommands
import Testing

@Suite("top at a server", .timeLimit(.minutes(10)))
struct TopVerbTests {
    @Test("without a terminal there is one report")
    func verb() async throws {
        try await withCordwood(topics: [TestTopic("orders")]) { server in
            let captured = CapturedSession(environment: ["CORDWOOD_SERVER": server.address])
            let status = await Program.run(
                ["top", "--interval", "100ms", "-o", "json"], in: captured.session)
            #expect(status == .success, "\(captured.console)")
            let report = try #require(try captured.json() as? [String: Any])
            #expect((report["servers"] as? [[String: Any]])?.count == 1)
            let topics = try #require(report["topics"] as? [[String: Any]])
            #expect(topics.contains { $0["topic"] as? String == "orders" })
        }
    }
}
