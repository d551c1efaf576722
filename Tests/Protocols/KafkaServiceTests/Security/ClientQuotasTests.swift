// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import KafkaProtocol
import Testing

@testable import KafkaService

@Suite("Quotas over Kafka's protocol", .timeLimit(.minutes(10)))
struct ClientQuotasTests {
    private typealias Entry = AlterClientQuotasRequest.EntryData

    private static func entry(
        _ entity: [(String, String?)], _ changes: [(String, Double?)]
    ) -> Entry {
        var entry = Entry()
        entry.entity = entity.map { type, name in
            var part = AlterClientQuotasRequest.EntityData()
            part.entityType = type
            part.entityName = name
            return part
        }
        entry.ops = changes.map { key, value in
            var change = AlterClientQuotasRequest.OpData()
            change.key = key
            change.value = value ?? 0
            change.remove = value == nil
            return change
        }
        return entry
    }

    private static func alter(
        _ fixture: AdminFixture, _ entries: [Entry], version: Int16 = 1, validateOnly: Bool = false
    ) async throws -> [KafkaErrorCode] {
        var request = AlterClientQuotasRequest()
        request.entries = entries
        request.validateOnly = validateOnly
        let response: AlterClientQuotasResponse = try await fixture.call(
            request, version: version
        ) { $0.alterClientQuotas }
        #expect(response.entries.map { $0.entity.count } == entries.map { $0.entity.count })
        return response.entries.map(\.errorCode)
    }

    /// The quotas that a request selects, as text.
    private static func describe(
        _ fixture: AdminFixture, _ parts: [(type: String, match: Int8, name: String?)],
        isStrict: Bool = false, version: Int16 = 1
    ) async throws -> [String] {
        var request = DescribeClientQuotasRequest()
        request.strict = isStrict
        request.components = parts.map { part in
            var component = DescribeClientQuotasRequest.ComponentData()
            component.entityType = part.type
            component.matchType = part.match
            component.match = part.name
            return component
        }
        let response: DescribeClientQuotasResponse = try await fixture.call(
            request, version: version
        ) { $0.describeClientQuotas }
        guard response.errorCode == .none else { return ["error \(response.errorCode.rawValue)"] }
        return (response.entries ?? []).map { entry in
            let names = entry.entity.map { "\($0.entityType)=\($0.entityName ?? "-")" }
            let values = entry.values.map { "\($0.key)=\(Int($0.value))" }
            return (names + values).joined(separator: " ")
        }
    }

    @Test("are set, selected and removed as in Kafka", arguments: ApiKey.alterClientQuotas.versions)
    func quotas(version: Int16) async throws {
        let fixture = try AdminFixture()
        let (bob, all) = (("user", "bob" as String?), ("client-id", nil as String?))
        let entries = [
            Self.entry([bob], [("producer_byte_rate", 10), ("consumer_byte_rate", 20)]),
            Self.entry([bob, all], [("producer_byte_rate", 30)]),
            Self.entry([("ip", "10.0.0.1")], [("connection_creation_rate", 5)]),
        ]
        #expect(
            try await Self.alter(fixture, entries, version: version, validateOnly: true)
                == [.none, .none, .none])
        #expect(fixture.broker.quotas.isEmpty)
        #expect(
            try await Self.alter(fixture, entries, version: version) == [.none, .none, .none])
        let lines = [
            "ip=10.0.0.1 connection_creation_rate=5",
            "user=bob producer_byte_rate=10 consumer_byte_rate=20",
            "user=bob client-id=- producer_byte_rate=30",
        ]
        func found(
            _ parts: [(String, Int8, String?)], isStrict: Bool = false
        ) async throws -> [String] {
            try await Self.describe(fixture, parts, isStrict: isStrict, version: version)
        }
        #expect(try await found([]) == lines)
        #expect(try await found([("user", 0, "bob")]) == Array(lines[1...]))
        #expect(try await found([("user", 0, "bob")], isStrict: true) == [lines[1]])
        #expect(try await found([("client-id", 1, nil)]) == [lines[2]])
        #expect(try await found([("ip", 2, nil)]) == [lines[0]])
        #expect(try await found([("user", 0, "eve")]) == [])
        #expect(try await found([("user", 0, nil)]) == ["error 42"])
        #expect(try await found([("planet", 2, nil)]) == ["error 42"])
        #expect(try await found([("user", 2, nil), ("user", 2, nil)]) == ["error 42"])

        let removal = Self.entry([bob], [("producer_byte_rate", nil), ("consumer_byte_rate", nil)])
        #expect(try await Self.alter(fixture, [removal], version: version) == [.none])
        #expect(try await found([("user", 0, "bob")]) == [lines[2]])
    }

    @Test("that make no sense are refused, and do not stop the others")
    func refusals() async throws {
        let fixture = try AdminFixture()
        let bob = ("user", "bob" as String?)
        let rate = ("producer_byte_rate", 10.0 as Double?)
        let errors = try await Self.alter(
            fixture,
            [
                Self.entry([bob], [rate]), Self.entry([bob], [rate]),
                Self.entry([("user", "")], [rate]), Self.entry([("user", "*")], [rate]),
                Self.entry([], [rate]), Self.entry([("planet", "earth")], [rate]),
                Self.entry([("client-id", "a"), ("client-id", "b")], [rate]),
                Self.entry([("client-id", "a")], [rate, rate]),
                Self.entry([("client-id", "b")], [("request_percentage", 10)]),
                Self.entry([("client-id", "c")], [("producer_byte_rate", 0.5)]),
                Self.entry([("client-id", "d")], [("producer_byte_rate", -1)]),
                Self.entry([("client-id", "e")], [("producer_byte_rate", .nan)]),
                Self.entry([("client-id", "f")], [("producer_byte_rate", 1e300)]),
                Self.entry([("ip", "10.0.0.1")], [rate]),
            ])
        #expect(errors == [.none] + Array(repeating: .invalidRequest, count: 13))
        #expect(fixture.broker.quotas.count == 1)
    }

    @Test("slow down a client that writes or reads too much, and refuse nothing")
    func throttling() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            // Twelve seconds of the quota at once: one to two seconds more than allowed.
            let sent = batch([String(repeating: "x", count: 12_000)])
            let subject = QuotaSubject(clientID: "test")
            try await broker.changeQuotas(
                [.producedBytes, .consumedBytes].map { ClientQuota(subject, $0, limit: 1000) })
            try await KafkaTestClient.connect(to: listener) { session in
                let clock = ContinuousClock()
                let begin = clock.now
                let produced: ProduceResponse = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", sent))
                #expect(try ProduceFetchTests.row(produced).errorCode == .none)
                #expect((900...2100).contains(produced.throttleTimeMs))
                let fetched: FetchResponse = try await session.ask(
                    .fetch, 11, ProduceFetchTests.fetch("t", from: 0))
                #expect(clock.now - begin >= .milliseconds(produced.throttleTimeMs))
                #expect(try ProduceFetchTests.row(fetched).errorCode == .none)
                let records = try ProduceFetchTests.row(fetched).records
                #expect(ProduceFetchTests.byteCount(records) == sent.count)
                #expect((900...2100).contains(fetched.throttleTimeMs))
                let _: ApiVersionsResponse = try await session.ask(
                    .apiVersions, 0, ApiVersionsRequest())
                let pauses = produced.throttleTimeMs + fetched.throttleTimeMs
                #expect(clock.now - begin >= .milliseconds(pauses))
            }
        }
    }

    @Test("hold back the first request of one connection too many")
    func connections() async throws {
        try await withListener { listener, broker in
            try await broker.changeQuotas([
                ClientQuota(QuotaSubject(address: "127.0.0.1"), .connections, limit: 1)
            ])
            let clock = ContinuousClock()
            let begin = clock.now
            for _ in 0..<12 {
                try await KafkaTestClient.connect(to: listener) { session in
                    let _: ApiVersionsResponse = try await session.ask(
                        .apiVersions, 0, ApiVersionsRequest())
                }
            }
            #expect(clock.now - begin >= .milliseconds(500))
        }
    }
}
