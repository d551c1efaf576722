// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Testing

@Suite("Migration between the group protocols")
struct GroupConversionTests {
    private var driver = Driver.consuming()

    /// Makes a stable classic group of one member, and returns the member's id.
    private mutating func classicMember(
        type: String = "consumer", instance: String? = nil, owning owned: [Int32] = [],
        given: [UInt8] = assignment("t", [0, 1, 2, 3])
    ) throws -> String {
        let join = driver.join(instance: instance, type: type, metadata: Self.metadata(owned))
        driver.pass(1000)
        let member = try #require(driver.joined(join)).memberID
        driver.sync(as: member, 1, giving: [member: given])
        return member
    }

    private static func metadata(_ owned: [Int32]) -> [UInt8] {
        Array(subscription(["t"]).dropLast(4)) + assignment("t", owned).dropFirst(2).dropLast(4)
    }

    /// Joins and syncs, and returns the assignment.
    private mutating func rejoin(_ member: String, owning owned: [Int32]) throws -> [Int32]? {
        let join = driver.join(as: member, metadata: Self.metadata(owned))
        let answer = try #require(driver.joined(join))
        #expect(answer.leaderID == "")
        let sync = driver.sync(as: answer.memberID, answer.generation, protocolName: "range")
        return ConsumerAssignment(driver.synced(sync)?.assignment ?? [])?.partitions.map(
            \.partition)
    }

    @Test("converts in one append, and translates classic members", arguments: [false, true])
    mutating func converts(isCooperative: Bool) throws {
        let old = try classicMember()
        driver.isLogPrompt = false
        driver.beat("n", 0)
        #expect(driver.underWay.map(\.records.count) == [3])
        driver.endAppends()
        driver.failOver()
        #expect(driver.heartbeat(as: old, 1) == .rebalanceInProgress)
        driver.commit(as: old, 1, partition: 3, to: 9)
        if isCooperative { #expect(try rejoin(old, owning: [0, 1, 2, 3]) == [0, 1]) }
        #expect(driver.beat("n")?.numbers == nil)
        #expect(try rejoin(old, owning: isCooperative ? [0, 1] : []) == [0, 1])
        #expect(driver.beat("n")?.numbers == [2, 3])
        #expect(driver.offset(partition: 3) == 9)
        #expect(driver.heartbeat(as: old, 3) == nil)
        driver.beat("n", -1)
        #expect(try rejoin(old, owning: []) == [0, 1, 2, 3])
        #expect(driver.overview?.type == .consumer)
    }

    @Test("keeps partitions that are being revoked, and fails waiting joins")
    mutating func duringRebalance() throws {
        _ = try classicMember(owning: [0, 1, 2, 3], given: assignment("t", [0, 1]))
        let waiting = driver.join(metadata: Self.metadata([]))
        #expect(driver.beat("n", 0)?.numbers == [])
        #expect(driver.joined(waiting)?.error == .rebalanceInProgress)
    }

    @Test("admits a classic member with a new id, but not with that of a removed one")
    mutating func removedMember() throws {
        driver.beat("n", 0)
        let first = driver.join(metadata: Self.metadata([]), handshake: true)
        let member = try #require(driver.joined(first)).memberID
        #expect(try rejoin(member, owning: []) == [])
        driver.pass(10_000)
        let again = driver.join(as: member, metadata: Self.metadata([2]))
        #expect(driver.joined(again)?.error == .unknownMemberID)
    }

    @Test("refuses commits for partitions that a waiting join has released")
    mutating func releasedByJoin() throws {
        let old = try classicMember(owning: [0, 1, 2, 3], given: assignment("t", [0, 1]))
        driver.join(handshake: true)
        driver.join(as: old, metadata: Self.metadata([0, 1]))
        #expect(driver.beat("n", 0)?.numbers == [2, 3])
        driver.commit(as: old, 1, partition: 0, to: 9)
        driver.commit(as: old, 1, partition: 3, to: 9)
        #expect(driver.offset(partition: 0) == 9)
        #expect(driver.offset(partition: 3) == -1)
        #expect(driver.heartbeat(as: old, 1) == .rebalanceInProgress)
    }

    @Test("lets a static member take over from its classic self")
    mutating func staticMember() throws {
        let old = try classicMember(instance: "i")
        #expect(driver.beat("n", 0) { $0.instanceID = "i" }?.numbers == [0, 1, 2, 3])
        #expect(driver.heartbeat(as: old, 1, instance: "i") == .fencedInstanceID)
    }

    @Test("leaves a group classic that it cannot translate")
    mutating func refuses() throws {
        let cases: [(String, [UInt8], GroupError)] = [
            ("connect", [], .groupIDNotFound), ("consumer", [9], .groupIDNotFound),
            ("consumer", [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 7], .groupIDNotFound),
            ("consumer", assignment("unknown", [0]), .coordinatorLoadInProgress),
        ]
        for (type, given, error) in cases {
            driver = .consuming()
            let old = try classicMember(type: type, given: given)
            #expect(driver.beat("n", 0)?.error == error)
            #expect(driver.heartbeat(as: old, 1) == nil)
        }
    }

    @Test("switches an empty group both ways, with its offsets")
    mutating func empty() {
        driver.commit(to: 4)
        driver.beat("n", 0)
        #expect(driver.overview?.type == .consumer)
        driver.beat("n", -1)
        _ = driver.stableGroup(1)
        driver.failOver()
        #expect(driver.overview?.type == .classic)
        #expect(driver.overview?.generation == 3)
        #expect(driver.offset() == 4)
    }
}
