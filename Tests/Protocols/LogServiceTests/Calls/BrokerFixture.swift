// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GRPCProtobuf
import LogAPI
import Logging
import SimulatedDisk
import SwiftProtobuf

@testable import LogService

/// A broker on an in-memory disk behind the gRPC services, with clients for them.
struct BrokerFixture: Sendable {
    typealias Transport = HTTP2ClientTransport.Posix

    let disk: SimulatedFileSystem
    let broker: Broker
    let servers: ServerRegistry
    let drain: ServiceDrain
    let book: Log_V1_Log.Client<Transport>
    let log: Cordwood_V1_LogService.Client<Transport>
    let producers: Cordwood_V1_ProducerService.Client<Transport>
    let topics: Cordwood_V1_TopicService.Client<Transport>
    let groups: Cordwood_V1_GroupService.Client<Transport>
    let members: Cordwood_V1_MemberService.Client<Transport>
    let cluster: Cordwood_V1_ClusterService.Client<Transport>
    let telemetry: Cordwood_V1_TelemetryService.Client<Transport>
    let access: Cordwood_V1_AccessService.Client<Transport>
    let health: Grpc_Health_V1_Health.Client<Transport>

    /// Runs a test with a server that has the topics `default` (1 partition) and `many` (4).
    static func run(
        _ settings: LogServiceSettings = LogServiceSettings(),
        gossip: any ServerGossip = AbsentGossip(name: "node-1", cluster: "cordwood"),
        _ body: (BrokerFixture) async throws -> Void
    ) async throws {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        var brokerSettings = BrokerSettings()
        brokerSettings.nodeID = "node-1"
        brokerSettings.housekeepingMilliseconds = 10
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: disk, settings: brokerSettings,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
        _ = try await broker.createTopic("default", partitionCount: 1, settings: [:])
        _ = try await broker.createTopic("many", partitionCount: 4, settings: [:])
        try await run(broker, on: disk, settings, gossip: gossip, body)
    }

    /// Runs a test with a server for a broker, which is closed afterwards.
    ///
    /// - Parameter route: The route that the clients give their calls.
    static func run(
        _ broker: Broker, on disk: SimulatedFileSystem,
        _ settings: LogServiceSettings = LogServiceSettings(),
        gossip: any ServerGossip = AbsentGossip(name: "node-1", cluster: "cordwood"),
        route: CallRoute? = nil, _ body: (BrokerFixture) async throws -> Void
    ) async throws {
        var settings = settings
        settings.advertisedAddress = { "127.0.0.1:8400" }
        let servers = ServerRegistry()
        let services = LogServices.make(
            broker: broker, settings: settings, servers: servers, gossip: gossip)
        let result = await Result {
            try await withServer(services.services, route: route) { client in
                try await body(
                    BrokerFixture(
                        disk: disk, broker: broker, servers: servers, drain: services.drain,
                        book: Log_V1_Log.Client(wrapping: client),
                        log: Cordwood_V1_LogService.Client(wrapping: client),
                        producers: Cordwood_V1_ProducerService.Client(wrapping: client),
                        topics: Cordwood_V1_TopicService.Client(wrapping: client),
                        groups: Cordwood_V1_GroupService.Client(wrapping: client),
                        members: Cordwood_V1_MemberService.Client(wrapping: client),
                        cluster: Cordwood_V1_ClusterService.Client(wrapping: client),
                        telemetry: Cordwood_V1_TelemetryService.Client(wrapping: client),
                        access: Cordwood_V1_AccessService.Client(wrapping: client),
                        health: Grpc_Health_V1_Health.Client(wrapping: client)))
                services.drain.begin()
            }
        }
        await broker.close()
        try result.get()
    }

    /// Appends records with these values to a partition, as one batch.
    ///
    /// - Parameter times: The timestamps; the default is the server's time.
    func append(
        _ values: [String], at times: [Int64] = [], to topic: String = "default",
        _ partition: Int32 = 0
    ) async throws {
        var request = Cordwood_V1_ProduceRequest()
        request.partition = .named(topic, partition)
        request.records = values.map { value in .with { $0.value = .init(value.utf8) } }
        for (index, time) in times.enumerated() { request.records[index].timestampMs = time }
        _ = try await log.produce(request)
    }
}

extension Cordwood_V1_TopicPartition {
    /// A partition of a topic.
    static func named(_ topic: String, _ partition: Int32 = 0) -> Self {
        .with {
            $0.topic = topic
            $0.partition = partition
        }
    }
}

extension Cordwood_V1_StartPosition {
    /// A position in a partition.
    static func at(
        _ start: OneOf_Start, of topic: String = "default", _ partition: Int32 = 0
    ) -> Self {
        .with {
            $0.partition = .named(topic, partition)
            $0.start = start
        }
    }
}

/// The status and the stable code that a call fails with; `nil` if it succeeds.
func failure(_ body: () async throws -> Void) async -> (status: RPCError.Code, code: String)? {
    do {
        try await body()
        return nil
    } catch let error as RPCError {
        // Errors of gRPC itself have no details.
        let details = try? error.unpackGoogleRPCStatus()?.details
        return (error.code, details?.first?.errorInfo?.reason ?? "")
    } catch {
        return (.unknown, "\(error)")
    }
}
