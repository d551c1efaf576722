// SPDX-License-Identifier: Apache-2.0

/// The changes of a ``ConsumerGroup`` that are not durable yet, and the answers that wait for them.
///
/// One append is in flight at a time, and later changes share the next. With two in flight, the
/// release of a partition could fail while its assignment to another member succeeds.
struct MembershipJournal: Sendable {
    /// The facts to write.
    struct Changes: Sendable {
        var includesGroup = false
        var memberIDs = SortedMap<String, Void>()

        var isEmpty: Bool { !includesGroup && memberIDs.isEmpty }
    }

    private struct HeldAnswer: Sendable {
        var id: RequestID
        var success: GroupResponse
        var failure: GroupResponse
    }

    /// Milliseconds between attempts to store the changes of a failed append.
    static let retryDelay: Int64 = 250

    var unsent = Changes()
    /// Whether an append has failed and its changes are not stored yet.
    private(set) var hasFailed = false
    private(set) var retryTime: Int64?
    private var sent: Changes?
    private var unsentAnswers: [HeldAnswer] = []
    private var sentAnswers: [HeldAnswer] = []

    var isIdle: Bool { sent == nil && unsent.isEmpty }

    /// Keeps an answer until all changes so far are durable.
    mutating func hold(_ id: RequestID, _ request: GroupRequest, _ response: GroupResponse) {
        unsentAnswers.append(
            HeldAnswer(
                id: id, success: response, failure: request.refused(.coordinatorNotAvailable)))
    }

    /// Ends an input: sends the answers that need not wait, and returns the changes to append now.
    mutating func flush(_ turn: inout Turn) -> Changes? {
        guard unsent.isEmpty || (sent == nil && retryTime ?? .min <= turn.now) else { return nil }
        sentAnswers += unsentAnswers
        unsentAnswers = []
        guard !unsent.isEmpty else {
            if sent == nil { answerSent(\.success, &turn) }
            return nil
        }
        sent = unsent
        unsent = Changes()
        retryTime = nil
        return sent
    }

    mutating func endAppend(isDurable: Bool, _ turn: inout Turn) {
        guard let ended = sent else { preconditionFailure("no membership append is in flight") }
        sent = nil
        hasFailed = !isDurable
        guard hasFailed else { return answerSent(\.success, &turn) }
        sentAnswers += unsentAnswers
        unsentAnswers = []
        answerSent(\.failure, &turn)
        unsent.includesGroup = unsent.includesGroup || ended.includesGroup
        for id in ended.memberIDs.keys { unsent.memberIDs.set(id, ()) }
        retryTime = turn.now + Self.retryDelay
        turn.wake(at: turn.now + Self.retryDelay)
    }

    private mutating func answerSent(_ response: (HeldAnswer) -> GroupResponse, _ turn: inout Turn)
    {
        for answer in sentAnswers { turn.answer(answer.id, response(answer)) }
        sentAnswers = []
    }
}
