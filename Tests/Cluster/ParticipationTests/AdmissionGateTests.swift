// SPDX-License-Identifier: Apache-2.0

import Participation
import Records
import Testing

extension TransactionIdentity {
    /// A transaction of producer 7, whose transactional id is `p`.
    init(ticket: UInt64) {
        self.init(
            id: TransactionalID("p") ?? .unknown, producer: ProducerIdentity(id: 7, epoch: 2),
            ticket: TransactionTicket(ticket))
    }

    func claim(adds: Bool) -> Claim {
        Claim(id: id, producer: producer, participant: .partition(topic: 5, 3), adds: adds)
    }
}

@Suite("The gate of transactions")
struct AdmissionGateTests {
    private let transaction = TransactionIdentity(ticket: 1)
    private var gate = AdmissionGate<String>()

    /// Parks a write, and returns the question about it.
    private mutating func ask(_ write: String, adds: Bool = false, sequence: Int32 = 0) throws
        -> TransactionCall
    {
        gate.park(write, of: transaction.claim(adds: adds), sequence: sequence)
        let questions = gate.takeQuestions()
        try #require(questions.count == 1)
        return questions[0]
    }

    private mutating func grant(_ question: TransactionCall, ticket: UInt64 = 1) -> [(
        write: String, grant: TransactionGrant
    )] {
        _ = gate.note(.granted(TransactionTicket(ticket)), to: question)
        return gate.takeGranted()
    }

    @Test(
        "asks once for the writes of a claim, and releases them in order", arguments: [false, true])
    mutating func granting(adds: Bool) throws {
        let question = try ask("a", adds: adds)
        gate.park("b", of: transaction.claim(adds: adds), sequence: 1)
        #expect(gate.takeQuestions().isEmpty && !gate.hasGrants)
        let granted = grant(question)
        #expect(granted.map(\.write) == ["a", "b"] && gate.isEmpty)
        #expect(
            granted.first?.grant
                == TransactionGrant(ticket: transaction.ticket, sequenceMax: adds ? 0 : .max))
        #expect(grant(question).isEmpty)
    }

    @Test(
        "asks again if the granted ticket was ended since the question", arguments: [false, true],
        [false, true])
    mutating func voidGrant(endsAfterReply: Bool, adds: Bool) throws {
        let question = try ask("a", adds: adds)
        if endsAfterReply { _ = gate.note(.granted(transaction.ticket), to: question) }
        gate.noteEnd(of: transaction)
        #expect(grant(question).isEmpty)
        let again = try #require(gate.takeQuestions().first)
        #expect(grant(question).isEmpty, "a repeated reply does not answer the new question")
        gate.noteEnd(of: transaction)
        let refused = gate.note(.granted(TransactionTicket(2)), to: again)
        #expect(refused == (adds ? [] : ["a"]))
        #expect(gate.takeGranted().map(\.write) == (adds ? ["a"] : []))
    }

    @Test(
        "refuses the older protocol's writes that have outlasted a transaction",
        arguments: [false, true])
    mutating func earlierTransaction(isAskedAgain: Bool) throws {
        var question = try ask("aborted")
        gate.noteEnd(of: transaction)
        if isAskedAgain {
            #expect(grant(question).isEmpty)
            question = try #require(gate.takeQuestions().first)
        }
        gate.park("next", of: transaction.claim(adds: false))
        #expect(gate.note(.granted(TransactionTicket(2)), to: question) == ["aborted", "next"])
        let repeated = try ask("next")
        #expect(grant(repeated, ticket: 2).map(\.write) == ["next"])
    }

    @Test(
        "lets no batch overtake one that its producer will send again",
        arguments: [TransactionError.unavailable, .concurrent, .invalidState])
    mutating func overtaking(error: TransactionError) throws {
        let question = try ask("a", sequence: 4)
        #expect(gate.note(.refused(error), to: question) == ["a"] && gate.isEmpty)
        let limit: Int32 = error == .invalidState ? .max : 4
        for (sequence, expected) in [(5, limit), (4, limit), (9, .max)] as [(Int32, Int32)] {
            let question = try ask("b", sequence: sequence)
            #expect(grant(question).map(\.grant.sequenceMax) == [expected])
        }
    }

    @Test("returns all writes at the end of a term, and ignores replies to its questions")
    mutating func endOfTerm() throws {
        let question = try ask("a")
        #expect(gate.takeAll() == ["a"])
        _ = try ask("b")
        #expect(grant(question).isEmpty && !gate.isEmpty)
    }
}
