// SPDX-License-Identifier: Apache-2.0

import HostCore
import Records
import Replication
import TestSupport
import Testing

@testable import Coordinators

@Suite("The collection of lags", .timeLimit(.minutes(10)))
struct GroupLagsTests {
    private let position = GroupPosition(
        group: "readers", partition: RaftGroupID(topic: TestServer.topicID, partition: 0),
        offset: Offset(5))

    @Test("gets from a coordinator only the offsets in the partitions that a server leads")
    func positions() async throws {
        let server = try await TestServer(try TestServer.disk(), layout: .topic)
        #expect(await server.commit(5) == nil)
        let part = GroupsTopic.partition(of: "readers")
        #expect(await server.groups.positions(ofPart: part, ledBy: 2) == [position])
        #expect(await server.groups.positions(ofPart: part, ledBy: 3) == [])
        #expect(await server.groups.positions(ofPart: 99, ledBy: 2) == nil)
        await server.close()
    }

    @Test("asks another server once a second, and uses its last answer for a minute")
    func cache() async {
        let (times, requests) = (Collector<Int64>(), Collector<Int>())
        let position = position
        let topics = TopicSource.fake(remotePositions: { part in
            requests.add(part)
            return requests.all.count == 1 ? [position] : nil
        })
        let lags = GroupLags(partCount: 1, topics: topics) { times.all.last ?? 0 }
        let steps: [(time: Int64, requestCount: Int, isKnown: Bool)] = [
            (0, 1, true), (999, 1, true), (1000, 2, true), (59_999, 3, true), (60_000, 4, false),
        ]
        for step in steps {
            times.add(step.time)
            #expect(await lags.positions { _ in nil } == (step.isKnown ? [position] : []))
            #expect(requests.all.count == step.requestCount)
        }
    }
}
