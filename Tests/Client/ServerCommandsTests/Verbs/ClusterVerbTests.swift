// SPDX-License-Identifier: Apache-2.0

import CordwoodTesting
import Faults
import Testing

@testable import Commands
@testable import CordwoodClient
@testable import ServerCommands

@Suite("cluster", .timeLimit(.minutes(10)))
struct ClusterVerbTests {
    private func run(
        _ server: CordwoodServer, _ arguments: String...
    ) async -> (status: ProgramStatus, captured: CapturedSession) {
        let captured = CapturedSession(environment: ["CORDWOOD_SERVER": server.address])
        return (await Program.run(["cluster"] + arguments, in: captured.session), captured)
    }

    /// Runs a test with servers that form a cluster, each in a closure of the one before.
    private func withCluster(
        of count: Int, number: Int = 1, seed: String? = nil,
        _ body: @escaping (CordwoodServer) async throws -> Void
    ) async throws {
        var settings = [
            "node.id": "server-\(number)", "listen.peers.address": "127.0.0.1:0",
            "gossip.bind": "127.0.0.1:0", "gossip.profile": "local",
        ]
        if let seed { settings["gossip.seeds"] = seed }
        try await withCordwood(settings: settings) { server in
            guard number < count else { return try await body(server) }
            let gossip = try await server.client.listMembers().gossip.address
            try await withCluster(of: count, number: number + 1, seed: seed ?? gossip, body)
        }
    }

    @Test("servers are listed with their numbers, and the status waits for all of them")
    func cluster() async throws {
        try await withCluster(of: 3) { server in
            let status = await run(server, "status", "--wait")
            #expect(status.status == .success, "\(status.captured.console)")
            #expect(status.captured.output.hasPrefix("healthy: 3 servers, "))
            let listed = await run(server, "servers", "-o", "json")
            let rows = try #require(try listed.captured.json() as? [[String: Any]])
            #expect(rows.map { $0["number"] as? Int } == [1, 2, 3])
            #expect(rows.map { $0["name"] as? String } == ["server-1", "server-2", "server-3"])
            #expect(rows.allSatisfy { $0["state"] as? String == "connected" })
            #expect(rows.last?["grpc"] as? String == server.address)
            let table = await run(server, "servers")
            #expect(table.captured.output.hasPrefix("NUMBER  NAME      STATE      MODE"))
        }
    }

    @Test("clients are listed with their software, by what an operator looks for")
    func clients() async throws {
        try await withCordwood { server in
            func run(_ arguments: String...) async -> (ProgramStatus, CapturedSession) {
                let captured = CapturedSession(environment: ["CORDWOOD_SERVER": server.address])
                return (await Program.run(["clients"] + arguments, in: captured.session), captured)
            }
            _ = try await server.client.listTopics()
            let (status, all) = await run("--plaintext", "-o", "json")
            #expect(status == .success, "\(all.console)")
            let rows = try #require(try all.json() as? [[String: Any]])
            // The server's own client, and the command.
            #expect(rows.count == 2)
            #expect(rows.allSatisfy { $0["software"] as? String == "cordwood-swift" })
            #expect(rows.allSatisfy { $0["principal"] as? String == "ANONYMOUS" })
            #expect(await run("--expires", "30d").1.output.isEmpty)
            #expect(await run("--refused").1.output.isEmpty)
            #expect(await run("--refused", "--plaintext").0 == .usage)
        }
    }

    @Test("a server is taken out of use, back into it, and out of the cluster")
    func operations() async throws {
        do {
            try await operate()
        } catch let fault as Fault where fault.message == "server 2 was removed from the cluster" {
            // It stops a few seconds after its removal, unless the test has ended before.
        }
    }

    private func operate() async throws {
        try await withCluster(of: 3) { server in
            _ = try await server.client.createTopic("orders")
            #expect(await run(server, "status", "--wait").status == .success)
            while await run(server, "maintenance", "server-2", "on").status != .success {
                // The cluster may not have recorded yet that the replicas have arrived.
                try await Task.sleep(for: .milliseconds(50))
            }
            // Its partitions are changing their leaders.
            let reminder = await run(server, "status", "--wait")
            #expect(reminder.status == .success)
            #expect(reminder.captured.output.contains("cordwood cluster maintenance 2 off"))
            let refused = await run(server, "maintenance", "3", "on")
            #expect(refused.status == .failed, "orders-0 needs two of three servers")
            #expect(await run(server, "maintenance", "2", "off").status == .success)

            let early = await run(server, "remove", "server-2", "--yes")
            #expect(early.status == .failed)
            #expect(await run(server, "remove", "server-2").status == .usage)
            let drained = await run(server, "drain", "server-2", "--wait")
            #expect(drained.status == .success, "\(drained.captured.console)")
            #expect(drained.captured.console.hasSuffix("server 2 has no replicas\n"))
            while await run(server, "remove", "server-2", "--yes").status != .success {
                // It loses its vote on changes of the cluster a moment later.
                try await Task.sleep(for: .milliseconds(50))
            }
            let servers = try await server.client.listServers()
            #expect(servers.map(\.number) == [1, 3])
        }
    }

    @Test("a partition moves to servers that are given by name or number")
    func move() async throws {
        try await withCluster(of: 2) { server in
            _ = try await server.client.createTopic("orders", settings: ["replicas": "1"])
            let before = try await server.client.describeTopic("orders").partitions[0].replicas
            let target = before == ["server-1"] ? "server-2" : "server-1"
            #expect(await run(server, "move", "orders", "0", "--to", target).status == .success)
            while try await server.client.describeTopic("orders").partitions[0].replicas != [target]
            {
                try await Task.sleep(for: .milliseconds(50))
            }
            #expect(await run(server, "move", "orders", "7", "--to", "1").status == .notFound)
            #expect(await run(server, "move", "orders", "0", "--to", "nobody").status == .notFound)
            #expect(await run(server, "move", "orders", "0", "--to", "1,2").status == .failed)
        }
    }

    @Test("replicas are evened out, and a dry run only prints the moves")
    func balance() async throws {
        try await withCluster(of: 2) { server in
            _ = try await server.client.createTopic(
                "orders", partitions: 4, settings: ["replicas": "1"])
            func replicas() async throws -> [String] {
                try await server.client.describeTopic("orders").partitions.flatMap(\.replicas)
            }
            for partition in 0..<4 {
                while await run(server, "move", "orders", "\(partition)", "--to", "1").status
                    != .success
                {
                    // The first replicas may still be on their way.
                    try await Task.sleep(for: .milliseconds(50))
                }
            }
            var rows: [[String: Any]] = []
            while rows.count != 2 {
                // A partition can move again once it has arrived.
                try await Task.sleep(for: .milliseconds(50))
                let dry = await run(server, "balance", "--dry-run", "-o", "json")
                #expect(dry.status == .success, "\(dry.captured.console)")
                rows = try #require(try dry.captured.json() as? [[String: Any]])
            }
            #expect(rows.allSatisfy { $0["topic"] as? String == "orders" && $0["to"] as? Int == 2 })
            #expect(try await replicas().allSatisfy { $0 == "server-1" })
            #expect(await run(server, "balance").status == .success)
            while try await replicas().sorted() != ["server-1", "server-1", "server-2", "server-2"]
            {
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }

    @Test("a balance that waits also evens out the partitions that were moving when it began")
    func balanceAfterMoves() async throws {
        try await withCluster(of: 2) { server in
            _ = try await server.client.createTopic(
                "orders", partitions: 4, settings: ["replicas": "1"])
            for partition in 0..<4 {
                while await run(server, "move", "orders", "\(partition)", "--to", "1").status
                    != .success
                {
                    try await Task.sleep(for: .milliseconds(50))
                }
            }
            let result = await run(server, "balance", "--wait")
            #expect(result.status == .success, "\(result.captured.console)")
            let replicas = try await server.client.describeTopic("orders").partitions
            #expect(replicas.count { $0.replicas.contains("server-2") } == 2)
        }
    }

    @Test("a healthy server alone ends with 0, as text and as JSON")
    func alone() async throws {
        try await withCordwood(topics: ["orders"]) { server in
            let text = await run(server, "status")
            #expect(text.status == .success)
            #expect(text.captured.output == "healthy: 1 server, 2 partitions\n")
            let json = await run(server, "status", "-o", "json")
            let object = try #require(try json.captured.json() as? [String: Any])
            #expect(object["healthy"] as? Bool == true)
            #expect(object["restart_allowed"] as? Bool == true)
            #expect((object["problems"] as? [Any])?.isEmpty == true)
        }
    }

    @Test("problems are printed with what helps, errors and warnings apart")
    func problems() {
        let status = ClusterStatus(
            isHealthy: false, allowsRestart: false,
            problems: [
                .init(
                    kind: "server-down", isWarning: false, message: "server 2 (b) is down",
                    remedy: "Start it again.", servers: [2]),
                .init(
                    kind: "no-seeds", isWarning: true, message: "a\u{1b}[2J", remedy: "b",
                    servers: [1]),
            ], serverCount: 3, partitionCount: 7, leaderlessCount: 1, underReplicatedCount: 5)
        #expect(
            ClusterText.text(of: status) == #"""
                unhealthy: 3 servers, 7 partitions, 1 without a leader, 5 without all replicas
                error: server 2 (b) is down
                  try: Start it again.
                warning: a\u{1B}[2J
                  try: b

                """#)
    }
}
