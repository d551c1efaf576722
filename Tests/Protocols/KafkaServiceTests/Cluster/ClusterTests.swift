// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import BrokerSupport
import KafkaProtocol
import Testing

@testable import KafkaService

@Suite("A server of a cluster, for Kafka's clients", .timeLimit(.minutes(10)))
struct ClusterTests {
    typealias Logs = ClusterFixture.Logs

    @Test("names the servers with their addresses, and what they lead", arguments: [1, 9, 12])
    func metadata(version: Int16) async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        var request = MetadataRequest()
        request.topics = nil
        var response = try await fixture.call(request, version: version) { $0.metadata }
        #expect(response.controllerId == 1)
        #expect(response.brokers.map(\.nodeId) == [1, 2])
        #expect(response.brokers.map(\.host) == ["kafka-1.example", "kafka-2.example"])
        #expect(response.brokers.map(\.port) == [9092, 9092])
        #expect(response.brokers.map(\.rack) == ["rack-1", "rack-2"])
        var rows = try #require(response.topics.first { $0.name == "logs" }).partitions
        #expect(rows.map(\.errorCode) == [.none, .none, .none, .none])
        #expect(rows.map(\.leaderId) == [1, 2, 2, 1])
        #expect(rows.map(\.replicaNodes) == [[1], [2, 1], [2], [1, 2]])
        #expect(rows.map(\.isrNodes) == rows.map(\.replicaNodes))
        if version >= 7 { #expect(rows[Logs.followed].leaderEpoch == 1000) }
        fixture.broker.disconnected(from: 2)
        response = try await fixture.call(request, version: version) { $0.metadata }
        // The lost server is named for some seconds more, but leads nothing.
        #expect(response.brokers.map(\.nodeId) == [1, 2])
        rows = try #require(response.topics.first { $0.name == "logs" }).partitions
        #expect(
            rows.map(\.errorCode) == [.none, .leaderNotAvailable, .leaderNotAvailable, .none])
        #expect(rows.map(\.leaderId) == [1, -1, -1, 1])
        #expect(rows.map(\.isrNodes) == [[1], [1], [], [1]])
        if version >= 5 { #expect(rows.map(\.offlineReplicas) == [[], [2], [2], [2]]) }
        await fixture.broker.close()
    }

    @Test("names the next leader to a client that notices the end of the former one first")
    func endedLeader() async throws {
        let second = HalfCluster.SecondServer()
        let fixture = AdminFixture(try await ClusterFixture.open(second: second))
        let broker = fixture.broker
        // The connection to server 2 stays open, and server 1 takes over while it asks.
        second.end {
            for partition in [Logs.followed, Logs.elsewhere] {
                HalfCluster.noteLeader(1, of: ClusterFixture.id, partition, on: broker)
            }
        }
        var request = MetadataRequest()
        request.topics = nil
        let response = try await fixture.call(request, version: 12) { $0.metadata }
        let logs = try #require(response.topics.first { $0.name == "logs" })
        #expect(logs.partitions.map(\.leaderId) == [1, 1, 1, 1])
        await broker.close()
    }

    @Test("describes the cluster and its partitions alike")
    func descriptions() async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        let cluster = try await fixture.call(DescribeClusterRequest(), version: 1) {
            $0.describeCluster
        }
        #expect(cluster.brokers.map(\.brokerId) == [1, 2])
        #expect(cluster.brokers.map(\.host) == ["kafka-1.example", "kafka-2.example"])
        var request = DescribeTopicPartitionsRequest()
        request.responsePartitionLimit = 100
        let topics = try await fixture.call(request, version: 0) { $0.describeTopicPartitions }
        #expect(
            topics.topics.first { $0.name == "logs" }?.partitions.map(\.leaderId) == [1, 2, 2, 1])
        // Other servers tell of their own replicas.
        var sizes = DescribeLogDirsRequest()
        sizes.topics = nil
        let directories = try await fixture.call(sizes, version: 4) { $0.describeLogDirs }
        let logs = directories.results.first?.topics.first { $0.name == "logs" }
        #expect(logs?.partitions.map(\.partitionIndex) == [0, 1, 3])
        await fixture.broker.close()
    }

    @Test("sends producers to the leader of a partition", arguments: [9, 10, 11])
    func produce(version: Int16) async throws {
        try await withListener(for: ClusterFixture.open()) { listener, _ in
            try await KafkaTestClient.connect(to: listener) { session in
                let taken: ProduceResponse = try await session.ask(
                    .produce, version,
                    ProduceFetchTests.produce("logs", batch(["a"]), partition: Int32(Logs.here)))
                #expect(try ProduceFetchTests.row(taken).errorCode == .none)
                #expect(taken.nodeEndpoints.isEmpty)
                for partition in [Logs.followed, Logs.elsewhere] {
                    let refused: ProduceResponse = try await session.ask(
                        .produce, version,
                        ProduceFetchTests.produce(
                            "logs", batch(["a"]), partition: Int32(partition)))
                    let row = try ProduceFetchTests.row(refused)
                    #expect(row.errorCode == .notLeaderOrFollower)
                    #expect(row.currentLeader.leaderId == (version >= 10 ? 2 : -1))
                    #expect(row.currentLeader.leaderEpoch == (version >= 10 ? 1000 : -1))
                    #expect(
                        refused.nodeEndpoints.map(\.host)
                            == (version >= 10 ? ["kafka-2.example"] : []))
                }
            }
        }
    }

    @Test("sends consumers to the leader of a partition", arguments: [13, 16, 17])
    func fetch(version: Int16) async throws {
        try await withListener(for: ClusterFixture.open()) { listener, broker in
            let id = KafkaUUID(try broker.topic("logs").topicID)
            try await KafkaTestClient.connect(to: listener) { session in
                for partition in [Logs.followed, Logs.elsewhere] {
                    var request = ProduceFetchTests.fetch("", from: 0, id: id, wait: 60_000)
                    request.topics[0].partitions[0].partition = Int32(partition)
                    let refused: FetchResponse = try await session.ask(.fetch, version, request)
                    let row = try ProduceFetchTests.row(refused)
                    #expect(row.errorCode == .notLeaderOrFollower)
                    #expect(row.currentLeader.leaderId == (version >= 16 ? 2 : -1))
                    #expect(
                        refused.nodeEndpoints.map(\.nodeId) == (version >= 16 ? [2] : []))
                }
            }
        }
    }

    @Test("calls an offset too high only once it knows what is committed")
    func offsetBeyond() async throws {
        try await withListener(for: ClusterFixture.open()) { listener, _ in
            try await KafkaTestClient.connect(to: listener) { session in
                func code(_ partition: Int) async throws -> KafkaErrorCode {
                    var request = ProduceFetchTests.fetch("logs", from: 5, wait: 10)
                    request.topics[0].partitions[0].partition = Int32(partition)
                    let response: FetchResponse = try await session.ask(.fetch, 11, request)
                    return try ProduceFetchTests.row(response).errorCode
                }
                let here = try await code(Logs.here)
                #expect(here == .offsetOutOfRange)
                #expect(try await code(Logs.new) == .none)
            }
        }
    }

    @Test("answers questions about offsets only for partitions that it leads")
    func offsets() async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        var request = ListOffsetsRequest()
        var topic = ListOffsetsRequest.ListOffsetsTopic()
        topic.name = "logs"
        topic.partitions = (0..<4).map { number in
            var partition = ListOffsetsRequest.ListOffsetsPartition()
            partition.partitionIndex = Int32(number)
            partition.timestamp = -1
            return partition
        }
        request.topics = [topic]
        let response = try await fixture.call(request, version: 7) { $0.listOffsets }
        #expect(
            response.topics.first?.partitions.map(\.errorCode) == [
                .none, .notLeaderOrFollower, .notLeaderOrFollower, .notLeaderOrFollower,
            ])
        await fixture.broker.close()
    }

    @Test("takes a replication factor up to the number of servers")
    func replicationFactor() async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        var request = CreateTopicsRequest()
        request.topics = [
            CreateTopicsTests.topic("a", partitions: 1, replicas: 1),
            CreateTopicsTests.topic("b", partitions: 1, replicas: 3),
            CreateTopicsTests.topic("c", assignments: [(0, [1]), (1, [1, 2])]),
        ]
        request.validateOnly = true
        let response = try await fixture.call(request, version: 7) { $0.createTopics }
        #expect(
            response.topics.map(\.errorCode) == [
                .none, .invalidReplicationFactor, .invalidReplicaAssignment,
            ])
        #expect(
            response.topics[1].errorMessage
                == "the replication factor must be 1 to 2, or -1 for the default, not 3")
        await fixture.broker.close()
    }

    @Test("takes as many replicas in sync as a majority has")
    func insyncReplicas() async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        var request = CreateTopicsRequest()
        request.topics = [1, 2].map { replicas in
            CreateTopicsTests.topic(
                "a\(replicas)", replicas: replicas, configs: [("min.insync.replicas", "2")])
        }
        request.validateOnly = true
        let response = try await fixture.call(request, version: 7) { $0.createTopics }
        #expect(response.topics.map(\.errorCode) == [.invalidConfig, .none])
        #expect(
            response.topics[1].configs?.first { $0.name == "min.insync.replicas" }?.value == "2")
        await fixture.broker.close()
    }

    @Test("leaves groups to their coordinator")
    func groups() async throws {
        let fixture = AdminFixture(try ClusterFixture.openSecond())
        var find = FindCoordinatorRequest()
        find.coordinatorKeys = ["readers"]
        let found = try await fixture.call(find, version: 4) { $0.findCoordinator }
        #expect(found.coordinators.map(\.errorCode) == [.coordinatorNotAvailable])
        var join = JoinGroupRequest()
        join.groupId = "readers"
        for version in ApiKey.joinGroup.versions {
            let joined = try await fixture.call(join, version: version) { $0.joinGroup }
            #expect(joined.errorCode == .notCoordinator)
        }
        var describe = DescribeGroupsRequest()
        describe.groups = ["readers"]
        let described = try await fixture.call(describe, version: 5) { $0.describeGroups }
        #expect(described.groups.map(\.errorCode) == [.notCoordinator])
        var fetch = OffsetFetchRequest()
        fetch.groupId = "readers"
        fetch.topics = nil
        let fetched = try await fixture.call(fetch, version: 7) { $0.offsetFetch }
        #expect(fetched.errorCode == .notCoordinator)
        let listed = try await fixture.call(ListGroupsRequest(), version: 4) { $0.listGroups }
        #expect(listed.errorCode == .none)
        #expect(listed.groups.isEmpty)
        await fixture.broker.close()
    }

    @Test("reads registered addresses")
    func addresses() {
        typealias Address = KafkaSettings.Address
        #expect(Address("host.example:9092") == Address(host: "host.example", port: 9092))
        #expect(Address("[::1]:19092") == Address(host: "::1", port: 19092))
        for text in ["", "host", ":9092", "host:", "host:0", "host:65536"] {
            #expect(Address(text) == nil, "\(text)")
        }
    }
}
