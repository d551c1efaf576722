// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Completions
import Faults
import Replication
import Testing

@testable import ControlCore

@Suite("Proposals to the metadata log")
struct ProposalsTests {
    private let server: StandaloneServer

    init() throws { server = try StandaloneServer(hasBucket: false) }

    /// Creates a topic, and returns the error code if that fails.
    private func create(_ name: String) throws -> ErrorCode? {
        try server.request { node, completion throws(Fault) in
            try node.topics.create(name, partitionCount: 1, settings: [], then: completion)
        }.failure?.code
    }

    @Test("a metadata change is applied to the cluster state before its request gets a reply")
    func applied() throws {
        #expect(try create("a") == nil)
        #expect(server.node.view.state.topic("a") != nil)
    }

    @Test("a failed append to the metadata log is retried with a backoff from 25 ms to 400 ms")
    func retries() throws {
        server.appendFailures = Array(repeating: Fault(.notLeader, "an election"), count: 6)
        #expect(try create("a") == nil)
        #expect(server.appendTimes == [0, 25, 75, 175, 375, 775, 1175])
    }

    @Test("an append to the metadata log is not retried after a storage error")
    func permanentFailure() throws {
        server.appendFailures = [Fault(.storageFailed, "a broken disk")]
        #expect(try create("a") == .storageFailed)
        #expect(server.appendTimes.count == 1)
    }

    @Test("a proposal with more events than the state keeps outcomes for is committed once")
    func manyEvents() throws {
        let count = ClusterState.answersMax + 1
        let events = (1...count).map { ClusterEvent.producerIDsReserved(upTo: Int64($0)) }
        let outcomes = try server.request { node, completion in
            node.proposals.submit({ _ in events }, then: completion)
        }
        #expect(outcomes.value?.count == count)
        #expect(server.appendTimes.count == 2)
    }

    @Test("a metadata change fails after 10 s without a controller")
    func noController() throws {
        server.setControlling(false)
        #expect(try create("a") == .notLeader)
        #expect(server.node.now.milliseconds == 10_000)
    }

    @Test("a stopped control plane fails each request with the error that stopped it")
    func stopped() throws {
        server.node.stop(because: Fault(.shuttingDown, "stopping"))
        #expect(try create("a") == .shuttingDown)
    }

    @Test("allocating several producer ids takes only one append to the metadata log")
    func producerIDs() throws {
        let ids = try (0..<3).map { _ in
            try server.request { $0.producerIDs.allocate(then: $1) }.get()
        }
        #expect(ids == [ids[0], ids[0] + 1, ids[0] + 2])
        #expect(server.appendTimes.count == 1)
    }
}
