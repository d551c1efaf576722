// SPDX-License-Identifier: Apache-2.0

import CordwoodTesting
import Foundation
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("acl, user and quota", .timeLimit(.minutes(10)))
struct AccessVerbTests {
    private func run(
        _ server: CordwoodServer, _ arguments: String..., input: String = ""
    ) async -> (status: ProgramStatus, captured: CapturedSession) {
        let captured = CapturedSession(
            input: Array(input.utf8), environment: ["CORDWOOD_SERVER": server.address])
        return (await Program.run(arguments, in: captured.session), captured)
    }

    @Test("rules are written, explained and removed in Kafka's words")
    func rules() async throws {
        try await withCordwood { server in
            let allowed = await run(
                server, "acl", "allow", "bob", "read,describe-configs", "--topic", "shop-*",
                "--group", "g")
            #expect(allowed.status == .success, "\(allowed.captured.console)")
            #expect(allowed.captured.console.contains("bob ALLOW READ TOPIC shop-*\n"))
            #expect(allowed.captured.console.contains("the ACL mode is off"))
            let everybody = await run(server, "acl", "deny", "*", "all", "--topic", "shop-secret")
            #expect(everybody.captured.console.contains("* matches all principals"))

            let listed = await run(server, "acl", "list", "--topic", "shop-secret", "-o", "json")
            let rows = try #require(try listed.captured.json() as? [[String: Any]])
            #expect(rows.map { $0["name"] as? String } == ["shop-secret", "shop-*", "shop-*"])
            let checked = await run(
                server, "acl", "check", "bob", "read", "--topic", "shop-a", "--topic",
                "shop-secret", "-o", "json")
            let answers = try #require(try checked.captured.json() as? [[String: Any]])
            #expect(answers.map { $0["allowed"] as? Bool } == [true, false])
            #expect(answers[1]["rule"] as? String == "* DENY ALL TOPIC shop-secret")

            let removed = await run(server, "acl", "remove", "bob", "read", "--topic", "shop-*")
            #expect(removed.captured.console == "removed: bob ALLOW READ TOPIC shop-*\n")
            #expect(await run(server, "acl", "remove", "bob").status == .success)
            let left = await run(server, "acl", "list", "bob")
            #expect(left.captured.output.isEmpty)
        }
    }

    @Test("the rules' mode is shown and set, but not to a state without a way back")
    func mode() async throws {
        try await withCordwood { server in
            #expect(await run(server, "acl", "mode").captured.output == "off\n")
            #expect(await run(server, "acl", "mode", "watch").status == .success)
            #expect(await run(server, "acl", "mode").captured.output == "watch\n")
            #expect(await run(server, "acl", "mode", "enforce").status == .failed)
            #expect(await run(server, "acl", "mode", "on").status == .usage)
        }
    }

    @Test("keys of certificates are refused, listed and accepted again")
    func keys() async throws {
        let folder = NSTemporaryDirectory() + "cordwood-keys-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try await withCordwood { server in
            #expect(await run(server, "cert", "ca", "--dir", folder).status == .success)
            #expect(await run(server, "cert", "client", "bob", "--dir", folder).status == .success)
            let file = folder + "/bob-client.pem"
            let refused = await run(server, "cert", "refuse", file)
            #expect(refused.status == .success, "\(refused.captured.console)")
            #expect(refused.captured.console.hasPrefix("refused the key of bob: "))
            let listed = await run(server, "cert", "refused", "-o", "json")
            let rows = try #require(try listed.captured.json() as? [[String: Any]])
            #expect(rows.map { $0["note"] as? String } == ["bob"])
            let key = try #require(rows.first?["key"] as? String)

            let accepted = await run(server, "cert", "accept", key)
            #expect(accepted.captured.console == "accepted the key \(key)\n")
            let again = await run(server, "cert", "accept", file)
            #expect(again.captured.console == "the key \(key) was not refused\n")
            #expect(await run(server, "cert", "refuse", folder + "/ca.pem").status != .success)
        }
    }

    @Test("wrong arguments are refused before a server is asked")
    func usage() async {
        let captured = CapturedSession(environment: ["CORDWOOD_SERVER": "127.0.0.1:1"])
        for arguments in [
            ["allow", "bob", "read"], ["allow", "bob", "fly", "--topic", "t"],
            ["allow", "bob", "read", "--topic", "t", "--from", "somewhere"],
            ["check", "bob", "read"], ["remove", "bob", "fly"],
        ] {
            let status = await Program.run(["acl"] + arguments, in: captured.session)
            #expect(status == .usage, "\(arguments)")
        }
    }

    @Test("users get their passwords from the standard input")
    func users() async throws {
        try await withCordwood { server in
            let added = await run(server, "user", "add", "bob", input: "secret\n")
            #expect(added.status == .success, "\(added.captured.console)")
            #expect(await run(server, "user", "add", "bob", input: "other").status == .failed)
            #expect(await run(server, "user", "add", "eve", input: "\n").status == .failed)
            #expect(await run(server, "user", "passwd", "bob", input: "other").status == .success)
            #expect(await run(server, "user", "passwd", "eve", input: "x").status == .notFound)
            let listed = await run(server, "user", "list")
            #expect(listed.captured.output.contains("bob   SCRAM-SHA-256 SCRAM-SHA-512"))
            #expect(await run(server, "user", "remove", "bob").status == .success)
            #expect(await run(server, "user", "remove", "bob").status == .notFound)
        }
    }

    @Test("quotas are set, listed and removed")
    func quotas() async throws {
        try await withCordwood { server in
            let set = await run(
                server, "quota", "set", "--user", "bob", "--write", "10MB", "--read", "1KiB")
            #expect(set.status == .success, "\(set.captured.console)")
            #expect(
                await run(server, "quota", "set", "--ip", "*", "--connections", "5").status
                    == .success)
            let listed = await run(server, "quota", "list", "-o", "json")
            let rows = try #require(try listed.captured.json() as? [[String: Any]])
            #expect(rows.map { $0["limit"] as? Int } == [5, 10_000_000, 1024])
            #expect(rows.map { $0["user"] as? String } == [nil, "bob", "bob"])
            #expect(await run(server, "quota", "remove", "--user", "eve").status == .failed)
            #expect(await run(server, "quota", "remove", "--user", "bob").status == .success)
            let left = await run(server, "quota", "list")
            #expect(left.captured.output.contains("connection_creation_rate"))
            #expect(!left.captured.output.contains("bob"))
        }
        let captured = CapturedSession(environment: ["CORDWOOD_SERVER": "127.0.0.1:1"])
        for arguments in [
            ["set", "--user", "bob"], ["set", "--write", "5"], ["remove"],
            ["set", "--user", "bob", "--write", "0"], ["set", "--ip", "10.0.0.1", "--write", "5"],
            ["set", "--user", "bob", "--connections", "5"],
            ["set", "--user", "bob", "--read", "much"],
        ] {
            let status = await Program.run(["quota"] + arguments, in: captured.session)
            #expect(status == .usage, "\(arguments)")
        }
    }
}
