// SPDX-License-Identifier: Apache-2.0

import Bytes
import NIOCore
import Replication
import TestSupport
import Testing

@testable import Peers

@Suite("Strangers at the port for servers")
struct StrangerTests {
    /// A server that may not connect, and the reason.
    struct Stranger: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var identity: PeerIdentity
        var keys: [[UInt8]] = [[1]]
        var reason: String
    }

    static let strangers = [
        Stranger(
            testDescription: "another cluster", identity: .member(3, cluster: 9),
            reason: "belongs to the cluster"),
        Stranger(
            testDescription: "an old incarnation", identity: .member(3, incarnation: 4),
            reason: "incarnation 4 is outdated"),
        Stranger(
            testDescription: "another key", identity: .member(3), keys: [[2]],
            reason: "no key in common"),
        Stranger(
            testDescription: "no key", identity: .member(3), keys: [], reason: "has no key"),
    ]

    @Test("are refused with a reason that both log once, while others go on", arguments: strangers)
    func refused(stranger: Stranger) async throws {
        let (first, second, other) = (TestServer(1), TestServer(2), TestServer(stranger.identity))
        first.judge { $0.start.incarnation == 4 ? "incarnation 4 is outdated" : nil }
        try await withServers([first, second], keys: [[1]]) {
            try await other.run(keys: stranger.keys) {
                other.network.setPeers([first.address])
                try await eventually("both know the reason") {
                    [first, other].allSatisfy { !$0.log.containing(stranger.reason).isEmpty }
                }
                for round in 1...20 as ClosedRange<UInt64> {
                    first.network.send(NodeMessage([.heartbeat(round: round)]))
                    try await eventually("others go on") {
                        second.messages.count == Int(round)
                    }
                    _ = try? await other.network.call(
                        .address(host: first.host, port: OwnAddress.port), kind: 1, payload: [],
                        timeout: .seconds(300))
                }
                #expect(other.changes.isEmpty)
                #expect(first.log.containing(stranger.reason).count == 1)
            }
        }
    }

    @Test("are refused by the server that connects to them")
    func otherStore() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await first.run {
            try await second.run {
                var expected = second.address
                expected.store = 77
                first.network.setPeers([expected])
                try await eventually("both know the reason") {
                    [first, second].allSatisfy { !$0.log.containing("expects store id").isEmpty }
                }
                #expect(first.changes.isEmpty)
                // Calls to the address succeed, between further refusals.
                for _ in 1...50 {
                    _ = try await first.network.call(
                        .address(host: second.host, port: OwnAddress.port), kind: 1, payload: [],
                        timeout: .seconds(300))
                }
                #expect(second.log.containing("expects store id").count == 1)
            }
        }
    }

    @Test("with a new key are let in as soon as one is common")
    func rotation() async throws {
        let (first, second) = (TestServer(1), TestServer(2))
        try await first.run(keys: [[1]]) {
            try await second.run(keys: [[2]]) {
                first.network.setPeers([second.address])
                try await eventually("the keys differ") {
                    !first.log.containing("no key in common").isEmpty
                }
                second.network.setKeys([[2], [1]])
                try await eventually("a common key is enough") { first.changes == [2] }
                first.network.setKeys([[3]])
                first.network.send(NodeMessage([.heartbeat(round: 1)]))
                try await eventually("the open connection stays") { second.messages.count == 1 }
            }
        }
    }

    @Test("that send no frames are closed")
    func garbage() async throws {
        let server = TestServer(1)
        try await server.run {
            var random = SplitMix64(seed: 3)
            let hello = ByteBuffer.frame(
                .hello, Hello(identity: .member(2), nonce: 1).encoded)
            let texts: [[UInt8]] = [
                Array("GET / HTTP/1.1\r\n\r\n".utf8), Array(repeating: 0xff, count: 100),
                (0..<10_000).map { _ in UInt8.random(in: 0...255, using: &random) },
                ByteBuffer.frame(.messages).array, ByteBuffer.frame(.call, [1, 2]).array,
                hello.array + ByteBuffer.frame(.note, [0, 1]).array,
            ]
            for text in texts {
                let client = try await RawClient(to: server)
                try await client.send(text)
                try await eventually("it is closed") { client.isClosed }
                await client.close()
            }
            #expect(server.messages.isEmpty && server.notes.isEmpty)
        }
    }

    @Test("that pass the handshake and then send nonsense are closed")
    func nonsense() async throws {
        let server = TestServer(1)
        let beat = NodeMessage(from: 9, to: 1, [.heartbeat(round: 1)])
        let cases: [(PeerIdentity, ByteBuffer)] = [
            (.member(2), .frame(.messages, [1, 2, 3])), (.member(2), .frame(beat)),
            (.member(2), .frame(.call, [1])), (.member(2), .frame(.welcome)),
            (.newcomer(), .frame(.note, [0, 1])),
            (.newcomer(), .frame(NodeMessage(from: 0, to: 1, []))),
        ]
        try await server.run {
            for (identity, frame) in cases {
                let client = try await RawClient(to: server)
                try await client.shake(as: identity)
                try await client.send(frame.array)
                try await eventually("it is closed") { client.isClosed }
                await client.close()
            }
            #expect(server.messages.isEmpty && server.notes.isEmpty)
        }
    }

    @Test("that say nothing are closed after a time, or when too many wait")
    func silent() async throws {
        let patient = TestServer(1)
        try await patient.run {
            $0.unprovenMax = 3
        } _: {
            var clients: [RawClient] = []
            for _ in 0..<5 {
                clients.append(try await RawClient(to: patient))
            }
            // Which are the oldest depends on the event loops that accept them.
            try await eventually("all but three are closed") {
                clients.filter(\.isClosed).count == 2
            }
            for client in clients { await client.close() }
        }
        let hasty = TestServer(1)
        try await hasty.run {
            $0.handshakeMax = .milliseconds(20)
        } _: {
            let client = try await RawClient(to: hasty)
            try await eventually("it is closed") { client.isClosed }
            await client.close()
        }
    }
}
