// SPDX-License-Identifier: Apache-2.0

import AccessCore
import CordwoodClient
import Faults
import Foundation
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Agent

@Suite("The socket in the data directory", .timeLimit(.minutes(5)))
struct LocalSocketTests {
    /// Runs a test on a node with its data in a new folder.
    private func withFolderNode(
        before prepare: (LocalSocket) async throws -> Void = { _ in },
        _ body: (Node, LocalSocket) async throws -> Void
    ) async throws -> LocalSocket {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "cordwood-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let directory = folder + "/data"
        let socket = LocalSocket(in: directory)
        try FileManager.default.createDirectory(
            atPath: directory + "/admin", withIntermediateDirectories: true)
        try await prepare(socket)
        try await withNode(on: MachineDisk.open()) { settings in
            settings.dataDirectory = directory
        } _: { node in
            try await body(node, socket)
        }
        #expect(!FileManager.default.fileExists(atPath: socket.path))
        return socket
    }

    private func withClient<Value>(
        _ server: String, _ body: (CordwoodClient) async throws -> Value
    ) async throws -> Value {
        try await CordwoodClient.withClient(.init(server: server), body)
    }

    @Test("its clients may do everything while the rules are in force, and only its owner opens it")
    func administrator() async throws {
        let closed = try await withFolderNode { node, socket in
            #expect(socket.isOpen)
            let attributes = try FileManager.default.attributesOfItem(
                atPath: String(socket.path.dropLast("/socket".count)))
            #expect(attributes[.posixPermissions] as? Int == 0o700)
            try await withClient("unix:\(socket.path)") { client in
                try await client.setAccessMode(.enforce)
                try await client.createTopic("orders")
                try await client.produce("orders", value: "one")
            }
            try await withClient("\(node.grpcAddress)") { client in
                let error = await #expect(throws: CordwoodError.self) {
                    try await client.setAccessMode(.off)
                }
                #expect(error?.code == .accessDenied)
            }
            try await withClient("unix:\(socket.path)") { try await $0.setAccessMode(.off) }
        }
        #expect(!closed.isOpen)
    }

    /// Leaves a socket as a killed server does.
    private static func abandon(_ socket: LocalSocket) async throws {
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .bind(unixDomainSocketPath: socket.path).get()
        // Closing removes the file if it is in its place.
        let aside = socket.path + ".aside"
        try FileManager.default.moveItem(atPath: socket.path, toPath: aside)
        try await channel.close()
        try FileManager.default.moveItem(atPath: aside, toPath: socket.path)
        #expect(FileManager.default.fileExists(atPath: socket.path))
        #expect(!socket.isOpen)
    }

    @Test("the socket of a killed server is replaced")
    func stale() async throws {
        _ = try await withFolderNode(before: Self.abandon) { _, socket in #expect(socket.isOpen) }
    }

    @Test("a server whose socket would have too long a path works without it, and says so once")
    func longPath() async throws {
        let log = LogLines()
        let name = String(repeating: "d", count: LocalSocket.pathSizeMax)
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "cordwood-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let node = try await Node.start(
            settings: nodeSettings { $0.dataDirectory = "\(folder)/\(name)" },
            fileSystem: MachineDisk.open(), logger: log.logger)
        node.stop()
        try await node.run()
        let lines = log.containing("cannot open the local administration socket")
        #expect(lines.count == 1)
        #expect(lines.first?.contains("at most 103 bytes") == true)
    }
}
