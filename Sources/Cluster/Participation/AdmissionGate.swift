// SPDX-License-Identifier: Apache-2.0

package import Records

/// Holds the writes of transactions that are not open at a participant, until their coordinators answer.
///
/// ```
/// park ──▶ asked ──granted──▶ ready ──takeGranted──▶ the owner writes, in the same step
///            ▲ │                │
///            │ └─refused─▶ out  │
///            └──the ticket was ended here since the question
/// ```
///
/// So a write is never stored after the end of its transaction, which would leave that open for ever.
/// A gate serves one term of leadership.
package struct AdmissionGate<Write> {
    /// The writes of one claim, in order.
    fileprivate struct Parked {
        var claim: Claim
        var writes: [Write]
        /// The sequence number of the first write.
        var sequence: Int32
        var question: UInt64 = 0
        /// The producer's tickets that were ended since the question; the older protocol counts from the first.
        var ended: [TransactionTicket] = []
        var ticket: TransactionTicket?

        /// In the older protocol, a claim does not tell a producer's transactions apart.
        func mayBeOfEarlierTransaction(than ticket: TransactionTicket) -> Bool {
            !claim.adds && !ended.isEmpty && !ended.contains(ticket)
        }
    }

    /// The most producers whose refused sequence numbers are remembered.
    private static var refusalsMax: Int { 10_000 }

    /// By producer id; iterated only in the order of the ids.
    private var parked: [Int64: [Parked]] = [:]
    private var granted: [Claim] = []
    private var questions: [TransactionCall] = []
    private var questionCount: UInt64 = 0
    /// The lowest sequence number of each producer that it will send again; never iterated.
    private var refused: [ProducerIdentity: Int32] = [:]

    package init() {}

    package var isEmpty: Bool { parked.isEmpty }
    /// Whether ``takeGranted()`` may return writes.
    package var hasGrants: Bool { !granted.isEmpty }

    /// Holds a write behind the others of its claim, and asks the coordinator if it is the first.
    package mutating func park(_ write: Write, of claim: Claim, sequence: Int32 = 0) {
        if let index = index(of: claim) {
            parked[claim.producer.id]?[index].writes.append(write)
        } else {
            ask(Parked(claim: claim, writes: [write], sequence: sequence))
        }
    }

    /// Whether writes of a claim are held.
    package func holds(_ claim: Claim) -> Bool { index(of: claim) != nil }

    private func index(of claim: Claim) -> Int? {
        parked[claim.producer.id]?.firstIndex { $0.claim == claim }
    }

    private mutating func ask(_ entry: Parked) {
        var entry = entry
        questionCount += 1
        (entry.question, entry.ticket) = (questionCount, nil)
        if entry.claim.adds { entry.ended = [] }
        parked[entry.claim.producer.id, default: []].append(entry)
        questions.append(.admit(entry.claim, question: questionCount))
    }

    private mutating func remove(_ claim: Claim) -> Parked? {
        guard let index = index(of: claim) else { return nil }
        let entry = parked[claim.producer.id]?.remove(at: index)
        if parked[claim.producer.id]?.isEmpty == true { parked[claim.producer.id] = nil }
        return entry
    }

    /// Removes and returns the calls to make; each needs a reply.
    package mutating func takeQuestions() -> [TransactionCall] {
        defer { questions = [] }
        return questions
    }

    /// Takes the reply to a question, and returns the writes that it refuses.
    ///
    /// A grant refuses writes that may be those of an earlier transaction; a live client repeats them.
    package mutating func note(_ reply: TransactionReply, to call: TransactionCall) -> [Write] {
        guard case .admit(let claim, let question) = call, let index = index(of: claim),
            parked[claim.producer.id]?[index].question == question
        else { return [] }
        if case .granted(let ticket) = reply,
            parked[claim.producer.id]?[index].mayBeOfEarlierTransaction(than: ticket) == false
        {
            parked[claim.producer.id]?[index].ticket = ticket
            granted.append(claim)
            return []
        }
        guard let entry = remove(claim) else { return [] }
        if reply.error?.isRetriable != false, !claim.adds {
            if refused.count >= Self.refusalsMax { refused = [:] }
            refused[claim.producer] = min(entry.sequence, refused[claim.producer] ?? .max)
        }
        return entry.writes
    }

    /// Notes that the participant was told to end a transaction.
    package mutating func noteEnd(of transaction: TransactionIdentity) {
        let id = transaction.producer.id
        for index in (parked[id] ?? []).indices
        where parked[id]?[index].ended.contains(transaction.ticket) == false {
            parked[id]?[index].ended.append(transaction.ticket)
        }
    }

    /// Removes and returns the writes with valid grants, and asks again for those with void ones.
    ///
    /// The owner stores them before it ends any transaction.
    package mutating func takeGranted() -> [(write: Write, grant: TransactionGrant)] {
        var ready: [(write: Write, grant: TransactionGrant)] = []
        for claim in granted {
            guard let index = index(of: claim),
                let ticket = parked[claim.producer.id]?[index].ticket,
                let entry = remove(claim)
            else { continue }
            guard !entry.ended.contains(ticket) else {
                ask(entry)
                continue
            }
            let sequenceMax = claim.adds ? 0 : refused[claim.producer] ?? .max
            if entry.sequence <= sequenceMax { refused[claim.producer] = nil }
            ready += entry.writes.map {
                ($0, TransactionGrant(ticket: ticket, sequenceMax: sequenceMax))
            }
        }
        granted = []
        return ready
    }

    /// Removes and returns all writes, since the term has ended; later replies change nothing.
    package mutating func takeAll() -> [Write] {
        defer { (parked, granted, questions) = ([:], [], []) }
        return parked.sorted { $0.key < $1.key }.flatMap(\.value).flatMap(\.writes)
    }
}

extension AdmissionGate: Sendable where Write: Sendable {}
extension AdmissionGate.Parked: Sendable where Write: Sendable {}
