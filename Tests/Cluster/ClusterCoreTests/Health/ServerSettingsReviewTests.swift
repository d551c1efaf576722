// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import ClusterCore

@Suite("Settings across servers")
struct ServerSettingsReviewTests {
    private struct Server {
        var kafka: String?
        var rack = ""
        var settings: KeyValuePairs<String, String> = [:]
        var isUp = true
        var named: [NamedListener] = []
    }

    private func problems(_ servers: Server..., topic: [TopicOverride] = []) -> [ClusterProblem] {
        var state = cluster(of: servers.count)
        var answers: [UInt32: ClusterSurvey.Answer] = [:]
        for (number, server) in zip(UInt32(1)..., servers) {
            var start = ServerStart(
                incarnation: 1, mark: 1, peersAddress: "", grpcAddress: "10.0.0.\(number):8400",
                kafkaAddress: server.kafka ?? "10.0.0.\(number):9092", rack: server.rack,
                release: "1", featureLevel: 1)
            start.namedListeners = server.named
            state.apply(.server(.start(number, start)))
            var report = ServerReport(time: 0)
            report.sharedSettings = server.settings.map { TopicOverride(name: $0, value: $1) }
            if server.isUp { answers[number] = ClusterSurvey.Answer(report) }
        }
        state.apply(
            .topic(
                .create(
                    id: TopicID(high: 1, low: 1), name: "orders",
                    partitions: [ReplicaSet(voters: [1])], settings: topic)))
        let survey = ClusterSurvey(
            asker: 1, cluster: state, connected: Set(answers.keys), answers: answers)
        return ServerSettingsReview(of: survey).problems
    }

    @Test("one address of two running servers is an error, that of a lost one is free")
    func sameAddress() {
        let found = problems(Server(kafka: "LB:9092"), Server(), Server(kafka: "lb:9092"))
        #expect(found.map(\.kind) == [.sameAddress])
        #expect(found.first?.servers == [1, 3] && found.first?.isWarning == false)
        #expect(problems(Server(kafka: "a:1"), Server(kafka: "a:1", isUp: false)).isEmpty)
    }

    @Test(
        "a local or missing address is named only beside a better one",
        arguments: ["", "127.0.0.1:9092", "localhost:9092", "[::1]:9092", "0.0.0.0:9092"])
    func unreachable(_ address: String) {
        let found = problems(Server(), Server(kafka: address))
        #expect(found.map(\.kind) == [.unreachableAddress])
        #expect(found.first?.servers == [2])
        let alike = address.isEmpty ? "" : "127.0.0.2:9092"
        #expect(problems(Server(kafka: alike), Server(kafka: address)).isEmpty)
    }

    @Test("a named listener is registered by all servers, each with its own address")
    func namedListeners() {
        func server(_ address: String?) -> Server {
            Server(
                settings: ["listen.kafka.named.out.sasl.mechanisms": ""],
                named: address.map { [NamedListener(name: "out", address: $0)] } ?? [])
        }
        #expect(problems(server("a:1"), server("b:1")).isEmpty)
        #expect(problems(server("a:1"), server("a:1")).map(\.kind) == [.sameAddress])
        #expect(problems(server("a:1"), Server(), server(nil)).map(\.servers) == [[2, 3]])
        #expect(problems(server(nil), Server()).map(\.servers) == [[1]])
        #expect(problems(server(nil)).isEmpty)
    }

    @Test("racks are set on all servers or on none")
    func racks() {
        #expect(problems(Server(rack: "a"), Server(), Server()).map(\.servers) == [[2, 3]])
        #expect(problems(Server(rack: "a"), Server(rack: "b")).isEmpty)
    }

    @Test("a shared setting is compared between the servers that report it")
    func differing() {
        let found = problems(
            Server(settings: ["x": "a"]), Server(settings: ["x": ""]), Server(settings: ["x": "a"]))
        #expect(
            found.map(\.message)
                == ["x differs between servers: a on servers 1 and 3; not set on server 2"])
        #expect(problems(Server(settings: ["x": "a"]), Server()).isEmpty)
    }

    @Test("limits.record may differ as long as no topic exceeds it")
    func recordLimit() {
        let (small, large) = (
            Server(settings: ["limits.record": "64KiB"]),
            Server(settings: ["limits.record": "8MiB"])
        )
        func limit(_ bytes: Int) -> [TopicOverride] {
            [TopicOverride(name: "max.message.bytes", value: "\(bytes)")]
        }
        #expect(problems(large, small).isEmpty)
        #expect(problems(large, small, topic: limit(65_536)).isEmpty)
        let found = problems(large, small, topic: limit(65_537))
        #expect(found.map(\.servers) == [[2]])
        #expect(found.first?.message.contains("orders") == true)
    }
}
