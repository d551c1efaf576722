// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule
package import GroupCore
package import Participation
package import Records

// The coordinator of transactions, as a pure state machine (KIP-98, KIP-360, KIP-890).
//
//     requests, ticks, results ──▶ TransactionCore ──▶ replies, facts to append, tasks, observations
//     facts of the log ──replay──▶      │
//                                       └── a Slot for each transactional id: a TransactionState, and its work
//
// `Transition` has the rules of one id. The core orders their effects:
// - no reply and no call precedes the fact that it depends on;
// - a reply that depends on no new fact waits for a confirmation of the leadership, and is decided after it;
// - an id has one append in flight, and the requests that come meanwhile share the next;
// - a decision is told to each participant until that has ended the transaction.

/// The coordinator of the transactional ids that share a log.
///
/// One owner calls it: it replays the log, passes in inputs with time that never goes back, performs the
/// effects in order, and passes in ``Input/tick`` no later than at ``nextDeadline``.
package struct TransactionCore: Sendable {
    /// An input of the coordinator.
    package enum Input: Sendable {
        case request(RequestID, TransactionRequest)
        /// The outcome of the earliest append that has none yet.
        case appended(isDurable: Bool)
        case taskEnded(CoordinatorTask.Result)
        case tick
    }

    /// An effect for the owner to perform.
    package enum Effect: Sendable, Equatable {
        case reply(RequestID, TransactionReply)
        /// Make the state of an id durable; `nil` deletes it.
        case append(TransactionalID, TransactionState?)
        case task(CoordinatorTask)
        case observe(TransactionObservation)
    }

    /// An append in flight, and the requests that depend on it.
    struct Write: Sendable {
        var id: TransactionalID
        var state: TransactionState?
        var decider: TransactionObservation.Decider?
        var verdicts: [(waiter: Slot.Waiter, verdict: Transition.Verdict)]
    }

    private struct Deadline: Comparable, Sendable {
        var time: Int64
        var id: TransactionalID

        static func < (left: Self, right: Self) -> Bool {
            (left.time, left.id) < (right.time, right.id)
        }
    }

    /// The milliseconds for which a request waits, which spares clients their backoff.
    package static let waitMax: Int64 = 5000
    /// The milliseconds before an own step is repeated, and before the end of a transaction is stored.
    private static let pause: Int64 = 1000

    private let settings: TransactionSettings
    /// No effect may depend on the order of iteration, which differs between processes.
    private(set) var slots: [TransactionalID: Slot] = [:]
    /// The number of ids that are stored or being stored.
    package private(set) var idCount = 0
    /// The open transactions whose decision may be lost; only during the replay.
    private(set) var doubted: Set<TransactionalID> = []
    /// The ids that could be evicted at the last search, the longest idle last.
    private var evictableIDs: [TransactionalID] = []
    /// The earliest time of the next search for evictable ids; `nil` before the first search.
    private var nextEvictionSearch: Int64?
    private(set) var writes: Deque<Write> = []
    private var deadlines = BinaryHeap<Deadline>()
    private(set) var confirmations = TaskQueue()
    private(set) var allocations = TaskQueue()
    private var spareProducerID: Int64?
    private var random: SplitMix64
    private var time = GroupTime(milliseconds: 0, wallTime: .none)
    private(set) var effects: [Effect] = []

    /// A coordinator without ids.
    ///
    /// - Parameter seed: The seed of the tickets; different for each coordinator.
    package init(settings: TransactionSettings = TransactionSettings(), seed: UInt64) {
        self.settings = settings
        random = SplitMix64(seed: seed)
    }

    private var now: Int64 { time.milliseconds }

    // MARK: The log

    /// Applies a fact of the log.
    package mutating func replay(_ state: TransactionState?, of id: TransactionalID) {
        slots[id] = state.map { Slot(state: $0) }
        doubted.remove(id)
    }

    /// Notes that facts are missing at this point of the log.
    ///
    /// One may have aborted an open transaction, so this times out at once unless a later fact follows.
    package mutating func noteLostFacts() {
        doubted.formUnion(states(where: \.isOpen).map(\.id))
    }

    /// Ends the replay: open transactions keep the rest of their timeouts, and ending ones go on.
    package mutating func finishReplay(at time: GroupTime) {
        self.time = time
        idCount = slots.count
        for (id, state) in states {
            var slot = Slot(state: state, rule: ConnectionRule(connection: nil, time: now))
            let since = state.current?.startTime ?? state.changeTime
            let age = time.countsAge ? max(0, time.wallTime.milliseconds(since: since)) : 0
            let limit = state.isOpen ? Int64(state.timeout) : settings.idleRetention
            slot.dueTime = doubted.contains(id) ? now : now + limit - min(age, limit)
            if state.ending != nil { beginEnding(&slot) }
            put(slot, of: id)
        }
        doubted = []
    }

    /// The state of each id, ascending; their replay is as good as that of the log.
    package var states: [(id: TransactionalID, state: TransactionState)] { states { _ in true } }

    /// The states for which a condition holds, ascending by id.
    package func states(where holds: (TransactionState) -> Bool) -> [(
        id: TransactionalID, state: TransactionState
    )] {
        slots.compactMap { id, slot in slot.state.flatMap { holds($0) ? (id, $0) : nil } }.sorted {
            $0.id < $1.id
        }
    }

    /// The state of an id; `nil` if it is not known.
    package func state(of id: TransactionalID) -> TransactionState? { slots[id]?.state }

    // MARK: Inputs

    /// The monotonic time at which ``Input/tick`` is needed next; it may be early.
    package var nextDeadline: Int64? { deadlines.first?.time }

    /// Processes an input, and returns its effects in the order in which to perform them.
    package mutating func receive(_ input: Input, at time: GroupTime) -> [Effect] {
        let earliest = now
        self.time = time
        self.time.milliseconds = max(now, earliest)
        switch input {
        case .request(let id, let request):
            let waiter = Slot.Waiter(
                id: id, request: request, confirmation: confirmations.begunCount + 1,
                deadline: now + Self.waitMax)
            slots[request.id, default: Slot()].waiters.append(waiter)
            advance(request.id)
        case .appended(let isDurable): finish(writes.removeFirst(), isDurable: isDurable)
        case .taskEnded(.replied(let call, let reply)): handleEndReply(reply, to: call)
        case .taskEnded(.confirmed(let isLeading)):
            for id in confirmations.finish(succeeded: isLeading) {
                if isLeading { advance(id) } else { refuseWaiters(of: id, .notCoordinator) }
            }
        case .taskEnded(.allocated(let producerID)):
            spareProducerID = producerID
            for id in allocations.finish(succeeded: producerID != nil) {
                if producerID == nil {
                    refuseWaiters(of: id, .unavailable)
                } else if spareProducerID == nil {
                    allocations.add(id)
                } else {
                    advance(id)
                }
            }
        case .tick: tick()
        }
        if confirmations.begin() { effects.append(.task(.confirmLeadership)) }
        if allocations.begin() { effects.append(.task(.allocateProducerID)) }
        defer { effects = [] }
        return effects
    }

    private mutating func tick() {
        var due: [Deadline] = []
        while let first = deadlines.first, first.time <= now {
            _ = deadlines.popFirst()
            due.append(first)
        }
        for deadline in due where slots[deadline.id]?.wakeTime == deadline.time {
            slots[deadline.id]?.wakeTime = nil
            advance(deadline.id)
        }
    }

    /// Keeps a slot unless it is unused, and sets its timer.
    private mutating func put(_ slot: Slot, of id: TransactionalID) {
        var slot = slot
        if let deadline = slot.deadline, slot.wakeTime.map({ deadline < $0 }) ?? true {
            slot.wakeTime = deadline
            deadlines.insert(Deadline(time: deadline, id: id))
        }
        slots[id] = slot.isUnused ? nil : slot
        guard deadlines.count > 2 * slots.count + 64 else { return }
        deadlines.removeAll { [slots] in slots[$0.id]?.wakeTime != $0.time }
    }

    private mutating func refuseWaiters(of id: TransactionalID, _ error: TransactionError) {
        guard var slot = slots[id] else { return }
        effects += slot.waiters.map { .reply($0.id, .refused(error)) }
        slot.waiters = []
        put(slot, of: id)
    }

    // MARK: Deciding

    /// Applies everything that is due for an id, and stores the result.
    private mutating func advance(_ id: TransactionalID) {
        guard var slot = slots[id], !slot.isWriting else { return }
        let isFull = slot.state == nil && idCount >= settings.idsMax
        let victim = isFull && !slot.waiters.isEmpty ? nextVictim() : nil
        var transition = Transition(
            slot.state, rule: slot.rule, spareProducerID: spareProducerID, random: random,
            settings: settings,
            hasRoomForID: !isFull || victim != nil, now: now, wallTime: time.wallTime)
        let isDue = slot.dueTime.map { $0 <= now } ?? false
        let mustWrite = isDue && act(on: &slot, of: id, &transition)
        let verdicts = slot.waiters.map { waiter in
            (
                waiter,
                waiter.initialized.map(transition.finishInitialization)
                    ?? transition.apply(waiter.request)
            )
        }
        slot.rule = transition.rule
        spareProducerID = transition.spareProducerID
        random = transition.random
        slot.waiters = []
        if mustWrite || transition.state != slot.state {
            transition.state?.changeTime = time.wallTime
            if slot.state == nil { idCount += 1 }
            slot.isWriting = true
            writes.append(
                Write(
                    id: id, state: transition.state, decider: transition.decider, verdicts: verdicts
                ))
            effects.append(.append(id, transition.state))
        } else {
            for (waiter, verdict) in verdicts {
                let isCurrent = waiter.confirmation.map { $0 <= confirmations.succeededCount }
                settle(waiter, verdict, in: &slot, isCurrent: isCurrent ?? true)
            }
        }
        put(slot, of: id)
        guard let victim, slot.isWriting else { return }
        slots[victim]?.dueTime = time.milliseconds
        advance(victim)
    }

    /// The number of ids that could be evicted at a time; 0 while half of the room is free.
    package func evictableCount(at time: Int64) -> Int {
        idCount <= settings.idsMax / 2 ? 0 : slots.values.count { isEvictable($0, at: time) }
    }

    private func isEvictable(_ slot: Slot, at time: Int64) -> Bool {
        guard slot.isIdle, let expiryTime = slot.dueTime else { return false }
        return time - (expiryTime - settings.idleRetention) >= settings.idleMin
    }

    /// The id that has been idle the longest, if it can be evicted.
    private mutating func nextVictim() -> TransactionalID? {
        while let id = evictableIDs.last {
            if let slot = slots[id], isEvictable(slot, at: now) { return id }
            evictableIDs.removeLast()
        }
        if let nextEvictionSearch, nextEvictionSearch > now { return nil }
        let expiries = slots.compactMap { id, slot -> Deadline? in
            guard isEvictable(slot, at: now), let expiryTime = slot.dueTime else { return nil }
            return Deadline(time: expiryTime, id: id)
        }
        evictableIDs = expiries.sorted(by: >).map(\.id)
        nextEvictionSearch = now + Self.pause
        return evictableIDs.last
    }

    /// Takes the coordinator's own step; returns whether the state has to be stored even if it is the same.
    private mutating func act(
        on slot: inout Slot, of id: TransactionalID, _ transition: inout Transition
    ) -> Bool {
        if slot.ending != nil {
            callParticipants(&slot, of: id)
        } else if slot.state?.isOpen == true {
            guard !transition.abort(by: .timeout) else { return false }
            allocations.add(id)
            slot.dueTime = now + Self.pause
        } else if slot.isAhead || !slot.waiters.isEmpty {
            return true
        } else {
            transition.state = nil
        }
        return false
    }

    /// Replies to a request, or lets it wait.
    ///
    /// - Parameter isCurrent: Whether no other coordinator can have had a later state when the request came.
    private mutating func settle(
        _ waiter: Slot.Waiter, _ verdict: Transition.Verdict, in slot: inout Slot, isCurrent: Bool
    ) {
        var waiter = waiter
        if isCurrent { waiter.confirmation = nil }
        switch verdict {
        case .reply(let reply) where isCurrent: return effects.append(.reply(waiter.id, reply))
        case .endOrphan(let call) where isCurrent:
            effects += [.task(.call([call])), .reply(waiter.id, .done)]
            return
        case .reply, .endOrphan:
            // The confirmation under way may be enough.
            confirmations.add(waiter.request.id)
        case .needsProducerID: allocations.add(waiter.request.id)
        case .initialized(let producer): waiter.initialized = producer
        case .wait: break
        }
        guard waiter.deadline <= now else { return slot.waiters.append(waiter) }
        effects.append(
            .reply(waiter.id, .refused(slot.state?.ending == nil ? .unavailable : .concurrent)))
    }

    /// Takes the outcome of an append.
    ///
    /// A fact that may be lost or not has had no effects, and the next one replaces it. If none follows, a
    /// replay may find it, as if its requests had been delayed.
    private mutating func finish(_ write: Write, isDurable: Bool) {
        guard var slot = slots[write.id] else {
            preconditionFailure("an id is forgotten while it is stored")
        }
        slot.isWriting = false
        if (isDurable ? write.state : slot.state) == nil { idCount -= 1 }
        guard isDurable else {
            slot.waiters = write.verdicts.map(\.waiter) + slot.waiters
            if let dueTime = slot.dueTime { slot.dueTime = max(dueTime, now + Self.pause) }
            slots[write.id] = slot
            return refuseWaiters(of: write.id, .unavailable)
        }
        let isSameTransaction = slot.state?.current?.ticket == write.state?.current?.ticket
        slot.state = write.state
        slot.isAhead = false
        if let outcome = write.state?.ending {
            effects.append(.observe(.decided(write.id, outcome, by: write.decider ?? .producer)))
            beginEnding(&slot)
        } else if let state = write.state, state.isOpen {
            if !isSameTransaction { slot.dueTime = now + Int64(state.timeout) }
        } else {
            slot.dueTime = write.state == nil ? nil : now + settings.idleRetention
        }
        let later = slot.waiters
        slot.waiters = []
        for (waiter, verdict) in write.verdicts {
            settle(waiter, verdict, in: &slot, isCurrent: true)
        }
        slot.waiters += later
        slots[write.id] = slot
        advance(write.id)
    }

    // MARK: Ending

    private func beginEnding(_ slot: inout Slot) {
        let participants = slot.state?.current?.participants ?? []
        slot.ending = Slot.Ending(unfinished: Set(participants), uncalled: participants)
        slot.dueTime = now
    }

    private mutating func callParticipants(_ slot: inout Slot, of id: TransactionalID) {
        guard let current = slot.state?.current, let outcome = slot.state?.ending,
            let ending = slot.ending
        else { preconditionFailure("\(id) is ending without a decision") }
        let transaction = TransactionIdentity(
            id: id, producer: current.producer, ticket: current.ticket)
        effects.append(.task(.call(ending.uncalled.map { .end(transaction, outcome, $0) })))
        slot.ending?.uncalled = []
        slot.ending?.backoff.increase()
        slot.dueTime = nil
    }

    private mutating func handleEndReply(_ reply: TransactionReply, to call: TransactionCall) {
        guard case .end(let transaction, let outcome, let participant) = call else { return }
        let id = transaction.id
        guard slots[id]?.state?.current?.ticket == transaction.ticket,
            slots[id]?.ending?.unfinished.contains(participant) == true
        else {
            if reply == .closed {
                effects.append(.observe(.orphanEnded(transaction, outcome, participant)))
            }
            return
        }
        // Out of the table, the slot's collections change in place.
        guard var slot = slots.removeValue(forKey: id) else { return }
        if reply.error == nil {
            slot.ending?.unfinished.remove(participant)
        } else {
            slot.ending?.uncalled.append(participant)
            let retryTime = now + (slot.ending?.backoff.pause ?? 0)
            slot.dueTime = min(slot.dueTime ?? retryTime, retryTime)
        }
        guard slot.ending?.unfinished.isEmpty == true else { return put(slot, of: id) }
        slot.state?.current = nil
        slot.ending = nil
        slot.isAhead = true
        slot.dueTime = now + Self.pause
        slots[id] = slot
        advance(id)
    }
}
