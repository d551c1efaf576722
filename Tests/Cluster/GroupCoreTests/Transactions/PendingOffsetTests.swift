// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Participation
import Records
import Testing

extension TransactionIdentity {
    /// A transaction of the producer whose transactional id is `p` and its number.
    init(_ producer: Int64, ticket: UInt64 = 1) {
        self.init(
            id: TransactionalID("p\(producer)") ?? .unknown,
            producer: ProducerIdentity(id: producer, epoch: 0),
            ticket: TransactionTicket(ticket))
    }
}

extension Driver {
    /// Commits an offset in a transaction, whose coordinator grants its ticket by default.
    @discardableResult
    mutating func commit(
        _ offset: Int64, in transaction: TransactionIdentity, as member: String = "",
        _ generation: Int32 = -1,
        partition: Int32 = 0, grants: Bool = true
    ) -> RequestID {
        let entry = OffsetCommit.Entry(
            topic: "t", topicID: Self.topicID, partition: partition, offset: Offset(offset),
            metadata: "")
        var request = OffsetCommit(
            groupID: "g", generation: generation, memberID: member, entries: [entry])
        request.claim = Claim(
            id: transaction.id, producer: transaction.producer, participant: .group([0x67]),
            adds: true)
        let id = send(.offsetCommit(request))
        if grants, let call = calls.popLast() {
            receive(participating: .replied(call, .granted(transaction.ticket)))
        }
        return id
    }

    /// Whether the partitions 0 and 1 are unstable.
    fileprivate mutating func unstable(requiresStable: Bool = true) -> [Bool] {
        var request = OffsetFetch(groupID: "g", topics: [.init(name: "t", partitions: [0, 1])])
        request.requiresStable = requiresStable
        let id = send(.offsetFetch(request))
        return if case .offsetFetch(let answer)? = answers[id] {
            answer.topics[0].rows.map(\.isUnstable)
        } else { [] }
    }
}

@Suite("Offsets in transactions")
struct PendingOffsetTests {
    private let first = TransactionIdentity(7)
    private let second = TransactionIdentity(8)
    private var driver = Driver {
        $0.offsetRetention = 1000
        $0.offsetRetentionCheckInterval = 1000
        $0.emptyGroupRetention = 1000
    }

    @Test(
        "count once their transaction commits, also after a replay",
        arguments: [TransactionOutcome.commit, .abort], ["live", "log", "snapshot"])
    mutating func outcomes(outcome: TransactionOutcome, source: String) {
        driver.commit(to: 1)
        driver.commit(5, in: first)
        if source != "live" {
            driver = Driver(
                replaying: source == "log"
                    ? driver.log : driver.core.snapshotRecords(from: nil, countMax: 99).records)
        }
        #expect(driver.offset() == 1 && driver.unstable() == [true, false])
        #expect(driver.unstable(requiresStable: false) == [false, false])
        let end = driver.end(first, outcome)
        let again = driver.end(first, .commit)
        #expect(driver.replies[end] == .closed && driver.replies[again] == .done)
        for var driver in [driver, Driver(replaying: driver.log)] {
            #expect(
                driver.offset() == (outcome == .commit ? 5 : 1)
                    && driver.unstable() == [false, false])
        }
    }

    @Test("need one grant, which the end of their transaction makes void")
    mutating func admission() {
        let request = driver.commit(5, in: first, grants: false)
        #expect(driver.log.isEmpty && driver.calls.count == 1)
        driver.end(first, .abort)
        driver.receive(participating: .replied(driver.calls.removeFirst(), .granted(first.ticket)))
        #expect(driver.answers[request] == nil && driver.calls.count == 1)
        driver.receive(participating: .replied(driver.calls.removeFirst(), .refused(.fenced)))
        var refusal = OffsetCommit.Answer(errors: [.coordinatorNotAvailable])
        refusal.refusal = .fenced
        #expect(driver.answers[request] == .offsetCommit(refusal) && driver.core.groupCount == 0)
        driver.commit(5, in: second)
        let later = driver.commit(6, in: second, grants: false)
        #expect(driver.committed(later) == .some(nil) && driver.calls.isEmpty)
    }

    @Test("ignore the end of another ticket")
    mutating func lateEnd() {
        driver.commit(5, in: TransactionIdentity(7, ticket: 2))
        let end = driver.end(first, .commit)
        #expect(
            driver.replies[end] == .done && driver.offset() == -1
                && driver.unstable() == [true, false])
    }

    @Test("are checked against the generation if they name one, and outlast a rebalance")
    mutating func rebalance() {
        let members = driver.stableGroup(2)
        let requests = [
            driver.commit(9, in: first, as: members[0], 0),
            driver.commit(9, in: first, as: "stranger", 1),
            driver.commit(4, in: first), driver.commit(5, in: first, as: members[0], 1),
        ]
        #expect(
            requests.compactMap { driver.committed($0) } == [
                .illegalGeneration, .unknownMemberID, nil, nil,
            ])
        _ = driver.leave("g", LeaveGroup.Leaver(memberID: members[0], instanceID: nil))
        driver.join(as: members[1], metadata: subscription(["t"]))
        let zombie = driver.commit(9, in: first, as: members[0], 1)
        #expect(
            driver.committed(zombie) == .some(.unknownMemberID)
                && driver.unstable() == [true, false])
        driver.end(first, .commit)
        #expect(driver.offset() == 5)
    }

    @Test(
        "yield to a later write",
        arguments: ["commit", "deletion", "topic", "transaction", "transaction ends last"],
        [false, true])
    mutating func laterWrite(write: String, isLogPrompt: Bool) {
        driver.commit(to: 1)
        driver.isLogPrompt = isLogPrompt
        driver.commit(5, in: first)
        switch write {
        case "commit": driver.commit(to: 3)
        case "deletion": _ = driver.deleteOffset()
        case "topic": driver.receive(.topicDeleted(Driver.topicID, at: driver.time))
        default: driver.commit(3, in: second)
        }
        for transaction in write.hasSuffix("last") ? [first, second] : [second, first] {
            driver.end(transaction, .commit)
        }
        driver.endAppends()
        for var driver in [driver, Driver(replaying: driver.log)] {
            #expect(driver.offset() == (write == "deletion" || write == "topic" ? -1 : 3))
            #expect(driver.core.openTransactions.isEmpty)
        }
    }

    @Test(
        "are ended by one append, which includes those under way, and may be repeated after a failure"
    )
    mutating func appendsUnderWay() {
        driver.commit(5, in: first)
        driver.isLogPrompt = false
        driver.commit(6, in: first, partition: 1)
        #expect(driver.unstable() == [true, true])
        let failed = driver.end(first, .commit)
        let behind = driver.end(first, .commit)
        #expect(driver.underWay.map(\.records.count) == [1, 4, 1] && driver.replies.isEmpty)
        #expect(driver.unstable() == [true, true])
        for isDurable in [true, false, true] { driver.endFirstAppend(durable: isDurable) }
        #expect([failed, behind].allSatisfy { driver.replies[$0] == .refused(.unavailable) })
        #expect(driver.offset() == -1)
        driver.isLogPrompt = true
        let retry = driver.end(first, .commit)
        #expect(
            driver.replies[retry] == .closed && driver.offset() == 5
                && driver.offset(partition: 1) == 6)
    }

    @Test(
        "keep their group from deletion and expiry, and are asked about", arguments: [false, true])
    mutating func keptGroup(isReplayed: Bool) {
        driver.commit(partition: 1, to: 1)
        driver.commit(5, in: first)
        if isReplayed {
            driver = Driver(
                {
                    $0.offsetRetention = 1000
                    $0.offsetRetentionCheckInterval = 1000
                }, replaying: driver.log)
        }
        #expect(driver.delete("g") == [.nonEmptyGroup])
        driver.pass(29_000)
        #expect(driver.calls.isEmpty)
        driver.pass(2000)
        #expect(
            driver.offset(partition: 1) == 1 && driver.calls == [.inquire(first, .group([0x67]))])
        driver.end(first, .abort)
        driver.pass(60_000)
        #expect(driver.core.groupCount == 0 && driver.calls.count == 1)
    }
}
