// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import SimulatedDisk
import Testing

@testable import Agent

@Suite("Nodes that form a cluster", .serialized, .timeLimit(.minutes(10)))
struct ClusterTests {
    @Test("a new cluster's topics have a replica on each of three servers, and one leader")
    func replicates() async throws {
        try await TestCluster.run(3) {
            $0.foundingServers = 3
        } _: { cluster in
            _ = try await cluster.node(2).broker.createTopic(
                "orders", partitionCount: 2, settings: [:])
            for (topic, partition) in [("orders", 0), ("orders", 1), ("default", 0)] {
                let leader = try await cluster.leader(of: topic, partition)
                for number in 1...3 {
                    try await cluster.wait("server \(number) knows the leader of \(topic)") {
                        let broker = try await $0.node(number).broker
                        guard let id = try? broker.topic(topic).topicID else { return false }
                        let leadership = broker.leadership(of: id, partition: partition)
                        return leadership?.leader == UInt32(leader)
                            && leadership?.inSync.sorted() == [1, 2, 3]
                    }
                }
            }
            for text in ["a", "b", "c"] { try await cluster.append(text, to: "orders") }
            for number in 1...3 {
                try await cluster.wait("server \(number) has the records") {
                    try await $0.texts(of: "orders", on: number) == ["a", "b", "c"]
                }
                let servers = try await cluster.node(number).broker.servers
                #expect(servers.map(\.number) == [1, 2, 3])
                #expect(servers.map(\.name) == ["server-1", "server-2", "server-3"])
                let node = try await cluster.node(number)
                let own = servers[number - 1]
                #expect(own.grpcAddress == node.grpcAddress.description)
                #expect(own.kafkaAddress == node.kafkaAddress?.description)
            }
        }
    }

    @Test("when a leader dies another one goes on, with every acknowledged record")
    func leaderDies() async throws {
        try await TestCluster.run(3) { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            var sent: [String] = []
            func send() async throws {
                for _ in 0..<20 {
                    sent.append("\(sent.count)")
                    try await cluster.append(sent[sent.count - 1], to: "orders")
                }
            }
            try await send()
            let first = try await cluster.leader(of: "orders")
            await cluster.crash(first)
            try await send()
            #expect(try await cluster.leader(of: "orders") != first)

            try await cluster.start(first)
            try await send()
            for number in 1...3 {
                try await cluster.wait("server \(number) has caught up") {
                    // A record may be there twice if its first acknowledgement was lost.
                    let texts = try await $0.texts(of: "orders", on: number)
                    return Set(texts) == Set(sent)
                }
            }
        }
    }

    @Test("one server with records grows to three, of which the others go on without it")
    func grows() async throws {
        try await TestCluster.run(1) { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            var sent: [String] = []
            func send() async throws {
                for _ in 0..<10 {
                    sent.append("\(sent.count)")
                    try await cluster.append(sent[sent.count - 1], to: "orders")
                }
            }
            try await send()
            for number in 2...3 {
                try await cluster.start(number)
                try await send()
            }
            for number in 1...3 {
                try await cluster.wait("server \(number) has all records") {
                    // A server that has just joined may not know the topic yet.
                    let texts = try? await $0.texts(of: "orders", on: number)
                    return texts.map(Set.init) == Set(sent)
                }
            }
            try await cluster.wait("all replicas have their votes") {
                let broker = try await $0.node(2).broker
                let id = try broker.topic("orders").topicID
                return broker.leadership(of: id, partition: 0)?.replicas.count == 3
                    && broker.movingPartitionCount == 0
            }
            await cluster.crash(1)
            try await send()
            try await cluster.wait("server 2 has the new records") {
                try await Set($0.texts(of: "orders", on: 2)) == Set(sent)
            }
        }
    }

    @Test("servers that come back at other addresses find each other")
    func moved() async throws {
        try await TestCluster.run(3) { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            try await cluster.append("before", to: "orders")
            for number in 1...3 { try await cluster.stop(number) }
            for number in 1...3 { try await cluster.start(number, isMoved: true) }
            try await cluster.append("after", to: "orders")
            for number in 1...3 {
                try await cluster.wait("server \(number) has both records") {
                    try await $0.texts(of: "orders", on: number) == ["before", "after"]
                }
            }
        }
    }

    @Test("the data of a cluster's server is not opened without the cluster")
    func alone() async throws {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try await withNode(on: disk) {
            $0.listen.peersAddress = ListenAddress(host: "127.0.0.1", port: 0)
        } _: { node in
            #expect(node.broker.servers.map(\.number) == [1])
            #expect(node.broker.topics.filter { !$0.isInternal }.map(\.name) == ["default"])
        }
        let fault = await #expect(throws: Fault.self) { try await withNode(on: disk) { _ in } }
        #expect(fault?.code == .dataDirectoryUnusable)
        #expect(fault?.hint?.contains("--peers") == true)
    }
}
