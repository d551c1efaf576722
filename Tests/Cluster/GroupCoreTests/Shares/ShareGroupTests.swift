// SPDX-License-Identifier: Apache-2.0

import Bytes
import Participation
import Records
import Testing

@testable import GroupCore

@Suite("Share groups at their coordinator")
struct ShareGroupTests {
    private let partition = GroupPartition(topicID: Driver.topicID, partition: 0)

    private func joined() -> Driver {
        var driver = Driver.consuming()
        driver.share("a", 0)
        return driver
    }

    private func load(_ driver: inout Driver, term: UInt64 = 1) throws -> ShareState {
        let answer = driver.change(.step(partition, .load(Term(term), start: 5)))
        return try #require(answer?.state)
    }

    private func write(_ state: ShareState, _ sequence: UInt64, _ driver: inout Driver)
        -> GroupError?
    {
        var state = state
        state.sequence = sequence
        return driver.change(.step(partition, .write(state)))?.error
    }

    @Test("every partition has a member, and every member a partition", arguments: 1...9)
    func assignment(count: Int) {
        var driver = Driver.consuming()
        for number in 0..<count { driver.share("m\(number)", 0) }
        driver.failOver()
        let assigned = (0..<count).map {
            driver.share("m\($0)")?.assignment?.flatMap(\.partitions) ?? []
        }
        #expect(assigned.allSatisfy { (1...(4 / count + 2)).contains($0.count) })
        #expect(Set(assigned.joined()) == [0, 1, 2, 3])
    }

    @Test("a group with offsets or share state keeps its type")
    func types() throws {
        var driver = joined()
        _ = try load(&driver)
        driver.share("a", -1)
        driver.pass(3_600_000)
        driver.failOver()
        #expect(driver.beat("b", 0)?.error == .groupIDNotFound)
        let join = driver.join()
        let commit = driver.commit(to: 1)
        #expect(driver.joined(join)?.error == .inconsistentGroupProtocol)
        #expect(driver.committed(commit) == .groupIDNotFound)

        #expect(driver.delete("g") == [nil])
        driver.failOver()
        #expect(driver.core.groupCount == 0)
        driver.commit(to: 1)
        #expect(driver.share("a", 0)?.error == .groupIDNotFound)
        #expect(driver.change(.reset([partition: 0]))?.error == .groupIDNotFound)
    }

    @Test("a load fences earlier terms and writes, even before it is durable")
    func fencing() throws {
        var driver = joined()
        let first = try load(&driver)
        #expect(write(first, 2, &driver) == nil)
        #expect(write(first, 1, &driver) == .fencedState)
        driver.isLogPrompt = false
        #expect(driver.change(.step(partition, .load(Term(2), start: 0))) == nil)
        #expect(write(first, 3, &driver) == .fencedState)
        driver.endAppends()
        driver.failOver()
        #expect(driver.change(.step(partition, .load(Term(1), start: 0)))?.error == .fencedState)
        let last = try load(&driver, term: 3)
        #expect(last.start == 5)
        #expect(last.term == Term(1))
    }

    @Test(
        "resets and deletions need an empty group, and fence the leader", arguments: [true, false])
    func administration(isReset: Bool) throws {
        let action: ShareStateRequest.Action =
            isReset ? .reset([partition: 1]) : .delete(topicIDs: [Driver.topicID])
        var driver = joined()
        let state = try load(&driver, term: 9)
        #expect(driver.change(action)?.error == .nonEmptyGroup)
        driver.share("a", -1)
        #expect(driver.change(action) == .init(error: nil))
        #expect(write(state, 1, &driver) == .fencedState)
        #expect(
            driver.change(.step(partition, .load(Term(1), start: 5)))?.state?.start
                == (isReset ? 1 : nil))
    }

    @Test("added partitions start at offset 0, whatever the setting is", arguments: [true, false])
    func addedPartitions(hasMembers: Bool) throws {
        func start(_ number: Int32, _ driver: inout Driver) -> Int64? {
            let partition = GroupPartition(topicID: Driver.topicID, partition: number)
            return driver.change(.step(partition, .load(Term(1), start: 5)))?.state?.start
        }
        var driver = joined()
        #expect(start(3, &driver) == 5)
        if !hasMembers { driver.share("a", -1) }
        driver.learn([GroupTopic(id: Driver.topicID, name: "t", partitionCount: 6)])
        driver.share("a", hasMembers ? nil : 0)
        let starts = (0..<6).map { start($0, &driver) }
        #expect(starts == [5, 5, 5, 5, 0, 0])
    }

    @Test("an import creates the group, survives a failover, and yields only to later rounds")
    func imports() throws {
        var driver = Driver.consuming()
        #expect(driver.importStart(10, round: 2) == nil)
        driver.failOver()
        driver.learn([Driver.topic])
        #expect(driver.importStart(5, round: 1) == nil)
        #expect(driver.startOffset()?.offset == Offset(10))
        #expect(driver.importStart(7, round: 3) == nil)
        #expect(driver.importStart(-1, round: 4) == .invalidRequest)
        #expect(driver.startOffset()?.importRound == 3)
        // A reminder would make the leader load the state.
        driver.pass(60_000)
        #expect(driver.core.takeTasks() == [])
        driver.share("a", 0)
        #expect(try load(&driver).start == 7)
    }

    @Test("an import replaces a used state only on request, and never while members subscribe")
    func importsIntoUsedGroup() throws {
        var driver = Driver.consuming()
        #expect(driver.importStart(10, round: 1) == nil)
        driver.share("a", 0)
        #expect(driver.importStart(20, round: 2, overwrites: true) == .groupSubscribedToTopic)
        let state = try load(&driver)
        driver.share("a", -1)
        #expect(driver.importStart(20, round: 3) == .groupSubscribedToTopic)
        #expect(driver.startOffset()?.importRound == nil)
        #expect(driver.importStart(20, round: 4, overwrites: true) == nil)
        #expect(write(state, 1, &driver) == .fencedState)
        #expect(driver.startOffset()?.offset == Offset(20))
    }

    @Test("a consumer group takes no start offsets")
    func importsIntoConsumerGroup() {
        var driver = Driver.consuming()
        driver.commit(to: 1)
        #expect(driver.importStart(10, round: 1) == .groupIDNotFound)
    }

    @Test("an imported state has version 2, and ends with its round")
    func importedBytes() throws {
        var state = ShareState(start: 9)
        let local = try #require(GroupRecord.shareState(group: "g", partition, state).value)
        state.importRound = 3 << 32 | 4
        let record = GroupRecord.shareState(group: "g", partition, state)
        let expected: [UInt8] = [2] + local.dropFirst() + [0, 0, 0, 3, 0, 0, 0, 4]
        #expect(record.value == expected)
        #expect(try GroupRecord(key: record.key, value: expected) == record)
    }

    @Test("a deleted topic loses its states, and no late write restores them")
    func topicDeletion() throws {
        var driver = joined()
        let state = try load(&driver)
        #expect(driver.core.topicIDs == [Driver.topicID])
        driver.receive(.topicDeleted(Driver.topicID, at: driver.time))
        #expect(write(state, 1, &driver) == .fencedState)
        driver.failOver()
        #expect(driver.core.topicIDs == [])
    }

    @Test("leaders are reminded of dead letters until these are written, also after a snapshot")
    func reminders() throws {
        var driver = joined()
        let finished = try load(&driver)
        var state = finished
        state.spans = [ShareState.Span(1..<2, .exhausted, deliveries: 5)]
        _ = write(state, 1, &driver)
        let records = driver.core.snapshotRecords(from: nil, countMax: 100).records
        #expect(records.map { $0.value?.first } == [3, 1, 1])
        #expect(
            Hexadecimal.text(records[2].key) == "0106000167"
                + "0000000000000000000000000000004d00000000")
        driver = Driver(
            replaying: try records.map { try GroupRecord(key: $0.key, value: $0.value) })
        driver.pass(ShareTable.reminderInterval)
        let reminder = CoordinatorTask.resumeShare(
            group: "g", topicID: Driver.topicID, partition: 0)
        #expect(driver.core.takeTasks() == [reminder, reminder])
        _ = write(finished, 2, &driver)
        driver.pass(60_000)
        #expect(driver.core.takeTasks() == [])
    }

    @Test("states count against the memory of groups")
    func memory() throws {
        var driver = Driver.consuming { $0.footprintMax = 10_000 }
        driver.share("a", 0)
        var state = try load(&driver)
        state.end = 1000
        state.spans = (0..<Int64(200)).map {
            ShareState.Span($0..<($0 + 1), .delayed, deliveries: 1)
        }
        #expect(write(state, 1, &driver) == .groupMaxSizeReached)
    }
}

extension Driver {
    @discardableResult
    fileprivate mutating func share(_ member: String, _ epoch: Int32? = nil) -> ConsumerHeartbeat
        .Answer?
    {
        beat(member, epoch) { $0.isShare = true }
    }

    fileprivate mutating func importStart(_ offset: Int64, round: UInt64, overwrites: Bool = false)
        -> GroupError?
    {
        let entry = OffsetCommit.Entry(
            topic: "t", topicID: Self.topicID, partition: 0, offset: Offset(offset))
        var request = OffsetCommit(groupID: "g", entries: [entry])
        request.importRound = round
        request.isShare = true
        request.overwrites = overwrites
        guard case .offsetCommit(let answer)? = ask(.offsetCommit(request)) else {
            return .notCoordinator
        }
        return answer.errors[0]
    }

    fileprivate mutating func startOffset() -> CommittedOffset? {
        var request = OffsetFetch(groupID: "g", topics: nil)
        request.isShare = true
        guard case .offsetFetch(let answer)? = ask(.offsetFetch(request)) else { return nil }
        return answer.topics.first?.rows.first?.committed
    }

    fileprivate mutating func change(_ action: ShareStateRequest.Action) -> ShareStateRequest
        .Answer?
    {
        guard
            case .shareState(let answer)? = ask(
                .shareState(ShareStateRequest(groupID: "g", action)))
        else { return nil }
        return answer
    }
}
