// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Participation
internal import Records

/// The rules by which requests change the state of one transactional id.
///
/// Several requests may be applied in turn, and then share one fact. No request changes a transaction
/// that is ending.
struct Transition {
    /// The result of a request.
    enum Verdict: Equatable {
        /// Reply, once the state is durable and known to be current.
        case reply(TransactionReply)
        /// Apply the request again once the transaction has ended.
        case wait
        /// Apply the request again once there is a spare producer id.
        case needsProducerID
        /// The producer is initialized; reply once the aborted transaction has ended.
        case initialized(ProducerIdentity)
        /// Have a participant end a transaction that the coordinator does not know, and reply `done`.
        case endOrphan(TransactionCall)
    }

    /// `nil` for an id that is not known.
    var state: TransactionState?
    var rule: ConnectionRule?
    var spareProducerID: Int64?
    var random: SplitMix64
    /// The origin of the outcome, if one was decided.
    private(set) var decider: TransactionObservation.Decider?
    let settings: TransactionSettings
    let hasRoomForID: Bool
    let now: Int64
    let wallTime: Timestamp

    init(
        _ state: TransactionState?, rule: ConnectionRule?, spareProducerID: Int64?,
        random: SplitMix64,
        settings: TransactionSettings, hasRoomForID: Bool, now: Int64, wallTime: Timestamp
    ) {
        self.state = state
        self.rule = rule
        self.spareProducerID = spareProducerID
        self.random = random
        self.settings = settings
        self.hasRoomForID = hasRoomForID
        self.now = now
        self.wallTime = wallTime
    }

    mutating func apply(_ request: TransactionRequest) -> Verdict {
        switch request {
        case .initialize(_, let timeout, let stated): initialize(timeout: timeout, stated: stated)
        case .add(_, let producer, let participants, let connection):
            add(participants, by: producer, over: connection) ?? .reply(.done)
        case .end(_, let producer, let outcome, let connection):
            end(outcome, by: producer, over: connection)
        case .endEpoch(_, let producer, let outcome): endEpoch(outcome, by: producer)
        case .call(.admit(let claim, _)): admit(claim)
        case .call(.inquire(let transaction, let participant)): inquire(transaction, participant)
        case .call(.abort(_, let ticket)): abort(ticket)
        case .call(.end): Self.refused(.invalidState)
        }
    }

    private static func refused(_ error: TransactionError) -> Verdict { .reply(.refused(error)) }

    /// The refusal of a producer that is not the current one.
    private func refusal(of producer: ProducerIdentity) -> Verdict? {
        guard let state else { return Self.refused(.unknownProducer) }
        guard producer != state.producer else { return nil }
        let isKnown = producer.id == state.producer.id || producer.id == state.previous?.producer.id
        return Self.refused(isKnown ? .fenced : .unknownProducer)
    }

    // MARK: Epochs

    /// Raises the epoch, or takes a new producer id after the last epoch; `false` if there is none.
    private mutating func raiseEpoch(because cause: TransactionState.Previous.Cause?) -> Bool {
        guard let old = state?.producer else { return false }
        if old.epoch < TransactionState.epochMax {
            state?.producer.epoch += 1
        } else {
            guard let id = spareProducerID.take() else { return false }
            state?.producer = ProducerIdentity(id: id, epoch: 0)
        }
        state?.previous = cause.map { .init(producer: old, cause: $0) }
        return true
    }

    private mutating func initialize(timeout: Int32, stated: ProducerIdentity?) -> Verdict {
        guard timeout > 0, timeout <= settings.timeoutMax else {
            return Self.refused(.invalidTimeout)
        }
        guard let old = state else {
            guard hasRoomForID else { return Self.refused(.tooManyIDs) }
            guard let id = spareProducerID.take() else { return .needsProducerID }
            let producer = ProducerIdentity(id: id, epoch: 0)
            state = TransactionState(
                producer: producer,
                previous: stated.map { .init(producer: $0, cause: .initialized) },
                timeout: timeout, changeTime: wallTime)
            return .reply(.producer(producer))
        }
        let isRepeated = stated != nil && stated == old.previous?.producer
        guard stated == nil || stated == old.producer || isRepeated else {
            return Self.refused(.fenced)
        }
        guard old.ending == nil else { return .wait }
        // The epoch has risen since the producer last heard of it (KIP-360).
        if isRepeated { return .reply(.producer(old.producer)) }
        guard raiseEpoch(because: stated == nil ? nil : .initialized),
            let producer = state?.producer
        else { return .needsProducerID }
        if old.isOpen { decide(.abort, by: .successor) }
        state?.timeout = timeout
        state?.hasDecided = false
        return old.isOpen ? .initialized(producer) : .reply(.producer(producer))
    }

    /// Replies to an initialization that has aborted a transaction.
    func finishInitialization(of producer: ProducerIdentity) -> Verdict {
        refusal(of: producer) ?? (state?.ending == nil ? .reply(.producer(producer)) : .wait)
    }

    // MARK: Participants

    /// Adds participants, all or none; returns a verdict unless they are added.
    private mutating func add(
        _ participants: [Participant], by producer: ProducerIdentity,
        over connection: ClientConnection?
    ) -> Verdict? {
        if let refusal = refusal(of: producer) { return refusal }
        guard state?.ending == nil else { return .wait }
        let known = state?.current?.participants ?? []
        let new = Set(participants.filter { !Self.contains(known, $0) })
        guard known.count + new.count <= TransactionSettings.participantsMax else {
            return Self.refused(.tooManyParticipants)
        }
        if connection != nil || state?.current == nil {
            rule = ConnectionRule(connection: connection?.id, time: now)
        }
        guard !new.isEmpty else { return nil }
        if state?.current == nil {
            state?.current = TransactionState.Current(
                ticket: TransactionTicket(max(1, random.next())), producer: producer,
                startTime: wallTime,
                participants: [])
        }
        state?.current?.participants = (known + new).sorted()
        return nil
    }

    private static func contains(_ sorted: [Participant], _ participant: Participant) -> Bool {
        let index = sorted.partitionPoint { $0 < participant }
        return index < sorted.count && sorted[index] == participant
    }

    private mutating func admit(_ claim: Claim) -> Verdict {
        let refusal =
            claim.adds
            ? add([claim.participant], by: claim.producer, over: nil) : refusal(of: claim.producer)
        if let refusal { return refusal }
        guard let current = state?.current, state?.isOpen == true,
            Self.contains(current.participants, claim.participant)
        else { return Self.refused(.invalidState) }
        return .reply(.granted(current.ticket))
    }

    private func inquire(_ transaction: TransactionIdentity, _ participant: Participant) -> Verdict
    {
        guard state?.current?.ticket != transaction.ticket else { return .reply(.done) }
        let isKnown =
            transaction.ticket != .unknown && state?.decision?.ticket == transaction.ticket
        let outcome = isKnown ? state?.decision?.outcome : nil
        return .endOrphan(.end(transaction, outcome ?? .abort, participant))
    }

    // MARK: Ending

    private mutating func decide(
        _ outcome: TransactionOutcome, by decider: TransactionObservation.Decider
    ) {
        let ticket = state?.current?.ticket
        state?.decision = TransactionState.Decision(ticket: ticket ?? .unknown, outcome: outcome)
        state?.hasDecided = true
        if ticket != nil { self.decider = decider }
    }

    private mutating func end(
        _ outcome: TransactionOutcome, by producer: ProducerIdentity,
        over connection: ClientConnection
    ) -> Verdict {
        if let refusal = refusal(of: producer) { return refusal }
        if state?.isOpen == true {
            guard rule?.allows(connection) == true else { return Self.refused(.staleConnection) }
            decide(outcome, by: .producer)
        }
        let decided = state?.hasDecided == true ? state?.decision?.outcome : nil
        return outcome == decided ?? .abort ? .reply(.done) : Self.refused(.invalidState)
    }

    private mutating func endEpoch(_ outcome: TransactionOutcome, by producer: ProducerIdentity)
        -> Verdict
    {
        guard let old = state else { return Self.refused(.unknownProducer) }
        if let previous = old.previous, previous.producer == producer {
            switch previous.cause {
            case .ended where outcome == old.decision?.outcome, .aborted where outcome == .abort:
                return .reply(.producer(old.producer))
            case .ended: return Self.refused(.invalidState)
            case .aborted, .initialized: return Self.refused(.fenced)
            }
        }
        if let refusal = refusal(of: producer) { return refusal }
        guard old.ending == nil else { return .wait }
        guard old.isOpen || outcome == .abort else { return Self.refused(.invalidState) }
        guard raiseEpoch(because: .ended), let next = state?.producer else {
            return .needsProducerID
        }
        decide(outcome, by: .producer)
        return .reply(.producer(next))
    }

    private mutating func abort(_ ticket: TransactionTicket?) -> Verdict {
        guard let old = state, ticket == nil || ticket == old.current?.ticket else {
            return Self.refused(.unknownProducer)
        }
        if old.isOpen { return abort(by: .operator) ? .reply(.done) : .needsProducerID }
        return old.ending == .abort ? .reply(.done) : Self.refused(.invalidState)
    }

    /// Aborts the open transaction and fences its producer; `false` if that needs a producer id.
    mutating func abort(by decider: TransactionObservation.Decider) -> Bool {
        guard raiseEpoch(because: .aborted) else { return false }
        decide(.abort, by: decider)
        return true
    }
}
