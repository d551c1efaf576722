// SPDX-License-Identifier: Apache-2.0

import GroupCore
import Participation
import Records
import Testing
import TransactionCore

@Suite("Epochs, timeouts and connections of transactions")
struct TransactionFencingTests {
    private let driver = Driver()
    private let id = Driver.id

    @Test("A new instance aborts the open transaction, waits for its end, and fences the old one")
    func successor() throws {
        let zombie = try driver.begin()
        driver.held = [.calls]
        let request = driver.send(.initialize(id, timeout: 1000, stated: nil))
        #expect(
            driver.replies[request] == nil
                && driver.calls.first == .end(zombie, .abort, Driver.partition))
        driver.held = []
        #expect(
            driver.replies[request] == .producer(zombie.producer.next) && driver.phase == .empty)
        let requests: [TransactionRequest] = [
            .initialize(id, timeout: 1000, stated: zombie.producer),
            .add(id, zombie.producer, [Driver.group], over: driver.connection),
            driver.admit(zombie.producer), driver.admit(zombie.producer, adds: true),
            driver.end(zombie.producer, .commit),
            driver.end(zombie.producer, .commit, raisesEpoch: true),
            driver.end(zombie.producer, .abort, raisesEpoch: true),
        ]
        for request in requests { #expect(driver.ask(request) == .refused(.fenced)) }
    }

    @Test(
        "A stated pair is raised if it is current, repeated if it is the previous one, and else fenced"
    )
    func statedPair() throws {
        let first = try driver.initialize()
        let second = try driver.initialize(stating: first)
        try driver.begin(second)
        #expect(try driver.initialize(stating: first) == first.next && driver.phase == .ongoing)
        #expect(
            try driver.initialize(stating: second) == second.next
                && driver.told == [.abort, .abort])
        #expect(driver.ask(.initialize(id, timeout: 1, stated: first)) == .refused(.fenced))
        try driver.initialize()
        #expect(driver.ask(.initialize(id, timeout: 1, stated: second)) == .refused(.fenced))
    }

    @Test("An initialization fails without a producer id, and stores nothing")
    func noProducerID() {
        driver.held = [.allocations]
        let request = driver.send(.initialize(id, timeout: 1, stated: nil))
        driver.end(.allocateProducerID, with: .allocated(nil))
        #expect(driver.replies[request] == .refused(.unavailable) && driver.appendCount == 0)
    }

    @Test("With nothing open a commit is invalid, and an abort of KIP-890 raises the epoch once")
    func nothingOpen() throws {
        let producer = try driver.initialize()
        for raisesEpoch in [false, true] {
            #expect(
                driver.ask(driver.end(producer, .commit, raisesEpoch: raisesEpoch))
                    == .refused(.invalidState))
        }
        for _ in 0..<2 {
            #expect(
                driver.ask(driver.end(producer, .abort, raisesEpoch: true))
                    == .producer(producer.next))
        }
        #expect(driver.told.isEmpty && driver.observations.isEmpty)
    }

    @Test("A timeout counts from the first add, aborts, and fences a late commit")
    func timeout() throws {
        let producer = try driver.begin().producer
        driver.pass(59_999)
        driver.ask(driver.admit(producer, to: .partition(topic: 5, 1), adds: true))
        #expect(driver.phase == .ongoing)
        driver.pass(1)
        #expect(
            driver.observations == [.decided(id, .abort, by: .timeout)] && driver.told.count == 3)
        for raisesEpoch in [false, true] {
            #expect(
                driver.ask(driver.end(producer, .commit, raisesEpoch: raisesEpoch))
                    == .refused(.fenced))
        }
        #expect(
            driver.ask(driver.end(producer, .abort, raisesEpoch: true)) == .producer(producer.next))
        #expect(try driver.initialize(stating: producer) == producer.next)
    }

    @Test("A timeout whose append fails is repeated")
    func failedTimeout() throws {
        try driver.begin()
        driver.held = [.appends]
        driver.pass(60_000)
        driver.endAppend(isDurable: false, isStored: false)
        driver.held = []
        #expect(driver.told.isEmpty)
        driver.pass(1000)
        #expect(driver.told == [.abort, .abort])
    }

    @Test(
        "A new coordinator subtracts the elapsed time only if it trusts its clock",
        arguments: [
            (true, 40_000, 20_000), (false, 40_000, 60_000), (true, -99_000, 60_000),
            (true, 99_000, 0),
        ] as [(Bool, Int64, Int64)])
    func timeoutAfterReplay(countsAge: Bool, elapsed: Int64, left: Int64) throws {
        try driver.begin()
        driver.countsAge = countsAge
        driver.wall += elapsed
        try driver.failOver()
        if left > 0 {
            driver.pass(left - 1)
            #expect(driver.phase == .ongoing)
            driver.pass(1)
        }
        #expect(driver.phase == .completeAbort)
    }

    @Test(
        "After epoch 32,766 comes one new producer id, also if the reply is lost",
        arguments: ["commit", "timeout", "initialize"], [false, true])
    func lastEpoch(cause: String, failsOver: Bool) throws {
        let last = ProducerIdentity(id: try driver.initialize().id, epoch: 32_766)
        driver.log[id]?.replaceSubrange(9...10, with: [0x7f, 0xfd])
        try driver.failOver()
        #expect(try driver.initialize() == last)
        let transaction = try driver.begin(last)
        let request =
            cause == "commit"
            ? driver.end(last, .commit, raisesEpoch: true)
            : .initialize(id, timeout: 60_000, stated: last)
        if cause == "timeout" { driver.pass(61_000) } else { driver.send(request) }
        if failsOver { try driver.failOver() }
        let next = ProducerIdentity(id: last.id + 1, epoch: 0)
        #expect(driver.ask(request) == .producer(next))
        #expect(
            driver.madeCalls.first
                == .end(transaction, cause == "commit" ? .commit : .abort, Driver.partition))
        #expect(driver.ask(driver.admit(last, adds: true)) == .refused(.fenced))
        try driver.begin(next)
    }

    @Test("A delayed end does not end the next transaction", arguments: 0...2, [false, true])
    func delayedEnd(failovers: Int, raisesEpoch: Bool) throws {
        let first = try driver.begin().producer
        let delayed = driver.end(first, .commit, raisesEpoch: raisesEpoch)
        driver.pass(10)
        driver.connection = ClientConnection(id: 2, acceptTime: driver.now)
        let second =
            driver.ask(driver.end(first, .commit, raisesEpoch: raisesEpoch))?.producer ?? first
        try driver.begin(second)
        for _ in 0..<failovers { try driver.failOver() }
        #expect(
            driver.ask(delayed) == (raisesEpoch ? .producer(second) : .refused(.staleConnection)))
        #expect(driver.phase == .ongoing)
        if failovers > 0, !raisesEpoch {
            #expect(driver.ask(driver.end(second, .abort)) == .refused(.staleConnection))
            driver.connection = ClientConnection(id: 3, acceptTime: driver.now + 1)
        }
        driver.ask(driver.end(second, .abort, raisesEpoch: raisesEpoch))
        #expect(driver.phase == .completeAbort)
    }
}
