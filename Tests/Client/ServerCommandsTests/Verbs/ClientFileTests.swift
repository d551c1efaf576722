// SPDX-License-Identifier: Apache-2.0

import Agent
import ArgumentParser
import CordwoodClient
import Faults
import Foundation
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("client.yaml")
struct ClientFileTests {
    private typealias TLS = CordwoodClient.Configuration.TLS

    /// A user's home with an authority and the certificates of two clients.
    private struct Home {
        var path: String

        var file: String { path + "/.config/cordwood/client.yaml" }

        func write(_ text: String) throws {
            let folder = URL(fileURLWithPath: file).deletingLastPathComponent()
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            try Data(text.utf8).write(to: URL(fileURLWithPath: file))
        }

        func read() throws -> String {
            String(decoding: try Data(contentsOf: URL(fileURLWithPath: file)), as: UTF8.self)
        }

        func mode(of path: String) throws -> Int? {
            let facts = try FileManager.default.attributesOfItem(atPath: path)
            return (facts[.posixPermissions] as? NSNumber)?.intValue
        }

        /// The configuration of a command with these options and variables.
        func configuration(
            _ options: String..., variables: [String: String] = [:]
        ) throws -> CordwoodClient.Configuration {
            let environment = ["HOME": path, "CORDWOOD_DATA_DIR": path].merging(variables) { $1 }
            let session = CapturedSession(environment: environment).session
            return try ClientOptions.parse(options).configuration(in: session)
        }

        func run(_ arguments: String...) async -> (ProgramStatus, CapturedSession) {
            let captured = CapturedSession(environment: ["HOME": path])
            return (await Program.run(arguments, in: captured.session), captured)
        }
    }

    private func withHome(_ body: (Home) async throws -> Void) async throws {
        try await withFolder { try await body(Home(path: $0)) }
    }

    private static let whole = """
        server: [db1:8400, "https://db2"]
        tls:
          ca: /dev/null
          cert: ../../cert.pem
          key: ~/key.pem
        """

    /// A home with a file that names everything.
    private func withWholeFile(_ body: (Home) async throws -> Void) async throws {
        try await withHome { home in
            for name in ["cert", "key"] {
                try Data().write(to: URL(fileURLWithPath: "\(home.path)/\(name).pem"))
            }
            try home.write(Self.whole)
            try await body(home)
        }
    }

    // MARK: - Reading

    @Test("commands take servers and files for TLS from it; paths are relative to the file")
    func whole() async throws {
        try await withWholeFile { home in
            let found = try home.configuration()
            #expect(found.servers == ["db1:8400", "https://db2"])
            let tls = try #require(found.tls)
            #expect(tls.authorities == "/dev/null")
            #expect(tls.certificate == home.path + "/.config/cordwood/../../cert.pem")
            #expect(tls.key == home.path + "/key.pem")
            let elsewhere = try home.configuration(variables: ["XDG_CONFIG_HOME": "/nowhere"])
            #expect(elsewhere.servers == [ClientOptions.defaultServer])
            #expect(elsewhere.tls == nil)
        }
    }

    @Test("options come before variables, and these before the file")
    func precedence() async throws {
        try await withWholeFile { home in
            let variables = ["CORDWOOD_SERVER": "named", "CORDWOOD_CLIENT_CA": "named.pem"]
            let named = try home.configuration(variables: variables)
            #expect(named.servers == ["named"])
            #expect(named.tls?.authorities == "named.pem")
            #expect(named.tls?.key == home.path + "/key.pem")
            let given = try home.configuration(
                "--server", "given", "--tls-ca", "given.pem", variables: variables)
            #expect(given.servers == ["given"])
            #expect(given.tls?.authorities == "given.pem")
        }
    }

    @Test("a certificate never gets the key of another one")
    func pairs() async throws {
        try await withWholeFile { home in
            let variables = ["CORDWOOD_CLIENT_CERT": "b.pem", "CORDWOOD_CLIENT_KEY": "b-key.pem"]
            let alone = try home.configuration("--tls-cert", "a.pem", variables: variables)
            #expect(alone.tls == TLS(authorities: "/dev/null", certificate: "a.pem"))
            let named = try home.configuration(variables: ["CORDWOOD_CLIENT_KEY": "b-key.pem"])
            #expect(named.tls == TLS(authorities: "/dev/null", key: "b-key.pem"))
            // Files that are not used may be missing.
            try FileManager.default.removeItem(atPath: home.path + "/key.pem")
            #expect(throws: Fault.self) { try home.configuration() }
            let other = try home.configuration("--tls-cert", "a.pem", "--tls-key", "a-key.pem")
            #expect(other.tls?.key == "a-key.pem")
        }
    }

    @Test("http:// and the local socket stand for no TLS, whatever the file says")
    func plaintext() async throws {
        try await withHome { home in
            // The file is not even read.
            try home.write("nonsense")
            for (server, address) in [
                ("http://127.0.0.1:8400/", "127.0.0.1:8400"), ("unix:/a/socket", "unix:/a/socket"),
            ] {
                let found = try home.configuration("--server", server)
                #expect(found.servers == [address])
                #expect(found.tls == nil)
            }
            try home.write("tls.ca: /dev/null")
            #expect(try home.configuration("--server", "unix:8400").tls != nil)
            let fault = #expect(throws: Fault.self) {
                try home.configuration("--server", "http://db1", "--tls-ca", "ca.pem")
            }
            #expect(fault?.code == .invalidUsage)
        }
    }

    @Test(
        "a fault names the file, the line and the key",
        arguments: [
            ("server: db1\nuser: x", ErrorCode.unknownKey, ":2: unknown key user"),
            ("tls: ca.pem", .unknownKey, ":1: unknown key tls"),
            ("tls:\n  ca: [a, b]", .invalidValue, ":2: tls.ca is a list"),
            ("server: 8400", .invalidValue, ":1: server cannot be '8400'"),
            ("tls.cert: /dev/null", .invalidValue, ":1: tls.cert is set without tls.key"),
            (
                "tls:\n  ca: /no/ca.pem", .certificateUnusable,
                ":2: tls.ca cannot be read: /no/ca.pem: No such file or directory"
            ),
            ("server: [", .configurationUnreadable, ":2: invalid YAML"),
        ])
    func faults(text: String, code: ErrorCode, message: String) async throws {
        try await withHome { home in
            try home.write(text)
            let fault = #expect(throws: Fault.self) { try home.configuration() }
            #expect(fault?.code == code)
            #expect(fault?.message.hasPrefix(home.file + message) == true, "\(fault as Any)")
        }
    }

    @Test("servers are separated by commas; an empty file and keys without a value say nothing")
    func empty() async throws {
        try await withHome { home in
            try home.write("server: a, b:1")
            #expect(try home.configuration().servers == ["a", "b:1"])
            for text in ["", "server:\ntls:\n", "server: ''\ntls:\n  ca:\n"] {
                try home.write(text)
                let found = try home.configuration()
                #expect(found.servers == [ClientOptions.defaultServer])
                #expect(found.tls == nil)
            }
        }
    }

    // MARK: - Writing

    @Test("cert client --save writes it for its user alone, and the next command uses it")
    func save() async throws {
        try await withHome { home in
            let certificates = home.path + "/my \"certs\""
            #expect(await home.run("cert", "ca", "--dir", certificates).0 == .success)
            let (status, captured) = await home.run(
                "cert", "client", "orders", "--save", "--dir", certificates)
            #expect(status == .success)
            #expect(captured.console.contains("wrote \(home.file)"))
            #expect(try home.mode(of: home.file) == 0o600)
            #expect(try home.mode(of: home.path + "/.config/cordwood") == 0o700)
            let found = try home.configuration()
            #expect(
                found.tls
                    == TLS(
                        authorities: certificates + "/ca.pem",
                        certificate: certificates + "/orders-client.pem",
                        key: certificates + "/orders-client-key.pem"))
        }
    }

    @Test("--save replaces another certificate only with --replace, and keeps the servers")
    func replace() async throws {
        try await withWholeFile { home in
            let certificates = home.path + "/certs"
            #expect(await home.run("cert", "ca", "--dir", certificates).0 == .success)
            let (status, captured) = await home.run(
                "cert", "client", "orders", "--save", "--dir", certificates)
            #expect(status == .usage)
            #expect(captured.console.contains("\(home.file) already exists"))
            #expect(try home.read() == Self.whole)
            // Nothing was issued either.
            let issued = certificates + "/orders-client.pem"
            #expect(!FileManager.default.fileExists(atPath: issued))

            let again = ["cert", "client", "orders", "--save", "--replace", "--dir", certificates]
            for said in ["wrote \(home.file)", "\(home.file) already uses this certificate"] {
                let captured = CapturedSession(environment: ["HOME": home.path])
                #expect(await Program.run(again, in: captured.session) == .success)
                #expect(captured.console.contains(said))
            }
            let found = try home.configuration()
            #expect(found.servers == ["db1:8400", "https://db2"])
            #expect(found.tls?.certificate == issued)

            // A file that cannot be used is not replaced silently either.
            try home.write("nonsense")
            let other = ["cert", "client", "billing", "--save", "--dir", certificates]
            let session = CapturedSession(environment: ["HOME": home.path]).session
            #expect(await Program.run(other, in: session) == .failed)
            #expect(await Program.run(other + ["--replace"], in: session) == .success)
            #expect(try home.configuration().servers == [ClientOptions.defaultServer])
        }
    }

    @Test("a development server names its address to users with a file of their own")
    func development() {
        var message = ReadyMessage(
            address: ListenAddress(host: "127.0.0.1", port: 8400), dataDirectory: "data",
            hasClientFile: true, time: .zero)
        #expect(message.nextSteps.hasPrefix("  export CORDWOOD_SERVER=http://127.0.0.1:8400\n"))
        message.hasTLS = true
        #expect(message.nextSteps.hasPrefix("  export CORDWOOD_SERVER=127.0.0.1:8400\n"))
        message.hasClientFile = false
        #expect(!message.nextSteps.contains("export"))
    }
}
