// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import LogAPI
import SwiftProtobuf
import Synchronization
import Testing

@testable import LogService

@Suite("Telemetry", .timeLimit(.minutes(10)))
struct TelemetryServiceTests {
    @Test("figures have the server, its topics and its times")
    func stats() async throws {
        try await BrokerFixture.run { fixture in
            try await fixture.append(["a", "b"], to: "many", 2)
            let response = try await fixture.telemetry.getFigures(.init())
            #expect(response.missingServers.isEmpty)
            let server = try #require(response.servers.first)
            #expect(server.name == "node-1")
            #expect(server.memoryBytes > 1 << 20)
            #expect(server.disk == "ok")
            #expect(server.topics.map(\.topic) == ["default", "many"])
            #expect(server.topics.map(\.recordsIn) == [0, 2])
            let times = Dictionary(uniqueKeysWithValues: server.durations.map { ($0.name, $0) })
            let produce = try #require(times["produce"])
            #expect(produce.count >= 1)
            #expect(produce.counts.reduce(0) { $0 + $1.count } == produce.count)
            #expect(try #require(times["sync"]).sumSeconds <= produce.sumSeconds)
        }
    }

    @Test("the storage of a topic has its segments and replicas")
    func storage() async throws {
        try await BrokerFixture.run { fixture in
            try await fixture.append(["a", "b"], at: [5, 7], to: "many", 2)
            let response = try await fixture.telemetry.describeStorage(.with { $0.topic = "many" })
            #expect(response.partitions.map(\.partition) == [0, 1, 2, 3])
            let partition = response.partitions[2]
            #expect(partition.highWatermark == 2)
            #expect(partition.segments.map(\.lastTimeMs) == [7])
            #expect(partition.replicas.map(\.role) == ["leader"])
            let missing = await failure {
                _ = try await fixture.telemetry.describeStorage(.with { $0.topic = "nope" })
            }
            #expect(missing?.status == .notFound)
        }
    }

    @Test("the level of the log is set, if it is the server's")
    func logLevel() async throws {
        let levels = Mutex<[String]>([])
        var settings = LogServiceSettings()
        settings.setLogLevel = { level in
            guard level == "debug" else { return false }
            levels.withLock { $0.append(level) }
            return true
        }
        try await BrokerFixture.run(settings) { fixture in
            let response = try await fixture.telemetry.setLogLevel(.with { $0.level = "debug" })
            #expect(response.servers == [1])
            let unknown = await failure {
                _ = try await fixture.telemetry.setLogLevel(.with { $0.level = "loud" })
            }
            #expect(unknown?.status == .invalidArgument)
        }
        #expect(levels.withLock { $0 } == ["debug"])
        try await BrokerFixture.run { fixture in
            let refused = await failure {
                _ = try await fixture.telemetry.setLogLevel(.with { $0.level = "debug" })
            }
            #expect(refused?.status == .invalidArgument)
        }
    }
}
