// SPDX-License-Identifier: Apache-2.0

import Coordination
import Faults
import GroupCore
import Records
import Replication
import Testing

@Suite("A coordinator")
struct CoordinatorNodeTests {
    @Test("completes pending appends when it stops, and then answers all who wait")
    func stopping() throws {
        var owner = Owner(DictionaryCore())
        let waiting = owner.request(.wait)
        let pending = owner.request(.set("a", "1"))
        owner.send(.stop)
        let late = owner.request(.set("b", "1"))
        #expect(!owner.node.hasEnded)
        try owner.settle()
        #expect(owner.node.hasEnded)
        #expect(owner.answers.map(\.id) == [late, pending, waiting])
        #expect(owner.responses == [nil, true, nil])
        #expect(owner.replayed == ["a": "1"])
    }

    @Test("answers an abandoned request once")
    func abandoning() throws {
        var owner = Owner(DictionaryCore())
        let id = owner.request(.set("a", "1"))
        owner.send(.abandoned(id))
        owner.send(.abandoned(id))
        try owner.settle()
        #expect(owner.responses == [nil])
    }

    @Test("resigns when an append meets another leader, and calls no outcome a failure")
    func resigning() throws {
        var owner = Owner(DictionaryCore())
        for key in ["a", "b"] { owner.request(.set(key, "1")) }
        owner.refuse(with: .notLeader)
        owner.request(.set("c", "1"))
        #expect(owner.responses == [nil, nil, nil])
        owner.send(.stop)
        #expect(!owner.node.hasEnded)
        try owner.commit()
        #expect(owner.node.hasEnded)
    }

    @Test("ends after it resigned while facts waited for a snapshot")
    func resigningBeforeSnapshot() throws {
        var owner = Owner(DictionaryCore(), snapshotSizeMin: 1)
        for key in ["a", "b"] { owner.request(.set(key, "1")) }
        try owner.commit()
        owner.request(.set("c", "1"))
        #expect(owner.inFlight.count == 1)
        owner.refuse(with: .notLeader)
        owner.send(.stop)
        #expect(owner.responses == [true, nil, nil])
        #expect(owner.node.hasEnded)
    }

    @Test("refuses requests if its log holds an unknown record")
    func unknownRecord() {
        let record = Record(key: [1, 99], value: nil)
        var owner = Owner(GroupCore(seed: 1), log: MemoryLog(records: [record], end: Offset(1)))
        guard case .failed(let fault) = owner.node.phase else {
            Issue.record("the coordinator serves")
            return
        }
        #expect(fault.code == .unsupportedFormat)
        owner.request(.listGroups(ListGroups()))
        #expect(owner.answers.map(\.response) == [nil])
    }

    /// A coordinator with offsets of the group `readers` in the topics 1 and 2.
    private func ownerWithOffsets(settings: GroupSettings = .init()) throws -> Owner<GroupCore> {
        var owner = Owner(GroupCore(settings: settings, seed: 1))
        let entries = [1, 2].map { (id: UInt128) in
            OffsetCommit.Entry(topic: "t\(id)", topicID: id, partition: 0, offset: Offset(7))
        }
        owner.request(.offsetCommit(OffsetCommit(groupID: "readers", entries: entries)))
        try owner.settle()
        return owner
    }

    @Test("keeps the offsets of unknown topics until their deletion is confirmed")
    func unknownTopics() throws {
        var owner = Owner(GroupCore(seed: 2), log: try ownerWithOffsets().log, topics: [1])
        #expect(owner.unconfirmed == [2])
        #expect(owner.node.core.topicIDs == [1, 2])
        owner.send(.topicDeleted(2))
        try owner.settle()
        #expect(Owner(GroupCore(seed: 3), log: owner.log).node.core.topicIDs == [1])
    }

    @Test("has its topics confirmed only if it inherits members of the consumer protocol")
    func confirmsTopics() throws {
        var owner = Owner(GroupCore(seed: 1))
        let join = ConsumerHeartbeat(
            groupID: "g", memberID: "a", memberEpoch: 0, rebalanceTimeout: 1, topics: ["t"])
        owner.request(.consumerHeartbeat(join))
        #expect(owner.catchUpCount == 0)
        let batch = try #require(owner.inFlight.first).batch
        _ = try owner.log.append(batch)
        owner = Owner(GroupCore(seed: 2), log: owner.log)
        #expect(owner.catchUpCount == 1)
        owner.send(.topics(GroupTopics(), isConfirmed: true))
        #expect(!owner.node.core.awaitsTopicConfirmation)
    }

    @Test("does not replace the offset of an unknown topic with one of another topic of its name")
    func outdatedMetadata() throws {
        var owner = Owner(GroupCore(seed: 2), log: try ownerWithOffsets().log, topics: [1, 3])
        let entry = OffsetCommit.Entry(topic: "t2", topicID: 3, partition: 0, offset: Offset(9))
        let commit = GroupRequest.offsetCommit(OffsetCommit(groupID: "readers", entries: [entry]))
        owner.request(commit)
        try owner.settle()
        #expect(owner.node.core.topicIDs == [1, 2])
        owner.send(.topicDeleted(2))
        try owner.settle()
        owner.request(commit)
        try owner.settle()
        #expect(owner.node.core.topicIDs == [1, 3])
    }

    @Test("lets offsets expire only by a clock that agrees with those of the other servers")
    func expiry() throws {
        var settings = GroupSettings()
        settings.offsetRetention = 1000
        var owner = try ownerWithOffsets(settings: settings)
        for isAlone in [false, true] {
            let deadline = try #require(owner.node.nextDeadline)
            let now = NodeTime(wall: Timestamp(milliseconds: 9_000_000), milliseconds: deadline)
            var clocks = PeerClocks(since: 0)
            if !isAlone { clocks.note(Timestamp(milliseconds: 1000), of: 2, at: now) }
            owner.time = GroupTime(clocks.time(at: now))
            owner.send(.tick)
            try owner.settle()
            #expect(owner.node.core.topicIDs.isEmpty == isAlone)
        }
    }

    @Test("stamps facts with the time of the other servers if its clock is behind")
    func slowClock() {
        let now = NodeTime(wall: Timestamp(milliseconds: 1000), milliseconds: 5)
        var clocks = PeerClocks(since: 0)
        for node: UInt32 in [2, 3] {
            clocks.note(Timestamp(milliseconds: 9_000_000), of: node, at: now)
        }
        let time = GroupTime(clocks.time(at: now))
        #expect(time.wallTime == Timestamp(milliseconds: 9_000_000))
    }

    @Test("no offset expires before the clocks of the other servers are known")
    func unknownClocks() {
        let now = NodeTime(wall: Timestamp(milliseconds: 9_000_000), milliseconds: 0)
        var clocks = PeerClocks(since: 0)
        for hasOthers in [true, false] {
            clocks.hasOthers = hasOthers
            let time = GroupTime(clocks.time(at: now))
            #expect(time.countsAge == !hasOthers)
        }
    }
}
