// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import GRPCCore
import GRPCProtobuf
import LogAPI
import SwiftProtobuf
import Testing

@testable import LogService

@Suite("gRPC services of a cluster's server", .timeLimit(.minutes(10)))
struct ClusterServiceTests {
    private static let topic = ClusterFixture.topic
    private static let second = ClusterFixture.address(of: 2)

    /// The address that the details of a CW-3006 name; `nil` if the call does not fail with it.
    private func leader(_ call: () async throws -> Void) async -> String? {
        do {
            try await call()
        } catch let error as RPCError {
            let info = try? error.unpackGoogleRPCStatus()?.details.first?.errorInfo
            guard error.code == .unavailable, info?.reason == "CW-3006" else { return nil }
            return info?.metadata["leader_address"]
        } catch {
            return nil
        }
        return nil
    }

    @Test(
        "calls of clients that follow leaders, and of servers, are refused with the leader's address",
        arguments: [1, 2], [CallRoute.direct, .passed])
    func refusals(partition: Int32, route: CallRoute) async throws {
        try await ClusterFixture.run(route: route) { fixture in
            let position = Cordwood_V1_StartPosition.at(
                .earliest(.init()), of: Self.topic, partition)
            func leaders() async -> [String?] {
                [
                    await leader { try await fixture.append(["a"], to: Self.topic, partition) },
                    await leader { _ = try await fixture.read([position]) },
                    await leader {
                        _ = try await fixture.log.listOffsets(.with { $0.positions = [position] })
                    },
                    await leader {
                        _ = try await fixture.topics.deleteRecords(
                            .with {
                                $0.topic = Self.topic
                                $0.partition = partition
                            })
                    },
                ]
            }
            #expect(await leaders() == Array(repeating: Self.second, count: 4))
            fixture.broker.disconnected(from: 2)
            #expect(await leaders() == Array(repeating: "", count: 4))
        }
    }

    @Test("a stream of such a client takes what is led here, and names other leaders")
    func stream() async throws {
        try await ClusterFixture.run { fixture in
            try await fixture.log.produceStream { writer in
                for partition in 0..<3 as Range<Int32> {
                    try await writer.write(
                        .with {
                            $0.partition = .named(Self.topic, partition)
                            $0.records = [.with { $0.value = .init("a".utf8) }]
                        })
                }
            } onResponse: { response in
                var errors: [Cordwood_V1_Error] = []
                for try await answer in response.messages { errors.append(answer.error) }
                #expect(errors.map(\.code) == ["", "CW-3006", "CW-3006"])
                #expect(errors.map(\.leaderAddress) == ["", Self.second, Self.second])
            }
        }
    }

    @Test("a topic's description names leaders and replicas")
    func describes() async throws {
        try await ClusterFixture.run { fixture in
            try await fixture.append(["a"], to: Self.topic)
            let partitions = try await fixture.topics.describeTopic(
                .with { $0.name = Self.topic }
            ).partitions
            #expect(
                partitions.map(\.leaderAddress)
                    == [ClusterFixture.address(of: 1), Self.second, Self.second])
            #expect(partitions.map(\.replicas) == [["first"], ["second", "first"], ["second"]])
        }
    }

    @Test("GetServers names all servers, and the leader of the book's topic")
    func servers() async throws {
        try await ClusterFixture.run { fixture in
            let servers = try await fixture.book.getServers(.init()).servers
            #expect(servers.map(\.id) == ["first", "second"])
            #expect(servers.map(\.rpcAddr) == [ClusterFixture.address(of: 1), Self.second])
            #expect(servers.map(\.isLeader) == [false, true])
        }
    }

    @Test("the book's clients write to the leader, and ask it for what a follower lacks")
    func book() async throws {
        try await ClusterFixture.run { fixture in
            let address = await leader {
                _ = try await fixture.book.produce(.with { $0.record.value = .init("a".utf8) })
            }
            #expect(address == Self.second)
            // Only the leader knows whether an offset beyond the follower's log is committed.
            let reader = await leader { _ = try await fixture.book.consume(.init()) }
            #expect(reader == Self.second)
        }
    }

    @Test("each idempotent producer gets an id of its own")
    func producerIDs() async throws {
        try await ClusterFixture.run { fixture in
            var ids: Set<Int64> = []
            for _ in 0..<3 {
                ids.insert(try await fixture.producers.allocateProducerId(.init()).producerID)
            }
            #expect(ids.count == 3)
        }
    }
}
