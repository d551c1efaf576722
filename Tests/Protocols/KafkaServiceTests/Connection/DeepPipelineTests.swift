// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import KafkaProtocol
import NIOCore
import NIOEmbedded
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import KafkaService

@Suite("A producer that is far ahead of its responses", .timeLimit(.minutes(10)))
struct DeepPipelineTests {
    /// If each request looked at all earlier ones, the test would take hours.
    private static let count: Int32 = 100_000

    private static func produceRequests() -> ByteBuffer {
        let records = batch(["a"])
        var buffer = ByteBuffer()
        for id in 0..<count {
            buffer.writeInteger(Int32(37 + records.count))
            // The header without a client id; no transaction, acks=1, and a timeout.
            buffer.writeMultipleIntegers(ApiKey.produce.rawValue, Int16(3), id, Int16(-1))
            buffer.writeMultipleIntegers(Int16(-1), Int16(1), Int32.max)
            // Partition 0 of the topic "t".
            buffer.writeMultipleIntegers(Int32(1), Int16(1), UInt8(ascii: "t"), Int32(1), Int32(0))
            buffer.writeInteger(Int32(records.count))
            buffer.writeBytes(records)
        }
        return buffer
    }

    @Test("causes work that is linear in its requests")
    func linear() async throws {
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: SimulatedFileSystem(modelsPowerCuts: false),
            settings: brokerSettings(), logger: noLogger)
        _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
        let handlers = RequestHandlers(broker: broker, settings: settings(), logger: noLogger)
        let channel = try await NIOAsyncTestingChannel { channel in
            try channel.pipeline.syncOperations.addHandler(
                KafkaConnection(
                    handlers: handlers, budget: MemoryBudget(limit: 1 << 30),
                    registry: ConnectionRegistry()))
        }
        try await channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1))
        // The event loop takes all requests of one read before it sends any response.
        try await channel.writeInbound(Self.produceRequests())
        var responses = ByteBuffer()
        for id in 0..<Self.count {
            var response = responses.readLengthPrefixedSlice(as: Int32.self)
            while response == nil {
                responses.writeImmutableBuffer(try await channel.waitForOutboundWrite())
                response = responses.readLengthPrefixedSlice(as: Int32.self)
            }
            try #require(response?.readInteger() == id)
        }
        #expect(try broker.partition("t", 0).highWatermark == Offset(Int64(Self.count)))
        _ = try await channel.finish()
        await broker.close()
    }
}
