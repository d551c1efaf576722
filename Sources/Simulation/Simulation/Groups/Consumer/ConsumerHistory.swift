// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Records
internal import SimulationCore

/// One random history of a group whose clients roll between the classic and the consumer protocol.
///
/// Messages are lost, heartbeats are repeated late, clients stop or never revoke, topics change, appends
/// fail, and the coordinator restarts with stale metadata. An ``OwnershipModel`` checks each step. Then
/// the faults stop, the group must converge, and its static members restart without a rebalance.
struct ConsumerHistory {
    /// A client's request; it ignores the answers to all but its latest.
    private struct Call {
        var slot: Int
        var number: Int
    }

    private enum Event {
        /// The client sends its next request, unless it has made progress since.
        case send(Call)
        case request(Call?, GroupRequest)
        case answer(Call, GroupResponse)
        case commit(OffsetCommit, OwnershipModel.Tenure?)
        case appendEnds(processEpoch: Int)
        case tick, chaos, crash, catchUp
    }

    private enum Open {
        case membership(Call?, GroupRequest)
        case commit(OffsetCommit, OwnershipModel.Standing, isTransactional: Bool)
    }

    static let group = "g"
    /// Milliseconds with faults, and the most that the group may take to converge after them.
    private static let duration: Int64 = 12_000
    private static let quietPeriod: Int64 = 16_000

    private let seed: UInt64
    private let sabotage: GroupSabotage?
    private var generator: SplitMix64
    /// The chance of each fault of a message or an append, in percent.
    private let faultRate: Int
    private let delayMax: Int64
    private var queue = EventQueue<Event>()
    private var now: Int64 = 0
    private var clients: [HistoryConsumer?]
    private var callNumbers: [Int]
    /// The protocol of the clients that start next.
    private var rollout: HistoryConsumer.Kind
    private var topics = HistoryTopics(version: 1, topics: [HistoryTopics.fixed])
    private var olderTopics = [HistoryTopics()]
    private var coordinator: HistoryCoordinator
    private var processEpoch = 0
    private var nextTick = Int64.max
    /// Whether the coordinator has inherited targets in the fixed topic, and has had members since.
    private var hasInheritedTargets = false
    private var log = GroupHistoryLog()
    private var open: [RequestID: Open] = [:]
    private var model = OwnershipModel()
    private var step = 0
    private var lastSteps: [(time: Int64, event: Event)] = []
    private(set) var counts = EventCounts<GroupHistoryEvent>()

    init(seed: UInt64, sabotage: GroupSabotage?) {
        self.seed = seed
        self.sabotage = sabotage
        generator = SplitMix64(seed: ~seed)
        faultRate = generator.pick([0, 2, 8])
        delayMax = generator.pick([2, 20, 60])
        clients = Array(repeating: nil, count: generator.pick(2...5))
        callNumbers = Array(repeating: 0, count: clients.count)
        rollout = generator.pick(HistoryConsumer.Kind.allCases)
        let start = GroupTime(milliseconds: 0, wallTime: Timestamp(milliseconds: 0))
        coordinator = HistoryCoordinator(seed: seed, replaying: [], at: start, sabotage)
    }

    /// Runs the history, and returns a digest of its log and its random choices.
    mutating func run() throws(HistoryFailure) -> UInt64 {
        do throws(Violation) {
            queue.plan(.catchUp, at: 0)
            queue.plan(.chaos, at: 500)
            for slot in clients.indices { try replace(slot, by: makeClient(slot), leaves: false) }
            try run(for: Self.duration + Self.quietPeriod)
            try model.checkSettled(coordinator.overview, clients.compactMap(\.self), topics)
            if let slot = clients.firstIndex(where: { $0?.instanceID != nil }) {
                try restartStatic(slot)
            }
        } catch {
            throw HistoryFailure(
                seed: seed, step: step, message: error.message,
                lastSteps: lastSteps.map { "\($0.time) ms: \($0.event)" }, lastEffects: [])
        }
        return log.digest ^ generator.next()
    }

    private mutating func run(for duration: Int64) throws(Violation) {
        let end = now + duration
        while queue.nextTime ?? .max <= end, let (time, event) = queue.popFirst() {
            now = max(now, time)
            step += 1
            guard step < 200_000 else { throw Violation("the history has no end") }
            if lastSteps.count == 120 { lastSteps.removeFirst(60) }
            lastSteps.append((now, event))
            try perform(event)
        }
        now = end
    }

    private mutating func perform(_ event: Event) throws(Violation) {
        switch event {
        case .send(let call): if callNumbers[call.slot] == call.number { try send(call.slot) }
        case .answer(let call, let response):
            guard callNumbers[call.slot] == call.number, var client = clients[call.slot] else {
                return
            }
            wake(call.slot, after: client.receive(response))
            try set(call.slot, client)
        case .request(let call, let request):
            open[requestID] = .membership(call, request)
            try perform(coordinator.handle(requestID, request, at: time))
        case .commit(let commit, let tenure): try deliver(commit, sentIn: tenure)
        case .appendEnds(let processEpoch): if processEpoch == self.processEpoch { try endAppend() }
        case .tick:
            guard nextTick <= now else { return }
            nextTick = .max
            try perform(coordinator.receive(.tick(at: time)))
        case .chaos: if isTroubled { try injectFault() }
        case .crash: try crash()
        case .catchUp: try perform(coordinator.learn(topics, isConfirmed: true, at: time))
        }
    }

    private var isTroubled: Bool { now < Self.duration }
    private var requestID: RequestID { RequestID(UInt64(step)) }
    private var time: GroupTime {
        GroupTime(milliseconds: now, wallTime: Timestamp(milliseconds: now))
    }

    private mutating func happens(_ percent: Int) -> Bool {
        isTroubled && generator.happens(percent: percent)
    }

    private mutating func plan(_ event: Event, within delay: Int64) {
        queue.plan(event, at: now + generator.time(0...delay))
    }

    private mutating func transmit(_ message: Event) {
        if !happens(faultRate) { plan(message, within: delayMax) }
    }

    private mutating func injectFault() throws(Violation) {
        plan(.chaos, within: 700)
        let slot = generator.pick(0...(clients.count - 1))
        switch generator.pick(0...11) {
        case 0: try crash()
        case 1, 2:
            rollout = generator.pick([.consumer, .consumer, .consumer, .eager, .cooperative])
        case 3, 4, 5:
            olderTopics.append(topics)
            topics = topics.changed(&generator)
            plan(.catchUp, within: 300)
        case 6, 7: try replace(slot, by: nil, leaves: happens(80))
        default: try replace(slot, by: makeClient(slot), leaves: happens(80))
        }
    }

    // MARK: Clients

    private mutating func makeClient(_ slot: Int) -> HistoryConsumer {
        var client = HistoryConsumer(name: "c\(slot)-\(step)", kind: rollout)
        guard rollout == .consumer else { return client }
        if slot % 2 == 0 { client.instanceID = "i\(slot)" }
        if happens(40) { client.pattern = "p.*" } else if happens(30) { client.topics.append("p1") }
        if happens(20) { client.assignor = .range }
        client.revocationDelay = generator.pick([0, 0, 2, 5, .max])
        return client
    }

    private mutating func set(_ slot: Int, _ client: HistoryConsumer?) throws(Violation) {
        try model.note(clients[slot], becomes: client)
        clients[slot] = client
    }

    private mutating func replace(_ slot: Int, by client: HistoryConsumer?, leaves: Bool)
        throws(Violation)
    {
        if leaves, let old = clients[slot] { transmit(.request(nil, old.leaveRequest)) }
        try set(slot, client)
        wake(slot, after: generator.time(0...200))
    }

    @discardableResult
    private mutating func wake(_ slot: Int, after delay: Int64) -> Call {
        callNumbers[slot] += 1
        let call = Call(slot: slot, number: callNumbers[slot])
        queue.plan(.send(call), at: now + delay)
        return call
    }

    private mutating func send(_ slot: Int) throws(Violation) {
        guard var client = clients[slot] else { return }
        let request = client.nextRequest()
        try set(slot, client)
        transmit(.request(wake(slot, after: client.kind == .consumer ? 500 : 1800), request))
        // Heartbeats that list partitions can do the most harm.
        while case .consumerHeartbeat(let beat) = request, happens(beat.owned == nil ? 10 : 70) {
            counts[.lateHeartbeats] += 1
            plan(.request(nil, request), within: 3000)
        }
        let topic = HistoryTopics.fixed
        let owned = client.owned.filter { $0.topicID == topic.id }
        guard !owned.isEmpty, happens(40) else { return }
        let partition = generator.pick(owned)
        let entry = OffsetCommit.Entry(
            topic: topic.name, topicID: topic.id, partition: partition.partition, offset: .zero)
        let commit = OffsetCommit(
            groupID: Self.group, generation: client.epoch, memberID: client.memberID,
            entries: [entry])
        // A classic group refuses an older generation even for a kept partition.
        plan(
            .commit(commit, client.kind == .consumer ? model.tenures[partition] : nil), within: 2500
        )
    }

    /// Starts the twin of a static member, which must be refused until the member leaves.
    private mutating func restartStatic(_ slot: Int) throws(Violation) {
        guard let old = clients[slot] else { return }
        let epoch = coordinator.overview?.generation
        var twin = HistoryConsumer(name: "twin", kind: .consumer)
        (twin.instanceID, twin.topics) = (old.instanceID, old.topics)
        (twin.pattern, twin.assignor) = (old.pattern, old.assignor)
        let twinSlot = clients.count
        clients.append(twin)
        callNumbers.append(0)
        wake(twinSlot, after: 0)
        try run(for: 500)
        guard clients[twinSlot]?.epoch == 0 else { throw Violation("a twin has joined") }
        try replace(slot, by: nil, leaves: true)
        try run(for: 1000)
        guard clients[twinSlot]?.owned == old.owned, coordinator.overview?.generation == epoch
        else {
            throw Violation("the restart of a static member causes a rebalance")
        }
        counts[.staticRestarts] += 1
    }

    // MARK: The coordinator

    private mutating func deliver(_ commit: OffsetCommit, sentIn tenure: OwnershipModel.Tenure?)
        throws(Violation)
    {
        var commit = commit
        commit.entries[0].offset = Offset(Int64(step))
        let (standing, isTransactional) = (model.standing(of: commit, sentIn: tenure), happens(50))
        open[requestID] = .commit(commit, standing, isTransactional: isTransactional)
        if standing == .lost { counts[.lostPartitionCommits] += 1 }
        try perform(
            isTransactional
                ? coordinator.transact(requestID, commit, at: time)
                : coordinator.handle(requestID, .offsetCommit(commit), at: time))
    }

    private mutating func perform(_ effects: [GroupCore.Effect]) throws(Violation) {
        for effect in effects {
            switch effect {
            case .append(let records, let token): append(records, token)
            case .answer(let id, let response): try answer(id, response)
            case .observe(.memberRemoved(_, let memberID, let reason)):
                model.noteRemoval(of: memberID)
                if reason == .rebalanceTimeout { counts[.slowMembers] += 1 }
            case .observe(.becameEmpty): hasInheritedTargets = false
            case .observe(.generationBegan) where hasInheritedTargets && !targetsFixedTopic:
                throw Violation("stale metadata revokes the partitions of an existing topic")
            case .observe: break
            }
        }
        guard let deadline = coordinator.core.nextDeadline, deadline < nextTick else { return }
        nextTick = deadline
        queue.plan(.tick, at: deadline)
    }

    private var targetsFixedTopic: Bool {
        coordinator.overview?.members.flatMap(\.target).contains {
            $0.topic == HistoryTopics.fixed.name
        } == true
    }

    private mutating func answer(_ id: RequestID, _ response: GroupResponse) throws(Violation) {
        switch (open.removeValue(forKey: id), response) {
        case (.commit(let commit, let standing, let isTransactional), .offsetCommit(let answer)):
            try model.check(
                commit, standing, error: answer.errors[0], isTransactional: isTransactional)
        case (.membership(let call, .consumerHeartbeat(var beat)), .consumerHeartbeat(let answer))
        where answer.patternToResolve != nil:
            counts[.resolvedPatterns] += 1
            beat.resolution = answer.patternToResolve.map { .init(pattern: $0, topics: []) }
            plan(.request(call, .consumerHeartbeat(beat)), within: 1)
        case (.membership(let call, _), _): if let call { transmit(.answer(call, response)) }
        default: throw Violation("\(response) answers no request")
        }
    }

    private mutating func append(_ records: [GroupRecord], _ token: AppendToken) {
        let fate: GroupHistoryLog.Fate =
            !happens(faultRate) ? .durable : happens(50) ? .lost : .written
        let endsAt = max(log.underWay.last?.endsAt ?? now, now + generator.time(0...delayMax))
        log.underWay.append(
            .init(token: token, records: records, written: records, endsAt: endsAt, fate: fate))
        queue.plan(.appendEnds(processEpoch: processEpoch), at: endsAt)
        guard case .consumerGroup = records[0],
            case .group(_, let old?) = coordinator.snapshot.first,
            !old.members.isEmpty
        else { return }
        counts[.conversions] += 1
        guard happens(30) else { return }
        counts[.interruptedConversions] += 1
        queue.plan(.crash, at: endsAt - 1)
    }

    private mutating func endAppend() throws(Violation) {
        let append = log.underWay.removeFirst()
        log.write(append)
        try perform(
            coordinator.receive(
                append.fate == .durable
                    ? .appended(append.token, at: time) : .appendFailed(append.token, at: time)))
        guard happens(5) else { return }
        let replayed = HistoryCoordinator(seed: 0, replaying: try log.records(), at: time, nil)
        guard log.isAmbiguous || replayed.snapshot == coordinator.snapshot else {
            throw Violation("a snapshot differs from a replay of the log")
        }
        log.rewrite(coordinator.snapshot)
    }

    private mutating func crash() throws(Violation) {
        _ = log.crash(written: generator.pick(0...log.underWay.count))
        log.adopt()
        processEpoch += 1
        open = [:]
        // The clients' connections break, with the answers that are in flight.
        for slot in clients.indices {
            clients[slot]?.sendsAll = true
            wake(slot, after: delayMax + generator.time(1...300))
        }
        coordinator = HistoryCoordinator(
            seed: generator.next(), replaying: try log.records(), at: time, sabotage)
        try model.checkOffsets(coordinator.overview)
        hasInheritedTargets = targetsFixedTopic
        if hasInheritedTargets { counts[.staleCoordinators] += 1 }
        try perform(coordinator.learn(generator.pick(olderTopics), isConfirmed: false, at: time))
        plan(.catchUp, within: 1000)
    }
}
