// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Records
import Testing

@Suite("Reconciliation in the consumer protocol")
struct ReconciliationTests {
    private var driver = Driver.consuming()

    @Test("moves a partition only after its release", arguments: [false, true])
    mutating func handover(failsOver: Bool) {
        driver.beginHandover()
        if failsOver { driver.failOver() }
        #expect(driver.beat("a")?.numbers == [0, 1])
        #expect(driver.beat("a", owning: [0, 1, 2])?.memberEpoch == 2)
        #expect(driver.beat("b")?.heartbeatInterval == 250)
        #expect(driver.beat("b")?.numbers == nil)
        #expect(driver.state() == .reconciling)
        #expect(driver.beat("a", owning: [1, 0])?.memberEpoch == 3)
        #expect(driver.beat("b")?.numbers == [2, 3])
        #expect(driver.beat("b")?.heartbeatInterval == 1000)
        #expect(driver.state() == .stable)
    }

    @Test("repeats an assignment until it is acknowledged, and writes nothing for that")
    mutating func unchanged() {
        driver.beat("a", 0)
        let count = driver.log.count
        #expect(driver.beat("a", 0)?.numbers == [0, 1, 2, 3])
        #expect(driver.beat("a")?.numbers == [0, 1, 2, 3])
        #expect(driver.beat("a", owning: [0, 1, 2, 3])?.numbers == nil)
        #expect(driver.beat("a") { $0.topics = ["t", "t"] }?.numbers == nil)
        #expect(driver.log.count == count)
    }

    @Test("takes no delayed heartbeat or join for a release", arguments: [Int32(0), 1])
    mutating func delayed(epoch: Int32) {
        driver.beginHandover()
        #expect(driver.beat("a", epoch, owning: [])?.memberEpoch == 2)
        #expect(driver.beat("a")?.memberEpoch == 2)
        #expect(driver.beat("b")?.numbers == nil)
    }

    @Test(
        "asks for the owned partitions after a failover and a heartbeat that may be delayed",
        arguments: [Int32(0), 1], [false, true])
    mutating func delayedAfterFailover(epoch: Int32, ownsAll: Bool) {
        driver.beginHandover()
        driver.failOver()
        #expect(driver.beat("a", epoch, owning: [])?.memberEpoch == 2)
        #expect(driver.beat("a")?.error == .coordinatorNotAvailable)
        #expect(driver.beat("b")?.numbers == nil)
        driver.beat("a", owning: ownsAll ? [0, 1, 2, 3] : [0, 1])
        #expect(driver.beat("a")?.memberEpoch == (ownsAll ? 2 : 3))
        #expect(driver.beat("b")?.numbers == (ownsAll ? nil : [2, 3]))
    }

    @Test("needs no release of partitions whose assignment was lost")
    mutating func missedAssignment() {
        driver.beginHandover()
        driver.beat("a", owning: [0, 1])
        driver.beat("b", -1)
        #expect(driver.beat("a", 3)?.numbers == [0, 1, 2, 3])
        driver.beat("c", 0)
        #expect(driver.beat("a", owning: [0, 1])?.numbers == [0, 1])
        driver.beat("a")
        #expect(driver.beat("c")?.numbers == [2, 3])
    }

    @Test("accepts the previous epoch only with partitions that the member holds")
    mutating func fencing() {
        driver.beginHandover()
        driver.beat("a", owning: [0, 1])
        #expect(driver.beat("a", 2, owning: [0, 1])?.memberEpoch == 3)
        #expect(driver.beat("a", 2, owning: [0, 2])?.error == .fencedMemberEpoch)
        #expect(driver.beat("a", 1, owning: [0])?.error == .fencedMemberEpoch)
        #expect(driver.beat("a", 4)?.error == .fencedMemberEpoch)
        #expect(driver.beat("x", 3)?.error == .unknownMemberID)
    }

    @Test("removes a member that never revokes, and refuses its commits")
    mutating func neverRevokes() {
        driver.beginHandover()
        driver.pass(4999)
        #expect(driver.beat("a")?.memberEpoch == 2)
        driver.pass(1)
        let commit = driver.commit(as: "a", 2, to: 1)
        #expect(driver.committed(commit) == .unknownMemberID)
        #expect(driver.beat("b")?.numbers == [0, 1, 2, 3])
    }

    @Test("accepts commits with an older epoch only for kept partitions", arguments: [false, true])
    mutating func commits(isTransactional: Bool) {
        driver.beginHandover()
        func commit(_ epoch: Int32, _ partition: Int32) -> GroupError?? {
            let id =
                isTransactional
                ? driver.commit(1, in: TransactionIdentity(7), as: "a", epoch, partition: partition)
                : driver.commit(as: "a", epoch, partition: partition, to: 1)
            return driver.committed(id)
        }
        let stale: GroupError = isTransactional ? .illegalGeneration : .staleMemberEpoch
        #expect(commit(1, 3) == .some(nil))
        driver.beat("a", owning: [0, 1])
        driver.failOver()
        #expect(commit(1, 0) == .some(nil))
        #expect(commit(2, 3) == stale)
        #expect(commit(4, 0) == stale)
        // A partition that comes back was not held all the time.
        driver.beat("b", -1)
        #expect(driver.beat("a")?.numbers == [0, 1, 2, 3])
        #expect(commit(1, 3) == stale)
    }

    @Test(
        "refuses a transaction's commit for another member's partition", arguments: [false, true])
    mutating func foreignCommits(failsOver: Bool) {
        driver.beginHandover()
        func commit(_ partition: Int32) -> GroupError?? {
            let id = driver.commit(1, in: TransactionIdentity(7), as: "a", 3, partition: partition)
            return driver.committed(id)
        }
        driver.beat("a", owning: [0, 1])
        // The next holder waits for the transaction's outcome when it fetches the offset.
        #expect(commit(3) == .some(nil))
        #expect(driver.beat("b")?.numbers == [2, 3])
        if failsOver { driver.failOver() }
        #expect(commit(3) == .illegalGeneration)
        #expect(commit(0) == .some(nil))
        let plain = driver.commit(as: "a", 3, partition: 3, to: 1)
        #expect(driver.committed(plain) == .some(nil))
    }

    @Test("holds answers for the log, and is unavailable until failed facts are stored")
    mutating func failedAppend() {
        driver.beginHandover()
        driver.isLogPrompt = false
        #expect(driver.beat("a", owning: [0, 1]) == nil)
        let request = GroupRequest.consumerHeartbeat(
            ConsumerHeartbeat(groupID: "g", memberID: "b", memberEpoch: 3))
        let waiting = driver.send(request)
        #expect(driver.underWay.count == 1)
        driver.endAppends(durable: false)
        #expect(driver.answers[waiting] == request.refused(.coordinatorNotAvailable))
        driver.pass(100_000)
        #expect(driver.beat("b")?.error == .coordinatorNotAvailable)
        driver.endAppends()
        driver.pass(1000)
        #expect(driver.beat("b")?.numbers == [2, 3])
        #expect(Driver(replaying: driver.log).overview == driver.overview)
    }

    @Test("computes targets at most once a second")
    mutating func assignmentInterval() {
        driver = .consuming { $0.assignmentInterval = 1000 }
        for member in ["a", "b", "c", "d"] { driver.beat(member, 0) }
        driver.pass(999)
        #expect(driver.state() == .assigning)
        driver.pass(1)
        #expect(driver.targets?.map(\.count) == [1, 1, 1, 1])
    }

    @Test(
        "revokes nothing for missing, shorter or older topics until they are confirmed",
        arguments: [
            [], [GroupTopic(id: Driver.topicID, name: "t", partitionCount: 2)],
            [GroupTopic(id: 5, name: "t", partitionCount: 6)],
        ])
    mutating func staleTopics(topics: [GroupTopic]) {
        driver.beat("a", 0)
        driver.failOver()
        driver.learn(topics)
        driver.beat("b", 0) { $0.topics = ["u"] }
        #expect(driver.beat("a")?.numbers == [0, 1, 2, 3])
        driver.learn(topics, isConfirmed: true)
        #expect(driver.targets?[0].count == topics.first?.partitionCount ?? 0)
    }

    @Test("has a pattern resolved for each version of confirmed metadata")
    mutating func patterns() {
        func beat(_ epoch: Int32?, version: UInt64, _ matches: [String]?) -> ConsumerHeartbeat
            .Answer?
        {
            driver.beat("a", epoch) {
                ($0.topics, $0.pattern, $0.metadataVersion) = (
                    nil, epoch == 0 ? "t.*" : nil, version
                )
                $0.resolution = matches.map { .init(pattern: "t.*", topics: $0) }
            }
        }
        #expect(beat(0, version: 1, nil)?.patternToResolve == "t.*")
        #expect(driver.overview == nil)
        #expect(driver.observations == [])
        #expect(beat(0, version: 1, ["t"])?.numbers == [0, 1, 2, 3])
        #expect(beat(nil, version: 1, nil)?.memberEpoch == 1)
        #expect(beat(nil, version: 2, nil)?.patternToResolve == "t.*")
        driver.failOver()
        #expect(beat(nil, version: 1, [])?.numbers == [0, 1, 2, 3])
        driver.learn([Driver.topic], isConfirmed: true)
        #expect(beat(nil, version: 1, [])?.numbers == [])
    }
}
