// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import LogAPI
import SwiftProtobuf
import Testing

@testable import Agent

@Suite("gRPC calls to any server of a cluster", .serialized, .timeLimit(.minutes(10)))
struct AnyServerTests {
    private typealias Client = GRPCClient<HTTP2ClientTransport.Posix>

    private static let topic = "orders"
    private static let partitions = (0..<3).map { number in
        Cordwood_V1_TopicPartition.with {
            $0.topic = topic
            $0.partition = Int32(number)
        }
    }

    /// Makes a call at each server in turn, again while a partition or group has no leader.
    private func atEach(
        of cluster: TestCluster, _ what: String,
        _ call: @escaping @Sendable (Int, Client) async throws -> Void
    ) async throws {
        for number in 1...3 {
            let address = try await cluster.node(number).grpcAddress
            try await withGRPCClient(
                transport: .http2NIOPosix(
                    target: .ipv4(address: address.host, port: address.port),
                    transportSecurity: .plaintext)
            ) { client in
                try await cluster.wait("server \(number) answers \(what)") { _ in
                    do {
                        try await call(number, client)
                        return true
                    } catch let error as RPCError where error.code == .unavailable {
                        return false
                    }
                }
            }
        }
    }

    private func run(_ body: (TestCluster) async throws -> Void) async throws {
        try await TestCluster.run(3) { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                Self.topic, partitionCount: 3, settings: [:])
            try await body(cluster)
        }
    }

    @Test("each server takes, reads and deletes the records of partitions that others lead")
    func records() async throws {
        try await run { cluster in
            try await atEach(of: cluster, "Produce") { number, client in
                let log = Cordwood_V1_LogService.Client(wrapping: client)
                for partition in Self.partitions {
                    _ = try await log.produce(
                        .with {
                            $0.partition = partition
                            $0.records = [.with { $0.value = .init("\(number)".utf8) }]
                        })
                }
            }
            try await atEach(of: cluster, "ProduceStream") { number, client in
                let log = Cordwood_V1_LogService.Client(wrapping: client)
                let offsets = try await log.produceStream { writer in
                    for index in 0..<30 {
                        try await writer.write(
                            .with {
                                $0.partition = Self.partitions[index % 3]
                                $0.records = [.with { $0.value = .init("s\(number)".utf8) }]
                            })
                    }
                } onResponse: { response in
                    var offsets: [Int64] = []
                    for try await answer in response.messages { offsets.append(answer.baseOffset) }
                    return offsets
                }
                #expect(offsets.count == 30)
                for first in 0..<3 {
                    let own = stride(from: first, to: offsets.count, by: 3).map { offsets[$0] }
                    #expect(own == own.sorted() && Set(own).count == own.count)
                }
            }
            try await atEach(of: cluster, "Consume") { _, client in
                let read = try await read(client)
                #expect(read == Array(repeating: ["1", "2", "3", "s1", "s2", "s3"], count: 3))
            }
            try await atEach(of: cluster, "DeleteRecords") { number, client in
                let topics = Cordwood_V1_TopicService.Client(wrapping: client)
                let answer = try await topics.deleteRecords(
                    .with {
                        $0.topic = Self.topic
                        $0.beforeOffset = Int64(number)
                    })
                #expect(answer.logStartOffset == Int64(number))
            }
        }
    }

    /// The different values in each partition, read by one call.
    private func read(_ client: Client) async throws -> [[String]] {
        let log = Cordwood_V1_LogService.Client(wrapping: client)
        let positions = Self.partitions.map { partition in
            Cordwood_V1_StartPosition.with {
                $0.partition = partition
                $0.earliest = .init()
            }
        }
        let found = try await log.listOffsets(.with { $0.positions = positions })
        #expect(found.results.map(\.partition) == Self.partitions)
        #expect(found.results.allSatisfy { $0.highWatermark >= 33 })
        return try await log.consume(.with { $0.positions = positions }) { response in
            var values = Array(repeating: Set<String>(), count: 3)
            for try await message in response.messages {
                for record in message.records {
                    values[Int(message.partition.partition)].insert(
                        String(decoding: record.value, as: UTF8.self))
                }
            }
            return values.map { $0.sorted() }
        }
    }

    @Test("each server takes the records of the book's clients")
    func book() async throws {
        try await run { cluster in
            try await atEach(of: cluster, "log.v1") { _, client in
                let book = Log_V1_Log.Client(wrapping: client)
                let first = try await book.produce(.with { $0.record.value = .init("a".utf8) })
                let offsets = try await book.produceStream { writer in
                    for _ in 0..<10 {
                        try await writer.write(.with { $0.record.value = .init("b".utf8) })
                    }
                } onResponse: { response in
                    var offsets: [UInt64] = []
                    for try await answer in response.messages { offsets.append(answer.offset) }
                    return offsets
                }
                #expect(offsets == (1...10).map { first.offset + $0 })
            }
        }
    }

    @Test("each server answers for groups that others coordinate")
    func groups() async throws {
        let names = (0..<8).map { "group-\($0)" }
        try await run { cluster in
            try await atEach(of: cluster, "ResetOffsets") { _, client in
                let groups = Cordwood_V1_GroupService.Client(wrapping: client)
                for name in names {
                    let answer = try await groups.resetOffsets(
                        .with {
                            $0.group = name
                            $0.topics = [.with { $0.topic = Self.topic }]
                            $0.earliest = .init()
                        })
                    #expect(answer.resets.count == 3)
                }
            }
            try await atEach(of: cluster, "ListGroups") { _, client in
                let groups = Cordwood_V1_GroupService.Client(wrapping: client)
                let listed = try await groups.listGroups(.init()).groups
                #expect(listed.map(\.name) == names)
                for group in listed {
                    let described = try await groups.describeGroup(.with { $0.group = group.name })
                    #expect(described.group.coordinator == group.coordinator)
                    #expect(described.offsets.count == 3)
                }
            }
        }
    }
}
