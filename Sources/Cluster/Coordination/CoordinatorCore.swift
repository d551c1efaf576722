// SPDX-License-Identifier: Apache-2.0

package import Faults
package import GroupCore
package import Participation

/// A pure state machine whose durable state is a set of facts in a log.
///
/// A ``CoordinatorNode`` replays the log, calls ``finishReplay(at:)``, and then passes in inputs with
/// time that never goes back. It reports the outcome of each append, in the order of the appends.
package protocol CoordinatorCore: Sendable {
    associatedtype Request: Sendable
    associatedtype Response: Sendable
    /// An event for logs and counters.
    associatedtype Observation: Sendable
    associatedtype Facts: Sequence<Fact>

    /// Applies a fact of the log.
    ///
    /// - Throws: ``Faults/ErrorCode/unsupportedFormat`` for a fact that cannot be decoded.
    mutating func replay(_ fact: Fact) throws(Fault)

    /// Notes that a repair has given up facts at this point of the log.
    mutating func noteLostFacts()

    /// Ends the replay and begins to serve.
    mutating func finishReplay(at time: GroupTime)

    /// Processes an input, and appends its effects in the order in which to perform them.
    mutating func receive(
        _ input: CoreInput<Request>, at time: GroupTime,
        into effects: inout [CoreEffect<Response, Observation>])

    /// The monotonic time at which a tick is needed next; `nil` if no timer runs.
    var nextDeadline: Int64? { get }

    /// Facts whose replay gives the same state as that of all durable facts.
    ///
    /// Pending appends are not included.
    var snapshotFacts: Facts { get }

    /// The ids of the topics that the facts refer to, ascending.
    var topicIDs: [UInt128] { get }

    /// Those of them that the server did not know at the end of the replay.
    var unknownTopics: Set<UInt128> { get set }

    /// Whether the core waits for confirmed ``CoreInput/topics(_:isConfirmed:)``.
    var awaitsTopicConfirmation: Bool { get }

    /// Checks the invariants that hold after the replay and after each input.
    func checkInvariants()
}

extension CoordinatorCore {
    package mutating func noteLostFacts() {}
}

/// An input of a ``CoordinatorCore``.
package enum CoreInput<Request: Sendable>: Sendable {
    case request(RequestID, Request)
    /// The caller has given up; a request that still waits gets no answer.
    case abandoned(RequestID)
    /// The facts of this append are durable.
    case appended(AppendToken)
    /// The facts of this append are not known to be durable.
    case appendFailed(AppendToken)
    case topicDeleted(UInt128)
    case topics(GroupTopics, isConfirmed: Bool)
    case taskEnded(CoordinatorTask.Result)
    case tick
}

/// An effect of a ``CoordinatorCore``.
package enum CoreEffect<Response: Sendable, Observation: Sendable>: Sendable {
    /// Each request gets exactly one answer, unless it was abandoned.
    case answer(RequestID, Response)
    /// Make at least one fact durable: all of them or none.
    case append([Fact], AppendToken)
    /// Append facts that end a transaction, which may use all space that is left on a full disk.
    case appendDecision([Fact], AppendToken)
    case task(CoordinatorTask)
    case observe(Observation)
}
