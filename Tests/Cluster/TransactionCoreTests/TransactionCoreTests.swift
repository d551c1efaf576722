// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Participation
import Records
import Testing
import TransactionCore

@Suite("The coordinator of transactions")
struct TransactionCoreTests {
    private let driver = Driver()
    private let id = Driver.id

    @Test(
        "stores a decision, then replies and tells the participants, and stores the end a second later",
        arguments: [TransactionOutcome.commit, .abort])
    func cycle(outcome: TransactionOutcome) throws {
        let transaction = try driver.begin()
        driver.held = [.appends, .calls]
        let request = driver.send(driver.end(transaction.producer, outcome))
        #expect(driver.replies[request] == nil && driver.calls.isEmpty)
        driver.held = [.calls]
        #expect(driver.replies[request] == .done)
        #expect(
            driver.calls == [Driver.partition, Driver.group].map { .end(transaction, outcome, $0) })
        #expect(driver.observations == [.decided(id, outcome, by: .producer)])
        let count = driver.appendCount
        driver.held = []
        driver.pass(999)
        #expect(driver.appendCount == count)
        driver.pass(1)
        try driver.failOver()
        #expect(
            driver.phase == (outcome == .commit ? .completeCommit : .completeAbort)
                && driver.told.count == 2)
    }

    @Test(
        "agrees with a retry after any failure of a commit",
        arguments: [
            "refused", "unknown", "unknown, lost", "unstored", "calling", "half", "ended", "idle",
        ], [false, true])
    func interruptedCommit(step: String, raisesEpoch: Bool) throws {
        let transaction = try driver.begin()
        driver.held = [.appends, .calls]
        let first = driver.send(driver.end(transaction.producer, .commit, raisesEpoch: raisesEpoch))
        if step == "refused" || step.hasPrefix("unknown") {
            driver.endAppend(isDurable: false, isStored: step != "refused")
            #expect(driver.replies[first] == .refused(.unavailable) && driver.told.isEmpty)
        } else if step != "unstored" {
            driver.endAppend()
            if step == "half" { driver.endCall() } else if step != "calling" { driver.held = [] }
            if step == "idle" { driver.pass(1000) }
        }
        if step != "refused", step != "unknown" { try driver.failOver() }
        driver.held = []
        driver.connection = ClientConnection(id: 2, acceptTime: driver.now + 1)
        let reply = driver.ask(driver.end(transaction.producer, .commit, raisesEpoch: raisesEpoch))
        #expect(reply == (raisesEpoch ? .producer(transaction.producer.next) : .done))
        #expect(
            driver.ask(driver.end(transaction.producer, .abort, raisesEpoch: raisesEpoch))
                == .refused(.invalidState))
        #expect(
            Set(driver.madeCalls)
                == Set([Driver.partition, Driver.group].map { .end(transaction, .commit, $0) }))
        #expect(driver.phase == .completeCommit)
    }

    @Test(
        "calls each participant until it is done, while the next transaction waits for five seconds"
    )
    func retries() throws {
        let transaction = try driver.begin()
        driver.held = [.calls]
        driver.ask(driver.end(transaction.producer, .commit))
        driver.endCall()
        let add = TransactionRequest.add(
            id, transaction.producer, [Driver.partition], over: driver.connection)
        let impatient = driver.send(add)
        for round in 0..<200 {
            #expect(driver.calls == [.end(transaction, .commit, Driver.group)])
            #expect(driver.replies[impatient] == (round < 10 ? nil : .refused(.concurrent)))
            driver.endCall(with: .refused(.unavailable))
            driver.pass(500)
        }
        let patient = driver.send(add)
        driver.endCall(with: .done)
        #expect(driver.replies[patient] == .done && driver.phase == .ongoing)
        #expect(driver.core.state(of: id)?.current?.ticket != transaction.ticket)
    }

    @Test("lets the adds that arrive during an append share the next one")
    func sharedAppend() throws {
        let producer = try driver.initialize()
        let count = driver.appendCount
        driver.held = [.appends]
        let requests = (0..<4).map {
            driver.send(driver.admit(producer, to: .partition(topic: 5, $0), adds: true))
        }
        driver.endAppend()
        #expect(requests.map { driver.replies[$0] != nil } == [true, false, false, false])
        driver.held = []
        let current = try #require(driver.core.state(of: id)?.current)
        #expect(requests.allSatisfy { driver.replies[$0] == .granted(current.ticket) })
        #expect(driver.appendCount == count + 2 && current.participants.count == 4)
    }

    @Test("grants a ticket only to the current epoch, for a participant of an open transaction")
    func admission() throws {
        let old = try driver.initialize()
        let producer = try driver.initialize()
        #expect(driver.ask(driver.admit(producer)) == .refused(.invalidState))
        let transaction = try driver.begin(producer)
        #expect(driver.ask(driver.admit(producer)) == .granted(transaction.ticket))
        #expect(
            driver.ask(driver.admit(producer, to: .partition(topic: 5, 1)))
                == .refused(.invalidState))
        #expect(
            driver.ask(driver.admit(ProducerIdentity(id: 1, epoch: 1)))
                == .refused(.unknownProducer))
        driver.held = [.calls]
        driver.ask(driver.end(producer, .commit))
        #expect(driver.ask(driver.admit(producer)) == .refused(.invalidState))
        #expect(
            driver.ask(driver.admit(old, adds: true)) == .refused(.fenced),
            "the epoch is checked first")
    }

    @Test(
        "replies without a new fact only after a confirmation that began after the request",
        arguments: [false, true])
    func confirmation(isLeading: Bool) throws {
        let transaction = try driver.begin()
        driver.held = [.confirmations]
        let early = driver.send(driver.admit(transaction.producer))
        let late = driver.send(driver.admit(transaction.producer))
        #expect(driver.replies[early] == nil)
        driver.end(.confirmLeadership, with: .confirmed(true))
        #expect(
            driver.replies[early] == .granted(transaction.ticket) && driver.replies[late] == nil)
        driver.end(.confirmLeadership, with: .confirmed(isLeading))
        #expect(
            driver.replies[late]
                == (isLeading ? .granted(transaction.ticket) : .refused(.notCoordinator)))
    }

    @Test("decides a reply after the confirmation, not before")
    func decidedAfterwards() throws {
        let transaction = try driver.begin()
        driver.held = [.appends, .confirmations]
        driver.send(.call(.abort(id, nil)))
        let request = driver.send(driver.admit(transaction.producer))
        driver.held = [.confirmations]
        #expect(driver.replies[request] == nil)
        driver.held = []
        #expect(driver.replies[request] == .refused(.fenced))
    }

    @Test("ends a transaction that it does not know by its last outcome, else by abort")
    func inquiries() throws {
        let first = try driver.begin()
        func inquire(_ transaction: TransactionIdentity) -> [TransactionCall] {
            let count = driver.madeCalls.count
            #expect(driver.ask(.call(.inquire(transaction, Driver.partition))) == .done)
            return Array(driver.madeCalls[count...])
        }
        #expect(inquire(first) == [])
        driver.held = [.calls]
        driver.ask(driver.end(first.producer, .commit))
        #expect(inquire(first) == [])
        driver.held = []
        let second = try driver.begin(first.producer)
        #expect(
            inquire(first) == [.end(first, .commit, Driver.partition)] && driver.phase == .ongoing)
        driver.log = [:]
        try driver.failOver()
        #expect(inquire(second) == [.end(second, .abort, Driver.partition)])
        #expect(driver.observations.last == .orphanEnded(second, .abort, Driver.partition))
        driver.held = [.confirmations]
        let count = driver.madeCalls.count
        driver.send(.call(.inquire(second, Driver.partition)))
        driver.end(.confirmLeadership, with: .confirmed(false))
        #expect(driver.madeCalls.count == count, "a deposed coordinator ends nothing")
    }

    @Test("lets an operator abort only the open transaction")
    func operatorAbort() throws {
        let first = try driver.begin()
        driver.held = [.calls]
        driver.ask(driver.end(first.producer, .commit))
        #expect(driver.ask(.call(.abort(id, first.ticket))) == .refused(.invalidState))
        driver.held = []
        let second = try driver.begin(first.producer)
        #expect(driver.ask(.call(.abort(id, first.ticket))) == .refused(.unknownProducer))
        #expect(driver.ask(.call(.abort(id, second.ticket))) == .done)
        #expect(driver.observations.last == .decided(id, .abort, by: .operator))
        #expect(driver.ask(driver.end(first.producer, .commit)) == .refused(.fenced))
    }

    @Test("evicts the longest idle id for a new one, but none that is recent or has a transaction")
    func eviction() throws {
        let driver = Driver {
            $0.idsMax = 3
            $0.idleMin = 10_000
        }
        let ids = ["z", "a", "c", "d", "e"].compactMap { TransactionalID($0) }
        func isRefused(_ id: TransactionalID) -> Bool {
            driver.ask(.initialize(id, timeout: 1, stated: nil)) == .refused(.tooManyIDs)
        }
        _ = try driver.begin()
        for id in ids[..<2] {
            driver.pass(1000)
            #expect(!isRefused(id))
        }
        #expect(isRefused(ids[2]))
        driver.pass(10_000)
        #expect(!isRefused(ids[2]))
        #expect(driver.log[ids[0]] == nil && driver.log[ids[1]] != nil)
        #expect(!isRefused(ids[3]) && isRefused(ids[4]))
        #expect(Set(driver.log.keys) == [id, ids[2], ids[3]] && driver.core.idCount == 3)
    }

    @Test("limits timeouts, ids and participants")
    func limits() throws {
        let driver = Driver { $0.idsMax = 1 }
        for timeout in [0, -1, 900_001] as [Int32] {
            #expect(
                driver.ask(.initialize(id, timeout: timeout, stated: nil))
                    == .refused(.invalidTimeout))
        }
        driver.held = [.appends]
        driver.send(.initialize(id, timeout: 900_000, stated: nil))
        let other = TransactionRequest.initialize(
            try #require(TransactionalID("q")), timeout: 1, stated: nil)
        #expect(driver.ask(other) == .refused(.tooManyIDs))
        driver.endAppend(isDurable: false, isStored: false)
        driver.held = []
        let producer = try driver.begin().producer
        let many = (0..<10_999).map { Participant.partition(topic: 6, $0) }
        #expect(
            driver.ask(.add(id, producer, many, over: driver.connection))
                == .refused(.tooManyParticipants))
        #expect(driver.core.state(of: id)?.current?.participants.count == 2)
        #expect(
            driver.ask(.add(id, producer, Array(many.dropLast()), over: driver.connection)) == .done
        )
    }

    @Test("forgets an id that has been idle for its retention", arguments: [false, true])
    func expiry(failsOver: Bool) throws {
        let driver = Driver { $0.idleRetention = 10_000 }
        let transaction = try driver.begin()
        driver.pass(20_000)
        driver.ask(driver.end(transaction.producer, .commit))
        driver.pass(5000)
        if failsOver { try driver.failOver() }
        driver.pass(5990)
        #expect(driver.core.idCount == 1)
        driver.pass(20)
        #expect(
            driver.core.idCount == 0 && driver.log.isEmpty
                && driver.core.nextDeadline ?? .max > driver.now)
        #expect(
            driver.ask(driver.admit(transaction.producer, adds: true)) == .refused(.unknownProducer)
        )
        #expect(try driver.initialize(stating: transaction.producer).id != transaction.producer.id)
    }
}
