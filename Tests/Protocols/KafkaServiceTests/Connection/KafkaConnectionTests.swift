// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import KafkaProtocol
import NIOCore
import NIOEmbedded
import SimulatedDisk
import TestSupport
import Testing

@testable import KafkaService

@Suite("What one connection may hold", .timeLimit(.minutes(10)))
struct KafkaConnectionTests {
    /// Connections without sockets that share a budget.
    private final class Fixture {
        let handlers: RequestHandlers
        let budget: MemoryBudget
        let registry = ConnectionRegistry()
        private var channels: [EmbeddedChannel] = []

        init(_ handlers: RequestHandlers, budget bytes: Int) {
            self.handlers = handlers
            budget = MemoryBudget(limit: bytes)
        }

        /// Creates a connection, and a counter for its reads from the socket.
        func connect() throws -> (EmbeddedChannel, ReadCounter) {
            let counter = ReadCounter()
            let channel = EmbeddedChannel()
            try channel.pipeline.syncOperations.addHandlers([
                counter,
                KafkaConnection(handlers: handlers, budget: budget, registry: registry),
            ])
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
            channels.append(channel)
            return (channel, counter)
        }

        func end() throws {
            for channel in channels { _ = try channel.finish(acceptAlreadyClosed: true) }
        }
    }

    /// Runs a test whose connections all use the current thread.
    private static func run(
        budget: Int, share: Int = 16 << 20, _ body: (Fixture) throws -> Void
    ) async throws {
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: SimulatedFileSystem(modelsPowerCuts: false),
            settings: brokerSettings(), logger: noLogger)
        let handlers = RequestHandlers(
            broker: broker, settings: settings { $0.connectionBytesMax = share },
            logger: noLogger)
        let result = Result {
            let fixture = Fixture(handlers, budget: budget)
            try body(fixture)
            try fixture.end()
            // All reserved bytes were returned.
            #expect(fixture.budget.used == 0 && fixture.budget.waitingCount == 0)
        }
        await broker.close()
        try result.get()
    }

    /// Counts the reads of a connection from its socket.
    private final class ReadCounter: ChannelOutboundHandler {
        typealias OutboundIn = Never
        var count = 0
        func read(context: ChannelHandlerContext) {
            count += 1
            context.read()
        }
    }

    /// The first bytes of a request of this size.
    private static func start(ofRequest size: Int, bytes: Int) -> ByteBuffer {
        var buffer = ByteBuffer()
        buffer.writeInteger(Int32(size - 4))
        buffer.writeRepeatingByte(0, count: bytes - 4)
        return buffer
    }

    /// Whether a connection reads on after receiving bytes.
    private static func readsOn(_ channel: EmbeddedChannel, _ counter: ReadCounter) -> Bool {
        let before = counter.count
        channel.read()
        return counter.count > before
    }

    /// Lets other tasks run; throws when the test's time is over.
    private static func pause() async throws {
        try Task.checkCancellation()
        await Task.yield()
    }

    @Test("a connection that sends and never takes its answers holds no more than its share")
    func unread() async throws {
        try await Self.run(budget: 64 << 20, share: 128 << 10) { fixture in
            let (channel, counter) = try fixture.connect()
            channel.isWritable = false
            let request = Self.start(ofRequest: 64 << 10, bytes: 64 << 10)
            var sent = 0
            while sent < 1 << 20, Self.readsOn(channel, counter) {
                try channel.writeInbound(request)
                sent += 64 << 10
            }
            #expect(sent <= 256 << 10)
        }
    }

    @Test("a client that never pauses between its requests does not fill ever more memory")
    func endlessRequests() async throws {
        try await Self.run(budget: 64 << 20) { fixture in
            let (channel, _) = try fixture.connect()
            let connection = try channel.pipeline.syncOperations.handler(type: KafkaConnection.self)
            // ApiVersions with a long client id.
            let idLength = 10_000
            var request = ByteBuffer()
            request.writeInteger(Int32(10 + idLength))
            request.writeInteger(ApiKey.apiVersions.rawValue)
            request.writeInteger(Int16(0))
            request.writeInteger(Int32(1))
            request.writeInteger(Int16(idLength))
            request.writeRepeatingByte(0x61, count: idLength)
            let size = request.readableBytes
            // Each piece ends in the middle of a request.
            try channel.writeInbound(request.getSlice(at: 0, length: size / 2))
            let piece = ByteBuffer(
                bytes: Array(request.readableBytesView[(size / 2)...])
                    + Array(request.readableBytesView[..<(size / 2)]))
            for _ in 0..<500 { try channel.writeInbound(piece) }
            #expect(connection.received.readableBytes == size / 2)
            #expect(connection.received.storageCapacity <= 4 * size)
            var answerCount = 0
            while try channel.readOutbound(as: ByteBuffer.self) != nil { answerCount += 1 }
            #expect(answerCount == 500)
        }
    }

    @Test("a request larger than a connection's share comes in whole")
    func largeRequest() async throws {
        try await Self.run(budget: 64 << 20, share: 128 << 10) { fixture in
            let (channel, counter) = try fixture.connect()
            try channel.writeInbound(Self.start(ofRequest: 4 << 20, bytes: 1 << 20))
            #expect(Self.readsOn(channel, counter))
        }
    }

    @Test("of requests that together are too large some come in whole while the others wait")
    func partialRequests() async throws {
        try await Self.run(budget: 8 << 20) { fixture in
            var reading: [EmbeddedChannel] = []
            var connections: [(EmbeddedChannel, ReadCounter)] = []
            for _ in 0..<10 {
                let (channel, counter) = try fixture.connect()
                try channel.writeInbound(Self.start(ofRequest: 2 << 20, bytes: 128 << 10))
                connections.append((channel, counter))
                if Self.readsOn(channel, counter) { reading.append(channel) }
            }
            // Large requests get half of the budget.
            #expect(reading.count == 2 && fixture.budget.waitingCount == 8)
            for channel in reading {
                // Connections that may read are never stopped in the middle of a request.
                for _ in 0..<14 {
                    var more = ByteBuffer()
                    more.writeRepeatingByte(0, count: 128 << 10)
                    try channel.writeInbound(more)
                    let counter = try #require(connections.first { $0.0 === channel }?.1)
                    #expect(Self.readsOn(channel, counter))
                }
            }
            // When these connections close, the others continue by themselves.
            let waiting = connections.filter { connection in
                !reading.contains { $0 === connection.0 }
            }
            let before = waiting.map(\.1.count)
            for channel in reading { _ = try channel.finish(acceptAlreadyClosed: true) }
            for (channel, _) in waiting { channel.embeddedEventLoop.run() }
            #expect(zip(waiting, before).contains { $0.0.1.count > $0.1 })
        }
    }

    @Test("what a closed connection held is counted no more")
    func closed() async throws {
        try await Self.run(budget: 1 << 20) { fixture in
            let (channel, counter) = try fixture.connect()
            try channel.writeInbound(Self.start(ofRequest: 700 << 10, bytes: 100 << 10))
            #expect(Self.readsOn(channel, counter))
            #expect(fixture.budget.used == 700 << 10)
            _ = try channel.finish()
            #expect(fixture.budget.used == 0)
        }
    }

    @Test("a produce request is not given up before its timeout")
    func produceTimeout() async throws {
        let disk = GatedDisk()
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: disk, settings: brokerSettings(), logger: noLogger)
        _ = try await broker.createTopic(
            "t", partitionCount: 1, settings: ["durability": "fsync"])
        let handlers = RequestHandlers(broker: broker, settings: settings(), logger: noLogger)
        // The broker's threads answer, which an `EmbeddedEventLoop` forbids.
        let loop = NIOAsyncTestingEventLoop()
        try await disk.syncs.holding { try await Self.checkTimeout(handlers, on: loop) }
        await broker.close()
        await loop.shutdownGracefully()
    }

    /// Sends a batch that is not synced, late in a second of the registry's clock.
    private static func checkTimeout(
        _ handlers: RequestHandlers, on loop: NIOAsyncTestingEventLoop
    ) async throws {
        let channel = NIOAsyncTestingChannel(loop: loop)
        let registry = try await loop.executeInContext {
            let registry = ConnectionRegistry()
            registry.begin(on: loop, logger: noLogger)
            try channel.pipeline.syncOperations.addHandler(
                KafkaConnection(
                    handlers: handlers, budget: MemoryBudget(limit: 1 << 20),
                    registry: registry))
            return NIOLoopBound(registry, eventLoop: loop)
        }
        try await channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1))
        await loop.advanceTime(by: .milliseconds(900))
        var request = ProduceFetchTests.produce("t", batch(["late"]))
        request.timeoutMs = 1500
        try await channel.writeInbound(
            ByteBuffer(bytes: KafkaTestClient.Session.frame(.produce, 7, request, 1)))
        await loop.advanceTime(by: .milliseconds(1499))
        #expect(try await channel.readOutbound(as: ByteBuffer.self) == nil)
        await loop.advanceTime(by: .seconds(2))
        #expect(try await channel.readOutbound(as: ByteBuffer.self) != nil)
        try await loop.executeInContext { registry.value.end() }
        _ = try await channel.finish(acceptAlreadyClosed: true)
    }

    @Test("a connection that is not read from notices that its peer has gone")
    func peerGone() async throws {
        // No other request fits beside this one, so the other connection has to wait.
        try await withListener(settings { $0.serverBytesMax = 256 << 10 }) { listener, broker in
            let budget = listener.budget
            try await KafkaTestClient.connect(to: listener) { client in
                let size = 200 << 10
                try await client.send(
                    frame: Array(buffer: Self.start(ofRequest: size, bytes: 130 << 10)))
                while budget.used < size { try await Self.pause() }
                try await KafkaTestClient.connect(to: listener) { held in
                    try await held.send(
                        frame: Array(buffer: Self.start(ofRequest: size, bytes: 130 << 10)))
                    while budget.waitingCount == 0 { try await Self.pause() }
                }
                while budget.waitingCount > 0 { try await Self.pause() }
            }
        }
    }
}
