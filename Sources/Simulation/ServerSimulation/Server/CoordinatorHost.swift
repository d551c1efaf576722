// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import ShareCore
internal import SimulationCore
internal import TransactionCore

/// Runs a ``Coordination/JointNode`` for each log of consumer groups that a server leads.
final class CoordinatorHost {
    /// A coordinator for one term of its log.
    private final class CoordinatorTerm {
        let group: RaftGroupID
        let term: Term
        var node: JointNode
        var callers: [RequestID: (JointCore.Response?) -> Void] = [:]
        /// The topics that the node was last told of.
        var topics: [GroupTopic]?
        let timer: Alarm

        init(_ group: RaftGroupID, term: Term, node: JointNode, timer: Alarm) {
            self.timer = timer
            self.group = group
            self.term = term
            self.node = node
        }
    }

    /// Whether the facts of a former standalone server have yet to be moved to the topic of groups.
    private(set) var isMoving = false

    private unowned let process: ServerProcess
    private var terms: [RaftGroupID: Term] = [:]
    private var serving: [CoordinatorTerm] = []
    private var requestCount: UInt64 = 0
    private var hasEnded = false

    init(_ process: ServerProcess) { self.process = process }

    private var folder: ConsumerGroupsFolder { ConsumerGroupsFolder(in: process.directory) }
    private var time: GroupTime { GroupTime(process.time) }

    /// The log with the offsets of a consumer group.
    static func log(of group: String, hasPeers: Bool) -> RaftGroupID {
        hasPeers
            ? RaftGroupID(topic: GroupsTopic.id, partition: GroupsTopic.partition(of: group))
            : .consumerGroups
    }

    /// Opens the log of a standalone server, or begins the move of a former one.
    func open() throws(Fault) {
        guard process.hasPeers else {
            try folder.create()
            _ = try openFolder()
            return
        }
        try folder.finishRemoval()
        isMoving = try folder.exists()
        if isMoving { moveLater() }
    }

    private func openFolder() throws(Fault) -> LogSnapshot {
        try process.shards.thread(of: .consumerGroups).openInternal(
            ConsumerGroupsFolder.spec(of: process.identity))
    }

    func end() { (serving, hasEnded) = ([], true) }

    // MARK: Serving

    /// The core that serves a log here; `nil` if none does.
    func core(of group: RaftGroupID) -> JointCore? {
        guard let coordinator = serving.first(where: { $0.group == group }),
            case .serving = coordinator.node.phase
        else { return nil }
        return coordinator.node.core
    }

    /// The term of the coordinator of a log here; `nil` if there is none.
    func term(serving group: RaftGroupID) -> Term? { serving.first { $0.group == group }?.term }

    /// Notes the term in which this server leads a log; `nil` if it does not.
    func note(_ group: RaftGroupID, leading term: Term?) {
        guard process.hasPeers ? group.topic == GroupsTopic.id : group == .consumerGroups else {
            return
        }
        terms[group] = term
        process.after(process.wakeTime()) { [self] in review(group) }
    }

    private func review(_ group: RaftGroupID) {
        if let index = serving.firstIndex(where: { $0.group == group }) {
            guard serving[index].term != terms[group] else { return }
            pass(.stop, to: serving.remove(at: index))
        }
        guard !isMoving, !hasEnded, let term = terms[group],
            let log = process.shards.replica(of: group)?.log.snapshot
        else { return }
        var settings = GroupSettings()
        settings.inquiryInterval = TransactionPort.inquiryInterval
        settings.sessionTimeoutMin = MemberSession.sessionTimeout
        let core = JointCore(groups: settings, seed: process.random.next())
        var node = JointNode(core, snapshotSizeMin: process.world.plan.groupSnapshotBytes)
        var effects: [JointNode.Effect] = []
        do throws(Fault) {
            let end = try log.forEachRecord(from: .zero, of: GroupsTopic.name) {
                record throws(Fault) in try node.replay(record)
            }
            node.finishReplay(
                logEnd: end, logSize: Int(log.size), at: time, hasTopic: hasTopic, into: &effects)
        } catch {
            guard process.machine.isDamaged else {
                return process.timeline.fail("\(process.name) cannot load groups: \(error)")
            }
            process.shards.perform(.host(.checkFiles(group)))
            return process.after(100) { [self] in review(group) }
        }
        if !process.machine.isLost {
            process.world.offsets.check(
                node.core.groups, of: group, before: term, in: process.world.history.state)
        }
        node.checkInvariants()
        let coordinator = CoordinatorTerm(group, term: term, node: node, timer: Alarm(process))
        serving.append(coordinator)
        passTopics(to: coordinator)
        perform(effects, of: coordinator)
    }

    private func hasTopic(_ number: UInt128) -> Bool {
        process.control.catalog.contains { $0.number == number }
            || process.control.node?.view.state.deletedCopies.contains { $0.id.number == number }
                == true
    }

    /// Passes a request to the coordinator of a log; the reply has its term.
    func request(
        _ request: GroupRequest, of group: RaftGroupID,
        then reply: @escaping (GroupResponse?, Term) -> Void
    ) {
        self.request(.group(request), of: group) { response, term in
            guard case .group(let own)? = response else { return reply(nil, term) }
            reply(own, term)
        }
    }

    /// Passes a request about a transaction to the coordinator of a log.
    func request(
        _ request: TransactionRequest, of group: RaftGroupID,
        then reply: @escaping (TransactionReply) -> Void
    ) {
        self.request(JointCore.Request.transaction(request), of: group) { response, _ in
            guard case .transaction(let own)? = response else {
                return reply(.refused(.unavailable))
            }
            reply(own)
        }
    }

    private func request(
        _ request: JointCore.Request, of group: RaftGroupID,
        then reply: @escaping (JointCore.Response?, Term) -> Void
    ) {
        guard let coordinator = serving.first(where: { $0.group == group }) else {
            return reply(nil, .zero)
        }
        passTopics(to: coordinator)
        requestCount += 1
        let term = coordinator.term
        coordinator.callers[RequestID(requestCount)] = { reply($0, term) }
        pass(.request(RequestID(requestCount), request), to: coordinator)
    }

    func noteDeletion(of topic: TopicID) {
        for coordinator in serving { pass(.topicDeleted(topic.number), to: coordinator) }
    }

    private func passTopics(to coordinator: CoordinatorTerm, isConfirmed: Bool = false) {
        guard process.world.plan.hasMembers || process.world.mirror != nil else { return }
        let topics = process.groups.topics
        guard isConfirmed || topics != coordinator.topics else { return }
        coordinator.topics = topics
        pass(.topics(GroupTopics(topics), isConfirmed: isConfirmed), to: coordinator)
    }

    private func pass(_ input: JointNode.Input, to coordinator: CoordinatorTerm) {
        var effects: [JointNode.Effect] = []
        let isFull = process.machine.isDiskFull
        coordinator.node.receive(.diskState(isFull: isFull), at: time, into: &effects)
        coordinator.node.receive(input, at: time, into: &effects)
        coordinator.node.endTurn(at: time, into: &effects)
        coordinator.node.checkInvariants()
        perform(effects, of: coordinator)
    }

    private func perform(_ effects: [JointNode.Effect], of coordinator: CoordinatorTerm) {
        for effect in effects {
            switch effect {
            case .answer(let id, let response):
                guard let caller = coordinator.callers.removeValue(forKey: id) else {
                    return process.timeline.fail("a coordinator of \(process.name) answers twice")
                }
                caller(response)
            case .append(let batch, let id):
                process.shards.thread(of: coordinator.group).append(
                    batch, to: coordinator.group, inTerm: coordinator.term,
                    claim: id.claim
                ) {
                    [self] result in
                    process.after(0) { [self] in
                        pass(.appended(id, result.map(\.offsets)), to: coordinator)
                    }
                }
            case .moveLogStart(let offset):
                process.timeline.mark(.groupSnapshot)
                process.shards.thread(of: coordinator.group).deleteRecords(
                    of: coordinator.group, before: offset)
            case .confirmDeleted(let topics): confirmDeleted(topics, for: coordinator)
            case .task(let task): run(task, for: coordinator)
            case .observe(.transaction(let observation)):
                process.trace("\(observation)")
                process.world.transactions.note(observation)
            case .observe(.group(.memberRemoved(_, let member, let reason))):
                process.trace("removes member \(member): \(reason)")
                process.world.ownership.noteRemoval(of: member, because: reason)
            case .observe, .appendFailed, .snapshotFailed: break
            }
        }
        let hasTimers = process.world.plan.hasTransactions || process.world.plan.hasMembers
        guard hasTimers, let deadline = coordinator.node.nextDeadline else {
            return
        }
        coordinator.timer.set(after: max(0, deadline - process.time.milliseconds)) {
            [self, weak coordinator] in
            if let coordinator { pass(.tick, to: coordinator) }
        }
    }

    private func run(_ task: CoordinatorTask, for coordinator: CoordinatorTerm) {
        let report: (CoordinatorTask.Result) -> Void = { [self] result in
            process.after(0) { [self] in pass(.taskEnded(result), to: coordinator) }
        }
        switch task {
        case .call(let calls): process.transactions.send(calls) { report(.replied($0, $1)) }
        case .confirmLeadership:
            process.shards.thread(of: coordinator.group).confirmLeadership(of: coordinator.group) {
                [process] result in
                let term = process.shards.replica(of: coordinator.group)?.raft.term
                report(.confirmed((try? result.get()) != nil && term == coordinator.term))
            }
        case .resumeShare(let group, let topicID, let number):
            let key = ShareKey(group: group, GroupPartition(topicID: topicID, partition: number))
            process.shares?.remind(of: key)
        case .allocateProducerID:
            process.control.request("allocate") { node, done throws(Fault) in
                try node.producerIDs.allocateTransactional(then: done)
            } reply: { [process] (result: Result<Int64, Fault>) in
                if case .success(let id) = result { process.world.records.noteProducerID(id) }
                report(.allocated(try? result.get()))
            }
        }
    }

    private func confirmDeleted(_ topics: [UInt128], for coordinator: CoordinatorTerm) {
        guard serving.contains(where: { $0 === coordinator }) else { return }
        process.control.request("catch up") { node, done in
            node.proposals.catchUp(then: done)
        } reply: { [self] (result: Result<Void, Fault>) in
            guard case .success = result else {
                return process.after(1000) { [self] in confirmDeleted(topics, for: coordinator) }
            }
            for topic in topics where !hasTopic(topic) {
                pass(.topicDeleted(topic), to: coordinator)
            }
            passTopics(to: coordinator, isConfirmed: true)
        }
    }

    // MARK: Founding

    private func moveLater() { process.after(100) { [self] in if !hasEnded { move() } } }

    /// Copies the facts of the former standalone server, once this server leads all partitions.
    private func move() {
        guard terms.count == GroupsTopic.partitionCount else { return moveLater() }
        var core = JointCore(groups: GroupSettings(), seed: 0)
        do throws(Fault) {
            guard try folder.exists() else { return finishMove() }
            defer { process.shards.perform(.release([.consumerGroups], because: .stopping)) }
            try openFolder().forEachRecord(from: .zero, of: GroupsTopic.name) {
                record throws(Fault) in try core.replay(Fact(record))
            }
        } catch {
            // The convergence finds a move that never ends.
            return process.shards.ask(.flush) { [self] _ in moveLater() }
        }
        let batches = FactDivision(
            of: core, among: GroupsTopic.partitionCount, at: process.time.wall,
            by: GroupsTopic.partition)
        process.shards.ask(.flush) { [self] _ in copy(batches) }
    }

    private func copy(_ batches: FactDivision) {
        var batches = batches
        guard let (number, batch) = batches.next() else { return finishMove() }
        let group = RaftGroupID(topic: GroupsTopic.id, partition: number)
        process.shards.thread(of: group).append(batch, to: group) { [self] result in
            guard case .success = result else { return moveLater() }
            process.after(0) { [self] in copy(batches) }
        }
    }

    private func finishMove() {
        guard (try? folder.remove()) != nil else { return moveLater() }
        isMoving = false
        process.timeline.mark(.groupsMoved)
        process.control.submit { $0.allowGroupLogMoves() }
        for group in terms.keys.sorted() { note(group, leading: terms[group]) }
    }
}
