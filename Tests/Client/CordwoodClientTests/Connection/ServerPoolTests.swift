// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import CordwoodClient

@Suite("Clients of a cluster", .timeLimit(.minutes(10)))
struct ServerPoolTests {
    @Test("a single record goes to the leader that another server names")
    func followsRefusal() async throws {
        let log = FakeLog(topic: "t", partitionCount: 2)
        try await withFakeCluster(log, leaders: [1, 2]) { cluster, _ in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[0])) { client in
                for partition in 0..<2 {
                    try await client.produce("t", value: "a", partition: partition)
                    #expect(try log.texts(partition) == ["a"])
                }
            }
        }
    }

    @Test("a record waits while its partition has no leader")
    func waitsForLeader() async throws {
        let log = FakeLog(topic: "t")
        try await withFakeCluster(log, leaders: [nil]) { cluster, _ in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[0])) { client in
                async let metadata = client.produce("t", value: "a", partition: 0)
                // Any order of these two is fine.
                cluster.setLeader(2)
                let offset = try await metadata.offset
                #expect(offset == 0)
            }
        }
    }

    @Test("the servers of the cluster are learned from the first that answers")
    func learnsServers() async throws {
        let log = FakeLog(topic: "t")
        try await withFakeCluster(log) { cluster, servers in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[0])) { client in
                _ = try await client.listTopics()
                while client.servers.isSingle { await Task.yield() }
                await servers[0].kill()
                #expect(try await client.listTopics().map(\.name) == ["t"])
            }
        }
    }

    @Test(
        "after a loss the configured address, which may be a load balancer, gets one more attempt",
        arguments: [1, 2])
    func returnsToConfigured(_ lossCount: Int) async throws {
        try await withFakeCluster(FakeLog(topic: "t")) { cluster, _ in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[0])) { client in
                _ = try await client.listTopics()
                while client.servers.isSingle { await Task.yield() }
                var called: [String] = []
                try await client.servers.read { (server, _) async throws -> Void in
                    called.append(server.address.description)
                    if called.count <= lossCount { throw CordwoodError(.shuttingDown, "stopping") }
                }
                #expect(called == [0, 0, 1].prefix(lossCount + 1).map { cluster.addresses[$0] })
            }
        }
    }

    @Test("when the first configured server is down, the next one is called")
    func firstIsDown() async throws {
        let log = FakeLog(topic: "t")
        try await withFakeCluster(log, leaders: [2]) { cluster, servers in
            await servers[0].kill()
            let configuration = CordwoodClient.Configuration(
                servers: Array(cluster.addresses[0...1]))
            try await CordwoodClient.withClient(configuration) { client in
                let offset = try await client.produce("t", value: "a").offset
                #expect(offset == 0)
            }
        }
    }

    @Test("a producer goes on at the next leader, and each record is stored once, in order")
    func producerGoesOn() async throws {
        let log = FakeLog(topic: "t", partitionCount: 2)
        let texts = (0..<300).map { "\($0)" }
        try await withFakeCluster(log, leaders: [0, 1]) { cluster, servers in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[0])) { client in
                try await client.withProducer("t", .init(linger: .zero)) { producer in
                    for (number, text) in texts.enumerated() {
                        if number == 100 { log.plan(.append, .appendAndHangUp) }
                        if number == 200 {
                            while client.servers.isSingle { await Task.yield() }
                            cluster.setLeader(nil, of: 0)
                            await servers[0].kill()
                        }
                        if number == 250 { cluster.setLeader(2, of: 0) }
                        try await producer.send(Record(text), to: 0)
                        try await producer.send(Record(text), to: 1)
                    }
                }
            }
        }
        #expect(try log.texts(0) == texts)
        #expect(try log.texts(1) == texts)
    }

    @Test("a consumer goes on at the next leader, from where it was")
    func consumerGoesOn() async throws {
        let log = FakeLog(topic: "t", partitionCount: 2)
        try await withFakeCluster(log, leaders: [0, 1]) { cluster, servers in
            try await CordwoodClient.withClient(.init(server: cluster.addresses[1])) { client in
                try await client.withConsumer("t", follow: true) { consumer in
                    var records = consumer.makeAsyncIterator()
                    for number in 0..<20 {
                        if number == 10 {
                            await servers[0].kill()
                            cluster.setLeader(2, of: 0)
                        }
                        for partition in 0..<2 {
                            // A call that was lost with the server is not repeated by itself.
                            while await Self.isLost({
                                try await client.produce(
                                    "t", value: "\(number)", partition: partition)
                            }) {}
                            let record = try await records.next()
                            #expect(record?.text == "\(number)")
                            #expect(record?.partition == partition)
                        }
                    }
                }
            }
        }
    }

    private static func isLost(_ call: () async throws -> RecordMetadata) async -> Bool {
        do {
            _ = try await call()
            return false
        } catch {
            return (error as? CordwoodError)?.code == .unreachable
        }
    }
}
