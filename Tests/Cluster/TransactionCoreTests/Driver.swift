// SPDX-License-Identifier: Apache-2.0

import Bytes
import GroupCore
import Participation
import Records
import Testing
import TransactionCore

/// Runs a coordinator of transactions; the test holds back the work that it wants to interrupt.
final class Driver {
    enum Work { case appends, calls, confirmations, allocations }

    static let id = TransactionalID("p") ?? .unknown
    static let partition = Participant.partition(topic: 5, 0)
    static let group = Participant.group([0x67])

    private(set) var core: TransactionCore
    private(set) var now: Int64 = 1000
    var wall: Int64 = 1_700_000_000_000
    var countsAge = true
    var held: Set<Work> = [] { didSet { work() } }
    var connection = ClientConnection(id: 1, acceptTime: 0)
    /// The values of the durable facts.
    var log: [TransactionalID: [UInt8]] = [:]
    private(set) var appends: [(id: TransactionalID, state: TransactionState?)] = []
    private(set) var appendCount = 0
    /// The calls without a reply.
    private(set) var calls: [TransactionCall] = []
    /// All calls that were ever made.
    private(set) var madeCalls: [TransactionCall] = []
    private(set) var replies: [RequestID: TransactionReply] = [:]
    private(set) var observations: [TransactionObservation] = []
    private var tasks: [CoordinatorTask] = []
    private var settings = TransactionSettings()
    private var requestCount: UInt64 = 0
    private var nextProducerID: Int64 = 100

    init(_ change: (inout TransactionSettings) -> Void = { _ in }) {
        change(&settings)
        core = TransactionCore(settings: settings, seed: 1)
        core.finishReplay(at: time)
        core.checkInvariants()
    }

    private var time: GroupTime {
        GroupTime(milliseconds: now, wallTime: Timestamp(milliseconds: wall), countsAge: countsAge)
    }

    var phase: TransactionState.Phase? { core.state(of: Self.id)?.phase }

    /// The outcomes that participants were told.
    var told: [TransactionOutcome] {
        madeCalls.compactMap { if case .end(_, let outcome, _) = $0 { outcome } else { nil } }
    }

    /// Replaces the coordinator by one that replays the log; all work under way is lost.
    func failOver() throws {
        appends = []
        calls = []
        tasks = []
        now += 1
        core = TransactionCore(settings: settings, seed: requestCount &+ UInt64(now))
        for (id, value) in log {
            var reader = ByteReader(value)
            core.replay(try TransactionState(&reader), of: id)
        }
        core.finishReplay(at: time)
        core.checkInvariants()
        pass(0)
    }

    /// Advances the time, with a tick at each deadline.
    func pass(_ milliseconds: Int64) {
        let end = now + milliseconds
        while let deadline = core.nextDeadline, deadline <= end {
            wall += max(0, deadline - now)
            now = max(now, deadline)
            receive(.tick)
        }
        wall += end - now
        now = end
    }

    // MARK: Requests

    @discardableResult
    func send(_ request: TransactionRequest) -> RequestID {
        requestCount += 1
        receive(.request(RequestID(requestCount), request))
        return RequestID(requestCount)
    }

    /// Sends a request, and returns its reply if it has one at once.
    @discardableResult
    func ask(_ request: TransactionRequest) -> TransactionReply? {
        let id = send(request)
        return replies[id]
    }

    @discardableResult
    func initialize(_ id: TransactionalID = id, stating stated: ProducerIdentity? = nil) throws
        -> ProducerIdentity
    {
        try #require(ask(.initialize(id, timeout: 60_000, stated: stated))?.producer)
    }

    /// Opens a transaction with a partition and a group, of a new producer by default.
    @discardableResult
    func begin(_ producer: ProducerIdentity? = nil) throws -> TransactionIdentity {
        let producer = try producer ?? initialize()
        try #require(
            ask(.add(Self.id, producer, [Self.partition, Self.group], over: connection)) == .done)
        let ticket = try #require(core.state(of: Self.id)?.current?.ticket)
        return TransactionIdentity(id: Self.id, producer: producer, ticket: ticket)
    }

    func end(_ producer: ProducerIdentity, _ outcome: TransactionOutcome, raisesEpoch: Bool = false)
        -> TransactionRequest
    {
        raisesEpoch
            ? .endEpoch(Self.id, producer, outcome)
            : .end(Self.id, producer, outcome, over: connection)
    }

    func admit(
        _ producer: ProducerIdentity, to participant: Participant = partition, adds: Bool = false
    ) -> TransactionRequest {
        .call(
            .admit(
                Claim(id: Self.id, producer: producer, participant: participant, adds: adds),
                question: 1))
    }

    // MARK: Work

    /// Ends the first append; one that is not known to be durable may be stored all the same.
    func endAppend(isDurable: Bool = true, isStored: Bool = true) {
        let (id, state) = appends.removeFirst()
        if isStored { log[id] = state?.encoded }
        receive(.appended(isDurable: isDurable))
    }

    func endCall(with reply: TransactionReply = .closed) {
        receive(.taskEnded(.replied(calls.removeFirst(), reply)))
    }

    func end(_ task: CoordinatorTask, with result: CoordinatorTask.Result) {
        guard let index = tasks.firstIndex(of: task) else {
            Issue.record("\(task) is not under way")
            return
        }
        tasks.remove(at: index)
        receive(.taskEnded(result))
    }

    private func receive(_ input: TransactionCore.Input) {
        let effects = core.receive(input, at: time)
        core.checkInvariants()
        for effect in effects {
            switch effect {
            case .reply(let id, let reply):
                #expect(replies[id] == nil, "a request has one reply")
                replies[id] = reply
            case .append(let id, let state):
                #expect(!appends.contains { $0.id == id }, "an id has one append in flight")
                appends.append((id, state))
                appendCount += 1
            case .task(.call(let new)):
                calls += new
                madeCalls += new
            case .task(let task): tasks.append(task)
            case .observe(let observation): observations.append(observation)
            }
        }
        work()
    }

    private func work() {
        if !held.contains(.appends), !appends.isEmpty {
            endAppend()
        } else if !held.contains(.calls), !calls.isEmpty {
            endCall()
        } else if !held.contains(.confirmations), tasks.contains(.confirmLeadership) {
            end(.confirmLeadership, with: .confirmed(true))
        } else if !held.contains(.allocations), tasks.contains(.allocateProducerID) {
            nextProducerID += 1
            end(.allocateProducerID, with: .allocated(nextProducerID))
        }
    }
}

extension TransactionReply {
    var producer: ProducerIdentity? {
        if case .producer(let producer) = self { producer } else { nil }
    }
}

extension ProducerIdentity {
    /// The producer with the next epoch.
    var next: ProducerIdentity { ProducerIdentity(id: id, epoch: epoch + 1) }
}
