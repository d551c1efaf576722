// SPDX-License-Identifier: Apache-2.0

import Records
import Testing

@testable import CordwoodClient

@Suite("A group member's decisions")
struct GroupMembershipTests {
    /// A member of the topic `t` with a session of 10 s, and its clock.
    private final class Member {
        var state: GroupMembership
        var now = ContinuousClock.now

        /// Joins, and has announced and positioned the partitions 0 and 1.
        init(rebalanceTimeout: Int = 300, instanceID: String? = nil) {
            var options = GroupConsumerOptions(instanceID: instanceID)
            options.rebalanceTimeout = .seconds(rebalanceTimeout)
            state = GroupMembership(options)
            for _ in 0..<2 { exchange([0, 1]) }
            _ = next()
            open(state.queue.cursors)
        }

        /// Routes partitions to one server, at offset 0.
        func open(_ cursors: [GroupPartition: FetchQueue.Cursor]) {
            let found = cursors.mapValues { FetchQueue.Cursor(grant: $0.grant, next: .zero) }
            state.queue.route(found, to: ObjectIdentifier(self))
            _ = state.queue.openStreams()
        }

        func send() -> GroupMembership.Heartbeat? { state.startHeartbeat(at: now) }

        func respond(_ numbers: [Int], topicID: String = "id") {
            let ids = numbers.map { (PartitionID(topicID: topicID, number: $0), "t") }
            state.receive(
                .init(
                    epoch: 7, interval: .seconds(1), sessionTimeout: .seconds(10),
                    assignment: Dictionary(uniqueKeysWithValues: ids)), at: now)
        }

        /// Completes a heartbeat, and returns the partitions that it reported as owned.
        @discardableResult
        func exchange(_ numbers: [Int], topicID: String = "id") -> [Int]? {
            defer { respond(numbers, topicID: topicID) }
            return send()?.owned.map(\.number).sorted()
        }

        func next() -> GroupConsumer.Event? { try? state.nextEvent(at: now)?.get() }

        @discardableResult
        func fetch(_ partition: Int, upTo end: Offset) -> GroupConsumer.Event {
            let batch = ConsumedBatch(
                topic: "t", partition: partition, records: [], nextOffset: end, highWatermark: end,
                sizeBytes: 0)
            state.queue.append([batch], of: batch.groupPartition, upTo: end, stream: 1)
            return .records(batch)
        }

        func canCommit(_ partition: GroupPartition) -> Bool {
            (try? state.commit([partition: 1]).get()) != nil
        }
    }

    private let zero = GroupPartition(topic: "t", partition: 0)
    private let one = GroupPartition(topic: "t", partition: 1)

    @Test("a revoked partition is released only after the application has handled the notice")
    func revocation() {
        let member = Member()
        member.fetch(1, upTo: 5)
        let kept = member.fetch(0, upTo: 5)
        member.exchange([0])
        #expect(member.exchange([0]) == [0, 1])
        #expect(member.next() == .revoked([one]))
        #expect(member.exchange([0]) == [0, 1])
        #expect(member.canCommit(one))
        #expect(member.next() == kept)
        #expect(!member.canCommit(one))
        #expect(member.state.isHeartbeatUrgent)
        #expect(member.exchange([0]) == [0])
    }

    @Test("a partition that the application never saw is released without a notice")
    func unannounced() {
        let member = Member()
        member.exchange([0, 1, 2])
        member.exchange([0, 1])
        #expect(member.exchange([0, 1]) == [0, 1])
        #expect(member.next() == nil)
    }

    @Test("delivery stops before the session can end, counted from when the heartbeat was sent")
    func lease() {
        let member = Member()
        _ = member.send()
        member.now += .seconds(8)
        member.respond([0, 1])
        let first = member.fetch(0, upTo: 1)
        member.fetch(0, upTo: 2)
        #expect(member.next() == first)
        member.now += .milliseconds(1500)
        #expect(member.next() == .lost([zero, one]))
        #expect(member.next() == nil)
    }

    @Test("heartbeats do not extend the time for a revocation")
    func rebalanceTimeout() {
        let member = Member(rebalanceTimeout: 5)
        for _ in 0..<4 {
            member.now += .seconds(1)
            member.exchange([0])
        }
        member.now += .milliseconds(900)
        #expect(member.next() == .lost([zero, one]))
    }

    @Test("a fenced member commits nothing, and joins only after the application has seen the loss")
    func fenced() {
        let member = Member()
        _ = member.send()
        member.state.streamFailed(GroupMembership.sessionEnded, at: member.now)
        #expect(member.send() == nil)
        #expect(member.next() == .lost([zero, one]))
        #expect(member.send() == nil)
        #expect(!member.canCommit(zero))
        #expect(member.next() == nil)
        #expect(member.send()?.epoch == 0)
        member.respond([0])
        #expect(member.next() == nil, "the old session's rebalance timeout may still run")
        #expect(member.exchange([0]) == [])
        #expect(member.next() == .assigned([zero]))
    }

    @Test("a session that ends during a revocation fails the commit, and delays the next join")
    func lostWhileReleasing() {
        let member = Member()
        member.exchange([])
        #expect(member.next() == .revoked([zero, one]))
        member.now += .seconds(10)
        #expect(member.send() == nil)
        #expect((try? member.state.commit(member.state.processed).get()) == nil)
        #expect(member.next() == nil)
        #expect(member.send()?.epoch == 0)
    }

    @Test("a lost connection keeps the session, and a response after its end is ignored")
    func lateResponse() {
        let member = Member()
        member.state.streamFailed(CordwoodError(.unreachable, "gone"), at: member.now)
        #expect(member.send()?.epoch == 7)
        member.now += .seconds(20)
        member.respond([0, 1])
        #expect(member.next() == .lost([zero, one]))
        #expect(member.state.ownership.owned.isEmpty)
    }

    @Test("a batch counts as processed at the next event, until a commit covers it")
    func processed() throws {
        let member = Member()
        member.fetch(0, upTo: 3)
        member.fetch(0, upTo: 6)
        _ = member.next()
        #expect(member.state.processed.isEmpty)
        _ = member.next()
        let commit = try member.state.commit(member.state.processed).get()
        #expect(Array(commit.offsets.values) == [3])
        _ = member.next()
        member.state.didCommit(commit, exceptTopicIDs: [])
        #expect(member.state.processed == [zero: 6])
    }

    @Test("the results of a replaced reader and of an earlier ownership are dropped")
    func staleResults() {
        let member = Member()
        member.exchange([0, 2])
        let earlier = member.state.queue.cursors
        member.exchange([0])
        member.exchange([0, 2])
        member.fetch(0, upTo: 9)
        member.open(earlier)
        #expect(member.state.queue.streams.values.map(\.starts) == [[zero: Offset.zero]])
    }

    @Test("the partitions of a server share as few streams as its limit allows")
    func streams() {
        let member = Member()
        member.exchange(Array(0..<1030))
        member.open(member.state.queue.cursors)
        #expect(member.state.queue.streams.values.map(\.starts.count).sorted() == [6, 1024])
    }

    @Test("offsets without records count as processed only after the batch before them")
    func markers() {
        let member = Member()
        member.fetch(0, upTo: 1)
        member.state.queue.append([], of: zero, upTo: 53, stream: 1)
        _ = member.next()
        #expect(member.state.processed.isEmpty)
        #expect(member.next() == nil)
        #expect(member.state.processed == [zero: 53])
    }

    @Test("a recreated topic is revoked before it is assigned")
    func recreated() {
        let member = Member()
        member.exchange([0], topicID: "new")
        #expect(member.next() == .revoked([zero, one]))
        #expect(member.next() == .assigned([zero]))
        #expect(member.state.queue.cursors[zero]?.grant.id.topicID == "new")
    }

    @Test("a static member leaves with the epoch that keeps its assignment")
    func leaving() {
        for (member, epoch) in [(Member(), Int32(-1)), (Member(instanceID: "a"), -2)] {
            member.state.leave()
            #expect(member.send()?.epoch == epoch)
            member.respond([])
            #expect(member.state.phase == .left)
        }
    }

    @Test("a commit that has waited is refused if its partition has had another owner since")
    func commitOfEarlierOwnership() {
        let member = Member()
        let earlier = member.state.ownership.grants
        member.exchange([0])
        #expect(member.next() == .revoked([one]))
        _ = member.next()
        member.exchange([0, 1])
        #expect(member.canCommit(one))
        #expect((try? member.state.commit([one: 1], under: earlier).get()) == nil)
        #expect((try? member.state.commit([zero: 1], under: earlier).get()) != nil)
    }

    @Test("a log that has become shorter voids the earlier resets and commits")
    func shorterLog() throws {
        let member = Member()
        var cursor = try #require(member.state.queue.cursors[zero])
        cursor.next = 50
        member.state.reset(zero, from: 0, to: cursor)
        let commit = try member.state.commit([zero: 1]).get()
        #expect(Array(commit.offsets.values) == [50])
        member.state.didCommit(commit, exceptTopicIDs: [])
        cursor.next = 0
        member.state.reset(zero, from: 50, to: cursor)
        member.fetch(0, upTo: 3)
        for _ in 0..<2 { _ = member.next() }
        #expect(try Array(member.state.commitProcessed().get().offsets.values) == [3])
    }
}
