// SPDX-License-Identifier: Apache-2.0

import Agent
import Bytes
import Faults
import Foundation
import Testing

@testable import Commands
@testable import ServerCommands

@Suite("A development cluster")
struct DevClusterTests {
    private static func address(_ port: Int) -> ListenAddress {
        ListenAddress(host: "127.0.0.1", port: port)
    }

    @Test("a start names the data in its directory that it does not show")
    func otherData() throws {
        let files = FileManager.default
        let path = files.temporaryDirectory.appending(path: "cordwood-dev-\(UUID())").path
        defer { try? files.removeItem(atPath: path) }
        func use(_ folder: String) throws {
            try files.createDirectory(atPath: path + folder, withIntermediateDirectories: true)
            try Data().write(to: URL(filePath: "\(path)\(folder)/store.id"))
        }
        func note(servers: Int, isFresh: Bool = false) -> String {
            DevelopmentData.note(on: path, servers: servers, isFresh: isFresh) ?? ""
        }
        for number in 1...3 { try use("/server-\(number)") }
        #expect(note(servers: 3).isEmpty)
        #expect(note(servers: 1, isFresh: true).hasSuffix("start it with --servers 3"))
        #expect(note(servers: 2).contains("a cluster of 3 servers, and only 2 of them start"))
        #expect(note(servers: 2, isFresh: true).isEmpty)
        try use("")
        #expect(note(servers: 3).hasSuffix("start it without --servers"))
    }

    // MARK: - Settings

    @Test("each server has a name, a folder, and ports ten above those of the one before")
    func settings() throws {
        let all = try DevCluster.settings(3, like: .development)
        #expect(all.map(\.nodeID) == ["dev-1", "dev-2", "dev-3"])
        #expect(
            all.map(\.dataDirectory) == (1...3).map { "./.cordwood-dev/server-\($0)" })
        #expect(all.map(\.listen.grpcAddress.port) == [8400, 8410, 8420])
        #expect(all.map(\.listen.kafkaAddress?.port) == [9092, 9102, 9112])
        #expect(all.map(\.listen.peersAddress?.port) == [8402, 8412, 8422])
        let gossipPort = try #require(Settings.development.gossip.bind?.port)
        #expect(all.map(\.gossip.bind?.port) == [gossipPort, gossipPort + 10, gossipPort + 20])
    }

    @Test("no two servers share a port")
    func distinctPorts() throws {
        let all = try DevCluster.settings(DevCluster.counts.upperBound, like: .development)
        let ports = all.flatMap { settings in
            [
                settings.listen.grpcAddress.port, settings.listen.kafkaAddress?.port,
                settings.listen.peersAddress?.port, settings.gossip.bind?.port,
            ].compactMap(\.self)
        }
        #expect(ports.count == 4 * all.count)
        #expect(Set(ports).count == ports.count)
    }

    @Test("port 0 stays a free port, and a protocol that is off stays off")
    func freePorts() throws {
        var single = Settings.development
        single.listen.grpcAddress.port = 0
        single.listen.kafkaAddress = nil
        let all = try DevCluster.settings(2, like: single)
        #expect(all.map(\.listen.grpcAddress.port) == [0, 0])
        #expect(all.map(\.listen.peersAddress?.port) == [0, 0])
        #expect(all.allSatisfy { $0.listen.kafkaAddress == nil })
    }

    @Test("settings that cannot make a cluster are refused")
    func refused() {
        var silent = Settings.development
        silent.gossip.bind = nil
        #expect(throws: Fault.self) { try DevCluster.settings(3, like: silent) }
        var high = Settings.development
        high.listen.grpcAddress.port = Int(UInt16.max) - 5
        #expect(throws: Fault.self) { try DevCluster.settings(3, like: high) }
    }

    // MARK: - Ready

    private static let message = ClusterReadyMessage(
        servers: [
            .init(
                name: "dev-1", address: address(8400), kafka: address(9092), gossip: address(8401),
                peers: address(8402), dataDirectory: "./.cordwood-dev/server-1"),
            .init(name: "dev-2", address: address(8410), dataDirectory: "./.cordwood-dev/server-2"),
        ], dataDirectory: "./.cordwood-dev", time: .milliseconds(48))

    @Test("the ready message names each server and its addresses, then the next commands")
    func text() {
        let lines = Self.message.text(Style(isColoured: false)).split(separator: "\n")
        #expect(
            lines.prefix(4) == [
                "✓ 2 servers ready in 48 ms    data in ./.cordwood-dev/server-* (kept; --fresh wipes it)",
                "  dev-1    grpc 127.0.0.1:8400    kafka 127.0.0.1:9092",
                "  dev-2    grpc 127.0.0.1:8410",
                "  no TLS, no access rules: for development only",
            ])
        #expect(lines.contains { $0.contains("cordwood produce") })
    }

    @Test("the message for programs has the fields of one server, and all servers")
    func json() throws {
        let bytes = Data(Self.message.json.text.utf8)
        let object = try #require(
            try JSONSerialization.jsonObject(with: bytes) as? [String: Any])
        #expect(object["address"] as? String == "127.0.0.1:8400")
        #expect(object["data_dir"] as? String == "./.cordwood-dev")
        let servers = try #require(object["servers"] as? [[String: Any]])
        #expect(servers.map { $0["name"] as? String } == ["dev-1", "dev-2"])
        #expect(servers[0]["peers"] as? String == "127.0.0.1:8402")
        #expect(servers[1]["kafka"] is NSNull)
    }
}
