// SPDX-License-Identifier: Apache-2.0

package import Faults
package import GroupCore
package import Participation
package import Records
internal import Replication

/// A coordinator for one term of its log: loads a core, serves with it, and stores its facts.
///
/// ```
/// loading ──finishReplay──▶ serving ──an append meets another leader──▶ failed
///    └──────────────────────────abortReplay───────────────────────────────┘
/// ```
///
/// One owner calls it. The owner replays the log, and then passes in inputs and performs the effects
/// in order, until ``hasEnded``. After the inputs that have queued up, and no later than at
/// ``nextDeadline``, it calls ``endTurn(at:into:)``.
package struct CoordinatorNode<Core: CoordinatorCore>: Sendable {
    /// An input of the coordinator.
    package enum Input: Sendable {
        case request(RequestID, Core.Request)
        /// The caller has given up.
        case abandoned(RequestID)
        /// The result of an ``Effect/append(_:_:)``; one for each, in any order.
        case appended(BatchID, AppendResult)
        case topicDeleted(UInt128)
        /// The server's topics, after the replay and after each change; never older than the last.
        case topics(GroupTopics, isConfirmed: Bool)
        case taskEnded(CoordinatorTask.Result)
        /// Whether the server's disk is full; may be repeated.
        case diskState(isFull: Bool)
        /// Time has passed.
        case tick
        /// Refuse new requests, complete the pending appends, and end.
        case stop
    }

    /// An effect for the owner to perform.
    package enum Effect: Sendable {
        /// The one answer to a request; `nil` if it was abandoned or the coordinator cannot serve.
        case answer(RequestID, Core.Response?)
        /// Append a batch behind the earlier ones, only in the term in which the log was replayed.
        case append(BatchBuffer, BatchID)
        /// Delete the records before an offset. If that fails, the next snapshot tries again.
        case moveLogStart(to: Offset)
        /// Facts may refer to topics or partitions that this server does not know: deleted or new ones.
        ///
        /// Catch up with the metadata, and pass in ``Input/topicDeleted(_:)`` for each that is
        /// still unknown. Then pass in confirmed ``Input/topics(_:isConfirmed:)``.
        case confirmDeleted(topics: [UInt128])
        /// Do work outside of the log, and pass in ``Input/taskEnded(_:)`` with each result.
        case task(CoordinatorTask)
        case observe(Core.Observation)
        /// For the server's log: facts of a request were not stored.
        case appendFailed(Fault)
        /// For the server's log: a snapshot was not stored, so old facts are kept.
        case snapshotFailed(Fault)
    }

    /// How far the coordinator is in its life.
    package enum Phase: Sendable {
        case loading
        case serving
        /// The log cannot be read, or this server leads it no more.
        case failed(Fault)
    }

    /// The core; complete only while the phase is ``Phase/serving``.
    package private(set) var core: Core
    package private(set) var phase = Phase.loading
    private var log: FactLog
    /// The requests without an answer.
    private var waiting: Set<RequestID> = []
    private var coreEffects: [CoreEffect<Core.Response, Core.Observation>] = []
    private var isStopping = false
    /// The offset after the last replayed record.
    private var replayEnd = Offset.zero

    /// A coordinator that has yet to replay its log.
    ///
    /// - Parameter snapshotSizeMin: Least growth of the log in bytes before a snapshot is written.
    package init(_ core: Core, snapshotSizeMin: Int) {
        self.core = core
        log = FactLog(snapshotSizeMin: snapshotSizeMin)
    }

    // MARK: Loading

    /// Applies a committed record; call this in the order of the log.
    package mutating func replay(_ record: Record) throws(Fault) {
        if record.offset > replayEnd { core.noteLostFacts() }
        replayEnd = record.offset.advanced(by: 1)
        try core.replay(Fact(record))
    }

    /// Ends the replay and begins to serve.
    ///
    /// - Parameters:
    ///   - logEnd: The offset after the last record, even if that is lost.
    ///   - logSize: The size of the log in bytes.
    ///   - hasTopic: Whether this server knows the topic with an id.
    package mutating func finishReplay(
        logEnd: Offset, logSize: Int, at time: GroupTime, hasTopic: (UInt128) -> Bool,
        into effects: inout [Effect]
    ) {
        guard case .loading = phase else { preconditionFailure("the replay ends twice") }
        if logEnd > replayEnd { core.noteLostFacts() }
        core.finishReplay(at: time)
        log.finishReplay(
            end: logEnd, logSize: logSize, factsSize: core.snapshotFacts.reduce(0) { $0 + $1.size })
        phase = .serving
        // A crash may have hidden the deletion of a topic from the coordinator.
        let unknown = core.topicIDs.filter { !hasTopic($0) }
        core.unknownTopics = Set(unknown)
        if !unknown.isEmpty || core.awaitsTopicConfirmation {
            effects.append(.confirmDeleted(topics: unknown))
        }
    }

    /// Ends a replay that failed; the coordinator refuses all requests.
    package mutating func abortReplay(because fault: Fault) {
        guard case .loading = phase else { preconditionFailure("the replay ends twice") }
        phase = .failed(fault)
    }

    // MARK: Serving

    /// The monotonic time at which ``Input/tick`` is needed next; `nil` if no timer runs.
    package var nextDeadline: Int64? { isActive ? core.nextDeadline : nil }

    /// Whether the coordinator was stopped, has no append in flight and has answered all requests.
    package var hasEnded: Bool { isStopping && log.isIdle }

    private var isActive: Bool {
        if case .serving = phase { !hasEnded } else { false }
    }

    /// Processes an input, and appends its effects in the order in which to perform them.
    package mutating func receive(_ input: Input, at time: GroupTime, into effects: inout [Effect])
    {
        switch input {
        case .request(let id, let request):
            guard isActive, !isStopping else { return effects.append(.answer(id, nil)) }
            waiting.insert(id)
            pass(.request(id, request), at: time, into: &effects)
        case .abandoned(let id):
            guard waiting.remove(id) != nil else { return }
            pass(.abandoned(id), at: time, into: &effects)
            effects.append(.answer(id, nil))
        case .appended(let id, let result):
            for outcome in log.handleResult(result, of: id) {
                handleAppendOutcome(outcome, at: time, into: &effects)
            }
        case .topicDeleted(let id):
            if isActive, !isStopping { pass(.topicDeleted(id), at: time, into: &effects) }
        case .topics(let topics, let isConfirmed):
            guard isActive, !isStopping else { break }
            pass(.topics(topics, isConfirmed: isConfirmed), at: time, into: &effects)
        case .taskEnded(let result):
            if isActive, !isStopping { pass(.taskEnded(result), at: time, into: &effects) }
        case .diskState(let isFull): log.noteDisk(isFull: isFull)
        case .tick:
            if let nextDeadline, nextDeadline <= time.milliseconds {
                pass(.tick, at: time, into: &effects)
            }
        case .stop:
            isStopping = true
        }
        if isActive, log.wantsSnapshot {
            log.write(snapshot: core.snapshotFacts, at: time.wallTime)
        }
        takeLogOutputs(into: &effects)
        if hasEnded { answerAll(into: &effects) }
    }

    /// Runs due timers; they come last, so that a heartbeat which has waited in a queue still counts.
    package mutating func endTurn(at time: GroupTime, into effects: inout [Effect]) {
        guard let nextDeadline, nextDeadline <= time.milliseconds else { return }
        receive(.tick, at: time, into: &effects)
    }

    private mutating func handleAppendOutcome(
        _ outcome: FactLog.Outcome, at time: GroupTime, into effects: inout [Effect]
    ) {
        guard case .serving = phase else { return }
        guard let fault = outcome.fault else {
            return pass(.appended(outcome.token), at: time, into: &effects)
        }
        if fault.code == .notLeader { return resign(because: fault, into: &effects) }
        effects.append(.appendFailed(fault))
        pass(.appendFailed(outcome.token), at: time, into: &effects)
    }

    /// Ends the service after the loss of leadership, since facts may be committed or not.
    ///
    /// The next coordinator reads from the log what became of them.
    private mutating func resign(because fault: Fault, into effects: inout [Effect]) {
        phase = .failed(fault)
        // Facts that wait for a snapshot would otherwise keep the coordinator from ending.
        log.discardUnsent()
        answerAll(into: &effects)
    }

    private mutating func pass(
        _ input: CoreInput<Core.Request>, at time: GroupTime, into effects: inout [Effect]
    ) {
        core.receive(input, at: time, into: &coreEffects)
        for effect in coreEffects {
            switch effect {
            case .answer(let id, let response):
                if waiting.remove(id) != nil { effects.append(.answer(id, response)) }
            case .append(let facts, let token):
                log.append(facts, token: token, at: time.wallTime, claim: .groupFacts)
            case .appendDecision(let facts, let token):
                log.append(facts, token: token, at: time.wallTime, claim: .essential)
            case .task(let task): effects.append(.task(task))
            case .observe(let observation): effects.append(.observe(observation))
            }
        }
        coreEffects.removeAll(keepingCapacity: true)
    }

    private mutating func takeLogOutputs(into effects: inout [Effect]) {
        for output in log.takeOutputs() {
            switch output {
            case .append(let batch, let id): effects.append(.append(batch, id))
            case .moveLogStart(let offset): effects.append(.moveLogStart(to: offset))
            case .snapshotFailed(let fault): effects.append(.snapshotFailed(fault))
            }
        }
    }

    private mutating func answerAll(into effects: inout [Effect]) {
        effects += waiting.sorted { $0.rawValue < $1.rawValue }.map { .answer($0, nil) }
        waiting = []
    }

    // MARK: Invariants

    /// Checks the invariants that hold between calls, including those of a serving core.
    package func checkInvariants() {
        precondition(
            coreEffects.isEmpty, "\(coreEffects.count) effects of the core were not handled")
        precondition(
            isActive || waiting.isEmpty,
            "\(waiting.count) requests wait at a coordinator that does not serve")
        log.checkInvariants()
        switch phase {
        case .loading: precondition(log.isIdle, "a coordinator appends during its replay")
        case .serving: core.checkInvariants()
        case .failed: break
        }
    }
}
