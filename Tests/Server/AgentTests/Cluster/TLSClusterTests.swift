// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import LogAPI
import SecuritySupport
import SwiftProtobuf
import Synchronization
import Testing

@testable import Agent

@Suite("A cluster with TLS", .serialized, .timeLimit(.minutes(10)))
struct TLSClusterTests {
    /// The files of each server, whose certificates name their nodes, and those of a client.
    private final class Files: Sendable {
        let authority: TestAuthority
        let servers: [String: TestFiles]
        let client: TestFiles

        init() throws {
            let authority = try TestAuthority()
            self.authority = authority
            let names = (1...3).map { "server-\($0)" }
            servers = try Dictionary(
                uniqueKeysWithValues: names.map { name in
                    // Like those of the book, these certificates are not for clients.
                    let identity = try authority.issue(
                        name, address: "spiffe://test/server/\(name)", for: [.server])
                    return (name, try TestFiles(identity, clientsOf: authority))
                })
            client = try TestFiles(
                try authority.issue("client", for: [.client]), clientsOf: authority)
        }

        func set(_ mode: TLSSettings.Mode, in settings: inout Settings) {
            guard mode != .off, let files = servers[settings.nodeID] else { return }
            settings.tls.mode = mode
            settings.tls.certificate = files.certificate
            settings.tls.key = files.key
            settings.tls.authorities = files.authorities
        }
    }

    /// Calls a server as the client.
    private func call(
        _ number: Int, of cluster: TestCluster, _ files: Files,
        _ body: (Cordwood_V1_LogService.Client<HTTP2ClientTransport.Posix>) async throws -> Void
    ) async throws {
        let address = try await cluster.node(number).grpcAddress
        try await withGRPCClient(
            transport: .http2NIOPosix(
                target: .ipv4(address: address.host, port: address.port),
                transportSecurity: .mTLS(
                    certificateChain: [.file(path: files.client.certificate, format: .pem)],
                    privateKey: .file(path: files.client.key, format: .pem)
                ) { tls in
                    tls.trustRoots = .certificates([
                        .file(path: files.client.authorities, format: .pem)
                    ])
                    tls.serverCertificateVerification = .noHostnameVerification
                })
        ) { client in
            try await body(Cordwood_V1_LogService.Client(wrapping: client))
        }
    }

    @Test("servers replicate over TLS, and pass calls on over TLS")
    func calls() async throws {
        let files = try Files()
        try await TestCluster.run(3) {
            files.set(.required, in: &$0)
        } _: { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            _ = try await cluster.leader(of: "orders")
            for number in 1...3 {
                try await call(number, of: cluster, files) { log in
                    try await cluster.produce("\(number)", over: log)
                }
            }
            try await cluster.wait(for: 3, toShow: 3, of: "orders")
        }
    }

    @Test(
        "the access rules are asked about the client, also by servers that others pass calls on to")
    func rights() async throws {
        let files = try Files()
        try await TestCluster.run(3) {
            files.set(.required, in: &$0)
        } _: { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            let leader = try await cluster.leader(of: "orders")
            let rule = AccessRule(.allow, "client", .write, on: .topic, .literal("orders"))
            let broker = try await cluster.node(1).broker
            try await broker.addAccessRules([rule])
            try await broker.setAccessMode(.enforce, by: .local, from: "")
            try await cluster.wait("the rules are in force everywhere") { cluster in
                for number in 1...3 {
                    let rules = try await cluster.node(number).broker.accessRules
                    if rules.mode != .enforce { return false }
                }
                return true
            }
            for number in 1...3 {
                try await call(number, of: cluster, files) { log in
                    try await cluster.produce("\(number)", over: log)
                    let start = Cordwood_V1_StartPosition.with {
                        $0.partition.topic = "orders"
                        $0.offset = 0
                    }
                    let refusal = await #expect(throws: RPCError.self) {
                        try await log.consume(.with { $0.positions = [start] }) { response in
                            for try await _ in response.messages {}
                        }
                    }
                    #expect(refusal?.code == .permissionDenied)
                }
            }
            // The others still let the call through, and the leader refuses it.
            try await cluster.node(leader).broker.setRules([], from: "policy.csv")
            for number in 1...3 {
                try await call(number, of: cluster, files) { log in
                    let refusal = await #expect(throws: RPCError.self) {
                        try await log.produce("refused")
                    }
                    #expect(refusal?.code == .permissionDenied)
                    #expect(refusal?.message.hasPrefix("client has no WRITE") == true)
                }
            }
        }
    }

    @Test("a cluster changes from plaintext to TLS one server after the other")
    func change() async throws {
        let files = try Files()
        let current = Current()
        try await TestCluster.run(3) {
            files.set(current.mode, in: &$0)
        } _: { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            for mode in [TLSSettings.Mode.optional, .required] {
                current.mode = mode
                for number in 1...3 {
                    try await cluster.stop(number)
                    try await cluster.append("without \(number)", to: "orders")
                    try await cluster.start(number)
                    try await cluster.wait("all servers are connected again") { cluster in
                        for other in 1...3 {
                            let servers = try await cluster.node(other).broker.servers
                            if servers.count(where: \.isConnected) < 3 { return false }
                        }
                        return true
                    }
                }
            }
            try await cluster.wait(for: 1, toShow: 6, of: "orders")
        }
    }

    /// The mode of servers that start now.
    private final class Current: Sendable {
        private let state = Mutex(TLSSettings.Mode.off)

        var mode: TLSSettings.Mode {
            get { state.withLock { $0 } }
            set { state.withLock { $0 = newValue } }
        }
    }
}

extension TestCluster {
    /// Produces a record over gRPC, again while there is no leader.
    fileprivate func produce(
        _ text: String, over log: Cordwood_V1_LogService.Client<HTTP2ClientTransport.Posix>
    ) async throws {
        try await wait("a server takes \(text)") { _ in
            try await log.produce(text)
            return true
        }
    }
}

extension Cordwood_V1_LogService.Client {
    /// Produces a record.
    fileprivate func produce(_ text: String) async throws {
        _ = try await produce(
            .with {
                $0.partition.topic = "orders"
                $0.records = [.with { $0.value = .init(text.utf8) }]
            })
    }
}
