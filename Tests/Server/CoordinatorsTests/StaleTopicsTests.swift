// SPDX-License-Identifier: Apache-2.0

import Faults
import GroupCore
import SimulatedDisk
import TestSupport
import Testing

@testable import Coordinators

@Suite("A coordinator with stale metadata", .timeLimit(.minutes(10)))
struct StaleTopicsTests {
    private static func heartbeat(
        _ server: TestServer, epoch: Int32, owned: [GroupPartition]
    ) async -> ConsumerHeartbeat.Answer {
        await server.groups.consumerHeartbeat(
            ConsumerHeartbeat(
                groupID: "readers", memberID: "a", memberEpoch: epoch, rebalanceTimeout: 600_000,
                topics: ["logs"], owned: owned))
    }

    @Test("revokes the partitions of a missing topic only after it has caught up")
    func missingTopic() async throws {
        let disk = try TestServer.disk()
        let first = try await TestServer(disk)
        let joined = await Self.heartbeat(first, epoch: 0, owned: [])
        await first.close()
        let owned = joined.assignment?.groupPartitions ?? []
        try #require(owned.count == 1)

        let (attempts, controllers) = (Collector<Bool>(), Collector<Bool>())
        let topics = TopicSource.fake(
            hasTopic: { false },
            catchUp: { () throws(Fault) in
                attempts.add(true)
                if controllers.all.isEmpty { throw Fault(.notLeader, "no controller") }
            })
        let server = try await TestServer(disk, topics: topics)
        // Attempts are a second apart, in which a new target assignment would be due.
        try await eventually("catching up has failed three times") {
            let answer = await Self.heartbeat(server, epoch: joined.memberEpoch, owned: owned)
            #expect(answer.memberEpoch == joined.memberEpoch)
            #expect(answer.assignment?.isEmpty != true)
            return attempts.all.count >= 3
        }
        controllers.add(true)
        try await eventually("the partition is revoked") {
            let answer = await Self.heartbeat(server, epoch: joined.memberEpoch, owned: owned)
            return answer.assignment?.isEmpty == true
        }
        await server.close()
    }
}
