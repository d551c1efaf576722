// SPDX-License-Identifier: Apache-2.0

import AccessCore
import GRPCCore
import GRPCProtobuf
import LogAPI
import SwiftProtobuf
import Testing

@testable import BrokerRuntime
@testable import LogService

@Suite("Calls that are passed on", .timeLimit(.minutes(10)))
struct RelayTests {
    /// Server 1 leads the first partition, server 2 the others.
    private static let topic = ClusterFixture.topic

    private func request(
        _ value: String, _ partition: Int32 = 1
    ) -> Cordwood_V1_ProduceRequest {
        .with {
            $0.partition = .named(Self.topic, partition)
            $0.records = [.with { $0.value = .init(value.utf8) }]
        }
    }

    private func streamRequest(
        _ value: String, _ partition: Int32?
    ) -> Cordwood_V1_ProduceStreamRequest {
        .with {
            if let partition { $0.partition = .named(Self.topic, partition) }
            $0.records = [.with { $0.value = .init(value.utf8) }]
        }
    }

    @Test("the leader gets the client's metadata and deadline, and the client its answer")
    func metadata() async throws {
        try await FakeLeader.run { leader, fixture in
            var options = CallOptions.defaults
            options.timeout = .seconds(3600)
            let root = Caller(principal: Principal(name: "root", proof: .local), host: "::1")
            let metadata: Metadata = [
                "mine": "kept", "mine-bin": .binary([1, 2]),
                Caller.passedOnKey: .binary(root.passedOn(withGroups: true)),
                Caller.ticketKey: .binary([1]),
                "authorization": "Basic YTpi",
            ]
            try await fixture.log.produce(
                request("a"), metadata: metadata, options: options
            ) { response in
                let answer = try response.message
                #expect(answer.baseOffset == FakeLeader.offset)
                #expect(Array(response.metadata[stringValues: "answer"]) == ["first"])
                #expect(Array(response.trailingMetadata[stringValues: "answer"]) == ["last"])
                let address = response.metadata[stringValues: CallRoute.leaderKey]
                #expect(address.contains { $0.hasPrefix("127.0.0.1:") })
            }
            let call = try #require(leader.calls.first)
            #expect(Array(call[stringValues: "mine"]) == ["kept"])
            #expect(Array(call[binaryValues: "mine-bin"]) == [[1, 2]])
            #expect(!call.contains { ["authorization", Caller.ticketKey].contains($0.key) })
            #expect(call.callRoute == .passed)
            // The server names the caller, whatever the client has said.
            #expect(Array(call[binaryValues: Caller.passedOnKey]).count == 1)
            #expect(Caller(passedOnIn: call)?.principal == .anonymous)
            let timeout = try #require(call.timeout)
            #expect(timeout <= .seconds(3600) && timeout > .seconds(1800))
        }
    }

    @Test("a refusal of the leader reaches the client with its details, and is not repeated")
    func refusal() async throws {
        try await FakeLeader.run { leader, fixture in
            let error = await #expect(throws: RPCError.self) {
                _ = try await fixture.log.produce(request(FakeLeader.refused))
            }
            #expect(error?.code == .unavailable)
            let info = try error?.unpackGoogleRPCStatus()?.details.first?.errorInfo
            #expect(info?.reason == "CW-3006")
            #expect(info?.metadata["leader_address"] == FakeLeader.successor)
            #expect(leader.calls.count == 1)
        }
    }

    @Test("a cancelled call ends at the leader, too", arguments: [false, true])
    func cancellation(isStream: Bool) async throws {
        try await FakeLeader.run { leader, fixture in
            let call = Task {
                if isStream {
                    try await fixture.log.consume(
                        .with {
                            $0.positions = [.at(.earliest(.init()), of: Self.topic, 1)]
                            $0.follow = true
                        }
                    ) { response in for try await _ in response.messages {} }
                } else {
                    _ = try await fixture.log.produce(request(FakeLeader.waits))
                }
            }
            _ = await leader.begun.next()
            call.cancel()
            _ = await leader.ended.next()
            _ = await call.result
        }
    }

    @Test("a call ends with UNAVAILABLE when its server is lost")
    func loss() async throws {
        try await FakeLeader.run { leader, fixture in
            async let failed = failure {
                _ = try await fixture.log.produce(request(FakeLeader.waits))
            }
            _ = await leader.begun.next()
            fixture.broker.disconnected(from: 2)
            let failure = await failed
            #expect(failure?.status == .unavailable)
            #expect(failure?.code == "CW-5001")
        }
    }

    @Test("answers of a stream keep the order of requests for partitions of several leaders")
    func order() async throws {
        try await FakeLeader.run { leader, fixture in
            let count = 300
            let offsets = try await fixture.log.produceStream { writer in
                for number in 0..<count {
                    // Every second request goes to the partition of the one before.
                    let partition = number % 2 == 0 ? Int32(number / 2 % 3) : nil
                    try await writer.write(streamRequest("\(number)", partition))
                }
            } onResponse: { response in
                var offsets: [Int64] = []
                for try await answer in response.messages {
                    #expect(!answer.hasError)
                    offsets.append(answer.baseOffset)
                }
                return offsets
            }
            var (here, there) = (Int64(0), FakeLeader.offset)
            let expected = (0..<count).map { number -> Int64 in
                if number / 2 % 3 == 0 {
                    here += 1
                    return here - 1
                }
                there += 1
                return there - 1
            }
            #expect(offsets == expected)
            // One stream for both partitions, which has ended.
            #expect(leader.calls.count == 1)
            _ = await leader.ended.next()
        }
    }

    @Test("the window of a stream limits the requests that the leader has not answered")
    func window() async throws {
        let (window, count) = (8, 200)
        try await FakeLeader.run(window: window) { leader, fixture in
            let answered = try await fixture.log.produceStream { writer in
                for number in 1...count {
                    let value = number == count ? FakeLeader.last : "\(number)"
                    try await writer.write(streamRequest(value, 1))
                }
            } onResponse: { response in
                try await response.messages.reduce(0) { count, _ in count + 1 }
            }
            #expect(answered == count)
            #expect(leader.largestBacklog == window)
        }
    }

    @Test("a stream ends with UNAVAILABLE when the leader has changed, after the earlier answers")
    func changedLeader() async throws {
        try await FakeLeader.run { leader, fixture in
            let answers = Mailbox<Int64>()
            let failure = await failure {
                try await fixture.log.produceStream { writer in
                    for value in ["a", "b", FakeLeader.refused, "c"] {
                        try await writer.write(streamRequest(value, 1))
                    }
                } onResponse: { response in
                    for try await answer in response.messages { answers.send(answer.baseOffset) }
                }
            }
            #expect(failure?.status == .unavailable)
            #expect(failure?.code == "CW-3006")
            #expect(answers.takeAll() == [FakeLeader.offset, FakeLeader.offset + 1])
        }
    }

    @Test("one call reads partitions of several leaders")
    func consume() async throws {
        try await FakeLeader.run { _, fixture in
            try await fixture.append(["here"], to: Self.topic, 0)
            let positions = [2, 0, 1].map {
                Cordwood_V1_StartPosition.at(.earliest(.init()), of: Self.topic, $0)
            }
            var read: [Int32: String] = [:]
            for message in try await fixture.messages(positions) {
                for record in message.records {
                    read[message.partition.partition] = String(
                        decoding: record.value, as: UTF8.self)
                }
            }
            #expect(read == [0: "here", 1: "there", 2: "there"])
            let found = try await fixture.log.listOffsets(.with { $0.positions = positions })
            #expect(found.results.map(\.partition.partition) == [2, 0, 1])
            #expect(found.results.map(\.offset) == [1002, 0, 1001])
        }
    }

    @Test("calls that the other server's connections have no room for open another connection")
    func connections() async throws {
        try await withPort(of: [FakeLeader()]) { port in
            let connections = ServerConnections()
            defer { connections.close() }
            let address = "127.0.0.1:\(port)"
            let taken = try (0..<200).map { _ in
                try connections.take(address, of: 2, among: [address])
            }
            #expect(connections.count == 2)
            for connection in taken { connections.giveBack(connection, isLost: false) }
            #expect(connections.count == 1)
            connections.giveBack(
                try connections.take(address, of: 2, among: [address]), isLost: true)
            #expect(connections.count == 0)
        }
    }

    @Test("a lost connection takes no new call, and stays open for the calls that have it")
    func lostConnection() async throws {
        try await withPort(of: [FakeLeader()]) { port in
            let connections = ServerConnections()
            defer { connections.close() }
            let address = "127.0.0.1:\(port)"
            let take = { try connections.take(address, of: 2, among: [address]) }
            let (first, second) = (try take(), try take())
            connections.giveBack(first, isLost: true)
            #expect(try take() !== second && connections.count == 2)
            connections.giveBack(second, isLost: false)
            #expect(connections.count == 1)
        }
    }
}
