// SPDX-License-Identifier: Apache-2.0

import Bytes
import GroupCore
import Records
import Testing

extension Driver {
    /// Imports an offset into the group `g`; returns the error, or `nil` while there is no answer.
    @discardableResult
    fileprivate mutating func mirror(
        _ offset: Int64, round: UInt64, topic: String = "t", id: UInt128 = topicID,
        _ adjust: (inout OffsetCommit) -> Void = { _ in }
    ) -> GroupError?? {
        let entry = OffsetCommit.Entry(
            topic: topic, topicID: id, partition: 0, offset: Offset(offset), metadata: "")
        var request = OffsetCommit(groupID: "g", entries: [entry])
        request.importRound = round
        adjust(&request)
        let sent = send(.offsetCommit(request))
        return committed(sent)
    }

    /// The offset of the group `g`, as a coordinator has it after a restart.
    fileprivate var replayed: CommittedOffset? {
        Driver(replaying: log).core.overview(of: "g")?.commits.first?.committed
    }
}

@Suite("An imported offset")
struct OffsetImportTests {
    private let taken: GroupError?? = .some(nil)
    private let inUse: GroupError?? = .groupSubscribedToTopic
    private var driver = Driver()

    @Test("may rewind, but never replaces a later round's", arguments: ["live", "log", "pending"])
    mutating func rounds(source: String) {
        driver.isLogPrompt = source != "pending"
        driver.mirror(9, round: 1)
        driver.mirror(5, round: 3)
        if source == "log" { driver = Driver(replaying: driver.log) }
        driver.mirror(7, round: 2)
        driver.endAppends()
        #expect(driver.offset() == 5)
    }

    @Test("never replaces a client's, even before that is durable", arguments: [true, false])
    mutating func localCommit(isDurable: Bool) {
        driver.mirror(1, round: 1)
        driver.isLogPrompt = isDurable
        driver.commit(to: 2)
        driver.mirror(9, round: 2)
        driver.endAppends()
        #expect(driver.offset() == 2)
    }

    @Test("replaces the offset of a deleted topic with the same name") mutating func recreated() {
        driver.commit(to: 2)
        #expect(driver.mirror(9, round: 1) == inUse)
        #expect(driver.mirror(9, round: 1, id: 78) == taken)
    }

    @Test("is refused while a transaction has an offset") mutating func pending() {
        driver.commit(5, in: TransactionIdentity(7))
        #expect(driver.mirror(9, round: 1) == inUse)
        driver.end(TransactionIdentity(7), .abort)
        #expect(driver.mirror(9, round: 2) == taken)
    }

    @Test("is taken only for topics that no member may read") mutating func members() {
        _ = driver.stableGroup(1, topics: ["t"])
        #expect(driver.mirror(9, round: 1) == inUse)
        #expect(driver.mirror(9, round: 1, topic: "u") == taken)
        driver = Driver()
        driver.join(type: "connect")
        #expect(driver.mirror(9, round: 1, topic: "u") == inUse)
    }

    @Test("leaves its origin in the commits of clients", arguments: [false, true])
    mutating func origin(inTransaction: Bool) {
        driver.mirror(100, round: 1) { $0.recordsOrigins = true }
        if inTransaction {
            driver.commit(800, in: TransactionIdentity(7))
            driver.end(TransactionIdentity(7), .commit)
        } else {
            driver.commit(to: 800)
        }
        #expect(driver.replayed?.offset == Offset(800) && driver.replayed?.importRound == nil)
        #expect(driver.replayed?.origin == MirrorOrigin(Offset(100)))
    }

    @Test("replaces a client's on request, but not while members read the topic")
    mutating func overwrite() {
        driver.commit(to: 1000)
        driver.mirror(300, round: 1) { $0.overwrites = true }
        #expect(driver.mirror(310, round: 2) == taken && driver.offset() == 310)
        _ = driver.stableGroup(1, topics: ["t"])
        #expect(driver.mirror(320, round: 3) { $0.overwrites = true } == inUse)
    }

    @Test("is confirmed without losing the commits that are under way")
    mutating func confirmation() {
        driver.isLogPrompt = false
        driver.commit(to: 800)
        driver.mirror(110, round: 1) { $0.amendment = .confirm }
        driver.commit(to: 810)
        driver.endAppends()
        #expect(driver.replayed?.offset == Offset(810))
        #expect(driver.replayed?.origin == MirrorOrigin(Offset(110), isConfirmed: true))
    }

    @Test("passes to a new copy, with its origin unless it has diverged", arguments: [false, true])
    mutating func inheritance(isDiverged: Bool) {
        driver.mirror(100, round: 1) { $0.recordsOrigins = true }
        driver.commit(to: 800)
        let amendment = MirrorAmendment.inherit(
            from: Driver.topicID, diverged: isDiverged ? [0] : [])
        #expect(driver.mirror(0, round: 2, id: 78) { $0.amendment = amendment } == taken)
        #expect(driver.mirror(100, round: 3, id: 78) == inUse)
        #expect(driver.replayed?.offset == Offset(800) && driver.replayed?.topicID == 78)
        #expect(driver.replayed?.origin == (isDiverged ? nil : MirrorOrigin(Offset(100))))
    }

    @Test("is stored in version 3 if it has an origin") func originBytes() throws {
        var committed = CommittedOffset(
            topicID: 77, offset: Offset(5), commitTime: Timestamp(milliseconds: 1))
        committed.origin = MirrorOrigin(Offset(4), isConfirmed: true)
        let record = GroupRecord.offset(
            group: "g", TopicPartition(topic: "t", partition: 0), committed)
        let golden = """
            03 0000000000000000 000000000000004d 0000000000000005 ffffffff
            0000000000000001 ffffffffffffffff 0000 0000000000000000 0000000000000004 01
            """
        let value = try #require(record.value)
        #expect(Hexadecimal.text(value) == golden.filter(\.isHexDigit))
        #expect(try GroupRecord(key: record.key, value: value) == record)
    }

    @Test("is stored in version 2, with its round") func bytes() throws {
        var committed = CommittedOffset(
            topicID: 77, offset: Offset(5), leaderEpoch: -1, metadata: "",
            commitTime: Timestamp(milliseconds: 1), expireTime: nil)
        committed.importRound = 3 << 32 | 4
        let record = GroupRecord.offset(
            group: "g", TopicPartition(topic: "t", partition: 0), committed)
        let golden = """
            02 0000000000000000 000000000000004d 0000000000000005 ffffffff
            0000000000000001 ffffffffffffffff 0000 00000003 00000004
            """
        let value = try #require(record.value)
        #expect(Hexadecimal.text(value) == golden.filter(\.isHexDigit))
        #expect(try GroupRecord(key: record.key, value: value) == record)
        let withoutRound = Array(value.dropLast(8))
        for bytes in [withoutRound, withoutRound + [UInt8](repeating: 0, count: 8)] {
            #expect(throws: GroupRecordError.self) {
                try GroupRecord(key: record.key, value: bytes)
            }
        }
    }
}
