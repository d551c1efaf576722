// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule
package import Faults
package import GroupCore
package import Participation
internal import Records
package import TransactionCore

/// The coordinator of the consumer groups and the transactional ids that share a log.
package typealias JointNode = CoordinatorNode<JointCore>

/// The cores of groups and of transactions over one log; the kind of a fact selects its core.
package struct JointCore: CoordinatorCore {
    package enum Request: Sendable {
        case group(GroupRequest)
        case transaction(TransactionRequest)
    }

    package enum Response: Sendable {
        case group(GroupResponse)
        case transaction(TransactionReply)
    }

    package enum Observation: Sendable {
        case group(GroupObservation)
        case transaction(TransactionObservation)
    }

    package typealias Effect = CoreEffect<Response, Observation>

    package private(set) var groups: GroupCore
    package private(set) var transactions: TransactionCore
    /// For each append in flight, the token of the groups' core; `nil` for one of the other.
    private var appends: Deque<AppendToken?> = []
    private var appendCount: UInt64 = 0

    /// Cores without facts.
    ///
    /// - Parameter seed: Different for each coordinator.
    package init(groups: GroupSettings, transactions: TransactionSettings = .init(), seed: UInt64) {
        self.groups = GroupCore(settings: groups, seed: seed)
        self.transactions = TransactionCore(settings: transactions, seed: ~seed)
    }

    // MARK: The log

    package mutating func replay(_ fact: Fact) throws(Fault) {
        do throws(ByteReader.Malformed) {
            if let id = try TransactionState.id(inKey: fact.key) {
                var reader = ByteReader(fact.value ?? [])
                transactions.replay(fact.value == nil ? nil : try TransactionState(&reader), of: id)
                return try reader.expectEnd()
            }
        } catch {
            throw Fault(
                .unsupportedFormat,
                "the groups log contains a transaction record in an unsupported format")
        }
        try groups.replay(fact)
    }

    package mutating func noteLostFacts() { transactions.noteLostFacts() }

    package mutating func finishReplay(at time: GroupTime) {
        groups.finishReplay(at: time)
        transactions.finishReplay(at: time)
    }

    package var snapshotFacts: some Sequence<Fact> {
        let states = transactions.states.lazy.map { Self.fact($0.state, of: $0.id) }
        return [AnySequence(groups.snapshotFacts), AnySequence(states)].joined()
    }

    private static func fact(_ state: TransactionState?, of id: TransactionalID) -> Fact {
        Fact(key: TransactionState.key(of: id), value: state?.encoded)
    }

    package var topicIDs: [UInt128] { groups.topicIDs }
    package var awaitsTopicConfirmation: Bool { groups.awaitsTopicConfirmation }

    package var unknownTopics: Set<UInt128> {
        get { groups.unknownTopics }
        set { groups.unknownTopics = newValue }
    }

    // MARK: Inputs

    package var nextDeadline: Int64? {
        guard let first = transactions.nextDeadline else { return groups.nextDeadline }
        return min(first, groups.nextDeadline ?? first)
    }

    package mutating func receive(
        _ input: CoreInput<Request>, at time: GroupTime, into effects: inout [Effect]
    ) {
        switch input {
        case .request(let id, .group(let request)): toGroups(.request(id, request), time, &effects)
        case .request(
            let id, .transaction(.call(.end(let transaction, let outcome, let participant)))):
            guard let group = participant.groupID else {
                return effects.append(.answer(id, .transaction(.refused(.invalidState))))
            }
            var own: [GroupCore.Effect] = []
            groups.receive(.end(id, transaction, outcome, group: group), at: time, into: &own)
            forwardGroupEffects(groups.translate(own), &effects)
        case .request(let id, .transaction(let request)):
            toTransactions(.request(id, request), time, &effects)
        case .appended: endAppend(isDurable: true, time, &effects)
        case .appendFailed: endAppend(isDurable: false, time, &effects)
        case .abandoned(let id): toGroups(.abandoned(id), time, &effects)
        case .topicDeleted(let id): toGroups(.topicDeleted(id), time, &effects)
        case .topics(let topics, let isConfirmed):
            toGroups(.topics(topics, isConfirmed: isConfirmed), time, &effects)
        case .taskEnded(let result):
            if case .replied(.admit, _) = result {
                return toGroups(.taskEnded(result), time, &effects)
            }
            toTransactions(.taskEnded(result), time, &effects)
        case .tick:
            toGroups(.tick, time, &effects)
            toTransactions(.tick, time, &effects)
        }
    }

    private mutating func endAppend(isDurable: Bool, _ time: GroupTime, _ effects: inout [Effect]) {
        guard let token = appends.removeFirst() else {
            return toTransactions(.appended(isDurable: isDurable), time, &effects)
        }
        toGroups(isDurable ? .appended(token) : .appendFailed(token), time, &effects)
    }

    private mutating func nextToken(for inner: AppendToken?) -> AppendToken {
        appends.append(inner)
        appendCount += 1
        return AppendToken(rawValue: appendCount)
    }

    private mutating func toGroups(
        _ input: CoreInput<GroupRequest>, _ time: GroupTime, _ effects: inout [Effect]
    ) {
        var own: [CoreEffect<GroupResponse, GroupObservation>] = []
        groups.receive(input, at: time, into: &own)
        forwardGroupEffects(own, &effects)
    }

    private mutating func forwardGroupEffects(
        _ own: [CoreEffect<GroupResponse, GroupObservation>], _ effects: inout [Effect]
    ) {
        for effect in own {
            switch effect {
            case .answer(let id, let response): effects.append(.answer(id, .group(response)))
            case .append(let facts, let token):
                effects.append(.append(facts, nextToken(for: token)))
            case .appendDecision(let facts, let token):
                effects.append(.appendDecision(facts, nextToken(for: token)))
            case .task(let task): effects.append(.task(task))
            case .observe(let observation): effects.append(.observe(.group(observation)))
            }
        }
        for task in groups.takeTasks() { effects.append(.task(task)) }
        for effect in groups.takeParticipantEffects() {
            switch effect {
            case .call(let call): effects.append(.task(.call([call])))
            case .reply(let id, let reply): effects.append(.answer(id, .transaction(reply)))
            }
        }
    }

    private mutating func toTransactions(
        _ input: TransactionCore.Input, _ time: GroupTime, _ effects: inout [Effect]
    ) {
        for effect in transactions.receive(input, at: time) {
            switch effect {
            case .reply(let id, let reply): effects.append(.answer(id, .transaction(reply)))
            case .append(let id, let state):
                let facts = [Self.fact(state, of: id)]
                let token = nextToken(for: nil)
                effects.append(
                    state?.ending == nil ? .append(facts, token) : .appendDecision(facts, token))
            case .task(let task): effects.append(.task(task))
            case .observe(let observation): effects.append(.observe(.transaction(observation)))
            }
        }
    }

    // MARK: Invariants

    /// Checks both cores, and that the outcome of each append will reach the core that made it.
    package func checkInvariants() {
        groups.checkInvariants()
        transactions.checkInvariants()
        let groupTokens = appends.compactMap(\.self)
        precondition(
            groupTokens == groups.pendingAppendTokens,
            "the groups wait for the appends \(groups.pendingAppendTokens), not \(groupTokens)")
        let transactionCount = appends.count - groupTokens.count
        precondition(
            transactionCount == transactions.pendingAppendCount,
            "the transactions wait for \(transactions.pendingAppendCount) appends, not \(transactionCount)"
        )
    }
}
