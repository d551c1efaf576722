// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import Completions
internal import DequeModule
package import Faults
internal import HostCore
internal import Records
internal import Replication

/// Commits events to the metadata log: directly if this server is the controller, and otherwise by
/// forwarding them to the controller.
///
/// ```
/// wait for a controller ─▶ queue ─▶ decide on the state ─▶ append or forward ─▶ applied here
///                                                             ▲      │
///                                                             └retry─┘ with the same request id
/// ```
///
/// A proposal computes its events from the cluster state; this is called deciding. A server decides
/// one proposal at a time, so each proposal sees the outcome of the server's earlier proposals.
///
/// Events from other servers may be committed between the decision and the commit. An *exclusive*
/// proposal rules that out. The controller decides such a proposal only after applying its whole
/// log, and appends the proposal's events before any other event.
package final class Proposals {
    /// A function that returns the events to commit for the current cluster state, or throws to
    /// refuse the request.
    typealias Decision = (ClusterState) throws(Fault) -> [ClusterEvent]

    /// A requested metadata change that waits in the queue.
    private struct Proposal {
        var decide: Decision
        /// The time until which the proposal waits for a controller.
        var deadline: Int64
        /// Milliseconds for which the commit is retried, counted from when `decide` has returned
        /// the events.
        var timeout: Int64
        /// Whether no other event may be committed between the call of `decide` and the commit of
        /// the events that it returns.
        var isExclusive: Bool
        var completion: Completion<[ClusterOutcome]>
    }

    /// A metadata event as it is written to the log, with the request id that makes retries
    /// idempotent.
    private typealias RequestedEvent = (event: ClusterEvent, request: ClusterEvent.RequestID)

    /// Milliseconds that a proposal waits for a controller; also the time limit for retrying its
    /// commit.
    static let timeout: Int64 = 10_000
    /// Milliseconds by which a queued proposal may exceed its deadline before it is dropped.
    ///
    /// Such a late proposal is dropped because its caller has timed out, and because a topic that
    /// the proposal names may have been deleted and recreated meanwhile.
    private static let queueTimeout: Int64 = 20_000
    /// Milliseconds that a controller with a full disk needs to transfer its role to another
    /// server.
    private static let controllerTransferTimeout: Int64 = 3000
    /// Milliseconds for which a change waits until the controller has applied the earlier events in
    /// its log.
    private static let applyTimeout: Int64 = 3000
    /// The backoff between commit attempts, in milliseconds.
    ///
    /// If the controller changes, the next attempt starts at once.
    private static let retryBackoff = Backoff<Int64>(first: 25, limit: 400)
    /// The maximum size, in bytes, of a batch with several events of one proposal.
    ///
    /// As long as a proposal's uncommitted events together exceed this size, they are appended one
    /// at a time.
    private static let batchSizeMax = 1 << 20
    /// The maximum number of a proposal's events in one batch.
    ///
    /// The cluster state must still have the outcome of the first event after the whole batch, and
    /// after events of other servers. A proposal of ``DefaultsChanges`` must fit into one batch.
    private static let batchCountMax = ClusterState.answersMax * 3 / 4
    package static let noController: Fault = Fault(
        .notLeader, "the cluster currently has no controller")
    private static let timedOut = Fault(
        .deadlineExceeded, "the change timed out waiting for earlier changes")

    private let context: ControlContext
    private let metadata: MetadataLog
    /// Lists the servers that were declared lost, and stores the ids of this server's startups.
    private let peers: PeerTracker
    private var queue: Deque<Proposal> = []
    /// Whether a proposal is being committed; the next proposal waits in the queue.
    private var isCommitting = false

    init(_ context: ControlContext, _ metadata: MetadataLog, _ peers: PeerTracker) {
        self.context = context
        self.metadata = metadata
        self.peers = peers
    }

    /// Whether a proposal can be appended here or forwarded.
    var hasController: Bool { metadata.appendsLocally || otherController != nil }

    /// The number of the controller, if it is known and is another server.
    private var otherController: UInt32? {
        context.view.controller.flatMap { $0 == context.localServer ? nil : $0 }
    }

    // MARK: Proposing

    /// Commits the events that `decide` returns, and calls `completion` once this server has
    /// applied them.
    ///
    /// Fails with the error of the first refused event, or with the reason why the outcome is
    /// unknown.
    package func submit(
        isExclusive: Bool = false,
        _ decide: @escaping (ClusterState) throws(Fault) -> [ClusterEvent],
        then completion: @escaping Completion<[ClusterOutcome]>
    ) {
        Steps { [self] next in
            enqueue(
                Proposal(
                    decide: decide, deadline: context.now.milliseconds + Self.timeout,
                    timeout: Self.timeout, isExclusive: isExclusive, completion: next))
        }
        .map(Self.requireAccepted)
        .run(then: completion)
    }

    /// Like ``submit(isExclusive:_:then:)``, for a caller that does not need the outcomes.
    func propose(then completion: @escaping Completion<Void>, _ decide: @escaping Decision) {
        submit(decide) { result in completion(result.map { _ in }) }
    }

    /// Returns the outcomes if all events were accepted, and throws the first refusal otherwise.
    static func requireAccepted(_ outcomes: [ClusterOutcome]) throws(Fault) -> [ClusterOutcome] {
        for case .refused(let fault) in outcomes { throw fault }
        return outcomes
    }

    /// Queues a proposal once there is a controller.
    ///
    /// A proposal waits for a controller before it enters the queue. Several proposals can thus
    /// wait at the same time, instead of one after another.
    private func enqueue(_ proposal: Proposal) {
        awaitController(atMost: proposal.deadline - context.now.milliseconds) { [self] result in
            switch result {
            case .success: queue.append(proposal)
            case .failure(let fault): proposal.completion(.failure(fault))
            }
        }
    }

    /// Commits events like ``submit(isExclusive:_:then:)``, but makes only one attempt and does not
    /// wait for a controller.
    ///
    /// A refused event is returned as an outcome, not as an error.
    func submitOnce(
        isExclusive: Bool = false, _ decide: @escaping Decision,
        then completion: @escaping Completion<[ClusterOutcome]>
    ) {
        enqueue(
            Proposal(
                decide: decide, deadline: context.now.milliseconds, timeout: 0,
                isExclusive: isExclusive, completion: completion))
    }

    /// Calls `completion` once there is a controller or this server refuses changes; fails after a
    /// timeout.
    func awaitController(
        atMost milliseconds: Int64 = Proposals.timeout, then completion: @escaping Completion<Void>
    ) {
        context.wait(
            atMost: milliseconds,
            until: { self.hasController || self.metadata.changeRefusal != nil },
            orFail: Self.noController, then: completion)
    }

    /// Starts the next queued proposal, unless another proposal is in progress.
    ///
    /// - Returns: Whether a proposal was taken from the queue.
    func startNextProposal() -> Bool {
        guard !isCommitting, let proposal = queue.first else { return false }
        let mustWait = proposal.isExclusive && hasUnappliedEvents
        let limit = proposal.deadline + (mustWait ? Self.applyTimeout : Self.queueTimeout)
        guard context.now.milliseconds <= limit else {
            queue.removeFirst().completion(.failure(Self.timedOut))
            return true
        }
        guard !mustWait else { return false }
        queue.removeFirst()
        // The controller may have been lost while the proposal was queued.
        guard hasController || metadata.changeRefusal != nil else {
            enqueue(proposal)
            return true
        }
        isCommitting = true
        Steps { [self] next throws(Fault) in
            try commit(proposal.decide(context.state), timeout: proposal.timeout, then: next)
        }
        .run { [self] result in
            isCommitting = false
            proposal.completion(result)
        }
        return true
    }

    /// Whether this server's metadata log may have events that are not applied yet, and that would
    /// precede a newly appended event.
    private var hasUnappliedEvents: Bool {
        metadata.appendsLocally && metadata.changeRefusal == nil && !metadata.hasAppliedOwnAppends
    }

    /// Drops the queued proposals.
    func dropQueuedProposals() { queue = [] }

    private func commit(
        _ events: [ClusterEvent], timeout: Int64,
        then completion: @escaping Completion<[ClusterOutcome]>
    ) throws(Fault) {
        let layout = context.settings.layout
        var pairs: [(event: ClusterEvent, stored: RequestedEvent)] = []
        for event in events {
            guard let stored = try layout.storedEvent(event, in: context.state) else { continue }
            pairs.append((event, (stored, ClusterEvent.RequestID(rawValue: context.random128()))))
        }
        let deadline = context.now.milliseconds + timeout
        commitWithRetries(pairs.map(\.stored)[...], after: [], until: deadline) { result in
            completion(
                result.map { outcomes in
                    zip(pairs, outcomes).map { pair, outcome in
                        layout.outcome(of: pair.event, stored: pair.stored.event, outcome)
                    }
                })
        }
    }

    /// Commits the changes, and retries until each has an outcome or the deadline has passed.
    private func commitWithRetries(
        _ changes: ArraySlice<RequestedEvent>, after earlier: [ClusterOutcome],
        until deadline: Int64,
        backoff: Backoff<Int64> = Proposals.retryBackoff,
        then completion: @escaping Completion<[ClusterOutcome]>
    ) {
        guard !changes.isEmpty else { return completion(.success(earlier)) }
        let route = (context.view.leader(of: .metadata), metadata.appendsLocally)
        attemptCommit(changes.prefix(Self.batchCountMax)) { [self] result in
            switch result {
            case .success(let outcomes):
                commitWithRetries(
                    changes.dropFirst(outcomes.count), after: earlier + outcomes, until: deadline,
                    then: completion)
            case .failure(let fault) where mayRetry(after: fault, until: deadline):
                var backoff = backoff
                context.wait(atMost: backoff.next()) { [self] in
                    hasController
                        && route != (context.view.leader(of: .metadata), metadata.appendsLocally)
                } then: { [self] _ in
                    commitWithRetries(
                        changes, after: earlier, until: deadline,
                        backoff: backoff, then: completion)
                }
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }

    private func mayRetry(after fault: Fault, until deadline: Int64) -> Bool {
        let left = deadline - context.now.milliseconds
        switch fault.code {
        case .notLeader, .unreachable, .deadlineExceeded: return left > 0
        case .diskFull:
            return !metadata.appendsLocally && left > Self.timeout - Self.controllerTransferTimeout
        default: return false
        }
    }

    /// Makes one attempt to commit the changes.
    ///
    /// Only the first change is committed if the changes are too large for one batch, or must be
    /// forwarded to the controller.
    ///
    /// - Parameter completion: Receives the outcomes of the committed changes.
    private func attemptCommit(
        _ changes: ArraySlice<RequestedEvent>,
        then completion: @escaping Completion<[ClusterOutcome]>
    ) {
        guard let first = changes.first else { preconditionFailure("an attempt without a change") }
        do throws(Fault) {
            if let failure = metadata.changeRefusal { throw failure }
            guard hasController else { throw Self.noController }
            for change in changes { try peers.storeStartID(before: change.event) }
            if !metadata.appendsLocally, let controller = otherController {
                return forward(first, to: controller) { completion($0.map { [$0] }) }
            }
            let isSmall = changes.reduce(0) { $0 + $1.event.encoded.count } <= Self.batchSizeMax
            try append(isSmall ? Array(changes) : [first]) { completion($0.map(\.outcomes)) }
        } catch {
            completion(.failure(error))
        }
    }

    /// Sends a change to the controller, and waits until this server has applied the change.
    private func forward(
        _ change: RequestedEvent, to controller: UInt32,
        then completion: @escaping Completion<ClusterOutcome>
    ) {
        var response: Result<CommitEventCall.Response, Fault>?
        context.call(controller, CommitEventCall(request: change.request, event: change.event)) {
            response = $0.mapError { fault in
                // The controller has failed or is shutting down, but this server still works. Make
                // the error retryable, since another server will become the controller.
                guard [.storageFailed, .shuttingDown].contains(fault.code) else {
                    return fault
                }
                return Fault(
                    .notLeader,
                    "the controller, server \(controller), cannot commit changes: \(fault.message)")
            }
        }
        // Stop waiting for the response if the controller changes. A retry is safe because it has
        // the same request id: if the old controller has already committed the change, the retry
        // gets the original outcome.
        context.wait(atMost: Self.timeout) {
            response != nil || self.context.view.controller != controller
        } then: { [context, metadata] _ in
            switch response ?? .failure(Self.noController) {
            case .success(let committed):
                metadata.awaitApplied(committed.end, within: Self.timeout) {
                    // Only the outcome that this server has computed has the hint of a refusal.
                    let outcome = context.state.outcome(of: change.request) ?? committed.outcome
                    completion($0.map { outcome })
                }
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }

    /// Commits changes as the controller.
    private func append(
        _ changes: [RequestedEvent],
        then completion: @escaping Completion<(outcomes: [ClusterOutcome], end: Offset)>
    ) throws(Fault) {
        for change in changes {
            try ServerAdmission.checkNameTakeover(change.event, in: context)
            // Do not validate a retried request again: it gets the outcome of its first attempt.
            guard TopicChecks.needsRevalidation(change.event),
                context.state.outcome(of: change.request) == nil
            else { continue }
            try TopicChecks(context).revalidate(change.event)
        }
        // Remove the servers that were declared lost before committing any other change.
        let removals = context.state.partings(from: peers.lostServers)
        let records: [(key: [UInt8]?, value: [UInt8])] =
            removals.map { (nil, $0.encoded) }
            + changes.map { ($0.request.bytes, $0.event.encoded) }
        let usesReserve = changes.allSatisfy { $0.event.mayUseReserve(in: context.state) }
        let claim: ReserveClaim = usesReserve ? .essential : .ordinary
        Steps { [metadata] next in metadata.append(records, claim: claim, then: next) }
            .map { [context] end throws(Fault) in
                let outcomes = changes.map(\.request).compactMap(context.state.outcome)
                guard outcomes.count == changes.count else {
                    throw Fault(.notLeader, "the outcome of a change is not known yet")
                }
                return (outcomes, end)
            }
            .run(then: completion)
    }

    // MARK: Reading

    /// Calls `completion` once this server has applied every change that was acknowledged before
    /// the call.
    ///
    /// The method is a read barrier, like Raft's ReadIndex. It needs no append, so it works on a
    /// full disk.
    package func catchUp(then completion: @escaping (Result<Void, Fault>) -> Void) {
        let asked = context.view.controller ?? context.localServer
        var response: Result<Offset, Fault>?
        context.call(asked, CommittedOffsetCall()) { response = $0 }
        // A hung controller never responds, so ask its successor as soon as there is one.
        context.wait(atMost: Self.timeout) { [context] in
            response != nil || context.view.controller ?? asked != asked
        } then: { [self] hasEnded in
            switch response {
            case nil where hasEnded: catchUp(then: completion)
            case nil: completion(.failure(Self.noController))
            case .success(let end):
                metadata.awaitApplied(end, within: Self.timeout / 2, then: completion)
            case .failure(let fault) where fault.code == .invalidArgument:
                // The controller runs an earlier release that lacks `CommittedOffsetCall`.
                // Committing a no-op event has the same effect.
                propose(then: completion) { _ in [.producerIDsReserved(upTo: 0)] }
            case .failure(let fault): completion(.failure(fault))
            }
        }
    }

    /// Waits until there is a controller, and then until this server has applied every acknowledged
    /// change.
    func awaitLatestState(then completion: @escaping Completion<Void>) {
        Steps { [self] next in awaitController(then: next) }
            .then { [self] _, next in catchUp(then: next) }
            .run(then: completion)
    }

    /// Calls `completion` once all changes so far have taken effect on the replicas of this server
    /// and of the other servers.
    ///
    /// The other servers matter because a client may create a topic on one server and immediately
    /// use it on another. The wait for the other servers is limited to one second.
    package func awaitEffect(then completion: @escaping Completion<Void>) {
        let call = AwaitMetadataCall(end: metadata.nextOffset)
        Steps { [context] next in context.askReplicas(.flush, then: next) }
            .then { [context] _, next in
                context.gather(call, from: context.view.callableServers, atMost: 1000) { _ in
                    next(.success(()))
                }
            }
            .run(then: completion)
    }

    // MARK: Calls of other servers

    func register(in handlers: inout PeerHandlers) {
        handlers.add(CommitEventCall.self) { [self] call, caller, completion in
            Steps { [self] next in
                context.wait(
                    atMost: Self.applyTimeout, until: { self.mayAppend(forwarded: call.event) },
                    orFail: Self.timedOut, then: next)
            }
            .then { [self] _, next throws(Fault) in try append(call, of: caller, then: next) }
            .run(then: completion)
        }
        handlers.add(CommittedOffsetCall.self) { [context] _, _, completion in
            var outcome: Result<Offset, Fault>?
            context.askMetadataReplica(MetadataCommand.confirm) { outcome = $0 }
            // Limit the wait here, because a server's call to itself has no network timeout.
            context.wait(atMost: Self.timeout) {
                outcome != nil
            } then: { _ in
                completion(outcome ?? .failure(Self.noController))
            }
        }
        handlers.add(AwaitMetadataCall.self) { [context, metadata] call, _, completion in
            Steps { next in metadata.awaitApplied(call.end, within: 30_000, then: next) }
                .then { _, next in context.askReplicas(.flush, then: next) }
                .map { _ in NoContent() }
                .run(then: completion)
        }
    }

    /// Whether an event that another server has forwarded may be appended now.
    ///
    /// The event waits while an exclusive proposal is next in the queue. If the controller must
    /// validate the event again, the event also waits until all earlier events are applied.
    private func mayAppend(forwarded event: ClusterEvent) -> Bool {
        let isExclusiveNext = !isCommitting && queue.first?.isExclusive == true
        guard !isExclusiveNext || !metadata.isActiveController else { return false }
        return !hasUnappliedEvents || !TopicChecks.needsRevalidation(event)
    }

    private func append(
        _ call: CommitEventCall, of caller: PeerCaller,
        then completion: @escaping Completion<CommitEventCall.Response>
    ) throws(Fault) {
        // Only the controller accepts a forwarded change. If other servers passed it on, two
        // servers that each take the other for the controller could wait for each other. The
        // controller also has the latest cluster state, so it can detect a caller that runs on an
        // old copy of its data directory.
        guard
            metadata.isActiveController || metadata.changeRefusal != nil && metadata.appendsLocally
        else {
            throw Fault(.notLeader, "server \(context.localServer) is not the controller")
        }
        if let fault = metadata.changeRefusal ?? caller.dismissal() { throw fault }
        try append([(call.event, call.request)]) { result in
            completion(
                result.map { CommitEventCall.Response(end: $0.end, outcome: $0.outcomes[0]) })
        }
    }
}
