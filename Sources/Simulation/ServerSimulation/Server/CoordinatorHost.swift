// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordination
internal import Disk
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import SimulationCore
internal import TransactionCore

/// Runs a ``Coordination/JointNode`` for each log of consumer groups that a server leads.
final class CoordinatorHost {
    /// A coordinator for one term of its log.
    private final class Tenure {
        let group: GroupID
        let term: Term
        var node: JointNode
        var callers: [RequestID: (JointCore.Response?) -> Void] = [:]
        /// The topics that the node was last told of.
        var topics: [GroupTopic]?
        let timer: Alarm

        init(_ group: GroupID, term: Term, node: JointNode, timer: Alarm) {
            self.timer = timer
            self.group = group
            self.term = term
            self.node = node
        }
    }

    /// Whether the facts of a former standalone server have yet to be moved to the topic of groups.
    private(set) var isMoving = false

    private unowned let process: ServerProcess
    private var terms: [GroupID: Term] = [:]
    private var tenures: [Tenure] = []
    /// The facts to move.
    private var former: JointCore?
    private var requestCount: UInt64 = 0

    init(_ process: ServerProcess) { self.process = process }

    private var folder: String { process.directory.path + "/groups" }
    private var time: GroupTime {
        let time = process.time
        return GroupTime(
            time, clocks: process.control.node?.view.knownClocks(at: time.milliseconds))
    }

    /// The log with the offsets of a consumer group.
    static func log(of group: String, hasPeers: Bool) -> GroupID {
        hasPeers
            ? GroupID(topic: GroupsTopic.id, partition: GroupsTopic.partition(of: group))
            : .consumerGroups
    }

    /// Opens the log of a standalone server, or of a former one.
    func open() throws(Fault) {
        let files = process.directory.fileSystem
        do throws(FileError) {
            if !process.hasPeers { try files.createDirectory(folder) }
            guard try files.status(of: folder) != nil else { return }
            try files.syncDirectory(process.directory.path)
        } catch {
            throw Fault(error)
        }
        let spec = ReplicaSpec(
            group: .consumerGroups, topic: GroupsTopic.name,
            content: .own(folder: "groups", logGroup: 1, LogSettings()),
            place: ReplicaPlace(only: process.identity.replica), hasPeers: false)
        let log = try process.shards.thread(of: spec.group).openInternal(spec)
        guard process.hasPeers else { return }
        var core = JointCore(groups: GroupSettings(), seed: 0)
        try log.forEachRecord(from: .zero, of: spec.name) { record throws(Fault) in
            try core.replay(Fact(record))
        }
        (former, isMoving) = (core, true)
        process.after(100) { [self] in move() }
    }

    func end() { tenures = [] }

    // MARK: Serving

    /// The core that serves a log here; `nil` if none does.
    func core(of group: GroupID) -> JointCore? {
        guard let tenure = tenures.first(where: { $0.group == group }),
            case .serving = tenure.node.phase
        else { return nil }
        return tenure.node.core
    }

    /// Notes the term in which this server leads a log; `nil` if it does not.
    func note(_ group: GroupID, leading term: Term?) {
        guard process.hasPeers ? group.topic == GroupsTopic.id : group == .consumerGroups else {
            return
        }
        terms[group] = term
        process.after(process.wakeTime()) { [self] in review(group) }
    }

    private func review(_ group: GroupID) {
        if let place = tenures.firstIndex(where: { $0.group == group }) {
            guard tenures[place].term != terms[group] else { return }
            pass(.stop, to: tenures.remove(at: place))
        }
        guard !isMoving, let term = terms[group],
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
            process.shards.perform(.host(.check(group)))
            return process.after(100) { [self] in review(group) }
        }
        if !process.machine.isLost {
            process.world.offsets.check(
                node.core.groups, of: group, before: term, in: process.world.history.state)
        }
        let tenure = Tenure(group, term: term, node: node, timer: Alarm(process))
        tenures.append(tenure)
        passTopics(to: tenure)
        perform(effects, of: tenure)
    }

    private func hasTopic(_ number: UInt128) -> Bool {
        process.control.catalog.contains { $0.number == number }
    }

    /// Passes a request to the coordinator of a log; the reply has its term.
    func request(
        _ request: GroupRequest, of group: GroupID,
        then reply: @escaping (GroupResponse?, Term) -> Void
    ) {
        self.request(.group(request), of: group) { response, term in
            guard case .group(let own)? = response else { return reply(nil, term) }
            reply(own, term)
        }
    }

    /// Passes a request about a transaction to the coordinator of a log.
    func request(
        _ request: TransactionRequest, of group: GroupID,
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
        _ request: JointCore.Request, of group: GroupID,
        then reply: @escaping (JointCore.Response?, Term) -> Void
    ) {
        guard let tenure = tenures.first(where: { $0.group == group }) else {
            return reply(nil, .zero)
        }
        passTopics(to: tenure)
        requestCount += 1
        let term = tenure.term
        tenure.callers[RequestID(requestCount)] = { reply($0, term) }
        pass(.request(RequestID(requestCount), request), to: tenure)
    }

    func noteDeletion(of topic: TopicID) {
        for tenure in tenures { pass(.topicDeleted(topic.number), to: tenure) }
    }

    private func passTopics(to tenure: Tenure, isConfirmed: Bool = false) {
        guard process.world.plan.hasGroups else { return }
        let topics = process.groups.topics
        guard isConfirmed || topics != tenure.topics else { return }
        tenure.topics = topics
        pass(.topics(GroupTopics(topics), isConfirmed: isConfirmed), to: tenure)
    }

    private func pass(_ input: JointNode.Input, to tenure: Tenure) {
        var effects: [JointNode.Effect] = []
        tenure.node.receive(.tick, at: time, into: &effects)
        tenure.node.receive(input, at: time, into: &effects)
        if case .serving = tenure.node.phase { tenure.node.core.groups.checkInvariants() }
        perform(effects, of: tenure)
    }

    private func perform(_ effects: [JointNode.Effect], of tenure: Tenure) {
        for effect in effects {
            switch effect {
            case .answer(let id, let response):
                guard let caller = tenure.callers.removeValue(forKey: id) else {
                    return process.timeline.fail("a coordinator of \(process.name) answers twice")
                }
                caller(response)
            case .append(let batch, let id):
                process.shards.thread(of: tenure.group).append(
                    batch, to: tenure.group, inTerm: tenure.term, usesReserve: id.usesReserve
                ) {
                    [self] result in
                    process.after(0) { [self] in
                        pass(.appended(id, result.map(\.offsets)), to: tenure)
                    }
                }
            case .moveLogStart(let offset):
                process.timeline.mark(.groupSnapshot)
                process.shards.thread(of: tenure.group).deleteRecords(
                    of: tenure.group, before: offset)
            case .confirmDeleted(let topics): confirmDeleted(topics, for: tenure)
            case .errand(let errand): run(errand, for: tenure)
            case .observe(.transaction(let observation)):
                process.trace("\(observation)")
                process.world.transactions.note(observation)
            case .observe(.group(.memberRemoved(_, let member, let reason))):
                process.trace("removes member \(member): \(reason)")
                process.world.ownership.noteRemoval(of: member, because: reason)
            case .observe, .appendFailed, .snapshotFailed: break
            }
        }
        let hasTimers = process.world.plan.hasTransactions || process.world.plan.hasGroups
        guard hasTimers, let deadline = tenure.node.nextDeadline else {
            return
        }
        tenure.timer.set(after: max(0, deadline - process.time.milliseconds)) {
            [self, weak tenure] in
            if let tenure { pass(.tick, to: tenure) }
        }
    }

    private func run(_ errand: Errand, for tenure: Tenure) {
        let report: (Errand.Result) -> Void = { [self] result in
            process.after(0) { [self] in pass(.errandEnded(result), to: tenure) }
        }
        switch errand {
        case .call(let calls): process.transactions.send(calls) { report(.replied($0, $1)) }
        case .confirmLeadership:
            process.shards.thread(of: tenure.group).confirmLeadership(of: tenure.group) {
                [process] result in
                let term = process.shards.replica(of: tenure.group)?.raft.term
                report(.confirmed((try? result.get()) != nil && term == tenure.term))
            }
        case .allocateProducerID:
            process.control.request("allocate") { node, done throws(Fault) in
                try node.producerIDs.allocateTransactional(then: done)
            } reply: { [process] (result: Result<Int64, Fault>) in
                if case .success(let id) = result { process.world.records.noteProducerID(id) }
                report(.allocated(try? result.get()))
            }
        }
    }

    private func confirmDeleted(_ topics: [UInt128], for tenure: Tenure) {
        guard tenures.contains(where: { $0 === tenure }) else { return }
        process.control.request("catch up") { node, done in
            node.proposals.catchUp(then: done)
        } reply: { [self] (result: Result<Void, Fault>) in
            guard case .success = result else {
                return process.after(1000) { [self] in confirmDeleted(topics, for: tenure) }
            }
            for topic in topics where !hasTopic(topic) { pass(.topicDeleted(topic), to: tenure) }
            passTopics(to: tenure, isConfirmed: true)
        }
    }

    // MARK: Founding

    /// Copies the facts of the former standalone server, once this server leads all partitions.
    private func move() {
        guard let former, terms.count == GroupsTopic.partitionCount else {
            return process.after(100) { [self] in move() }
        }
        var batchers = Array(
            repeating: FactBatcher(timestamp: process.time.wall), count: GroupsTopic.partitionCount)
        for fact in former.snapshotFacts {
            // The few facts of a run fill no batch.
            _ = batchers[GroupsTopic.partition(of: fact.subject)].add(fact)
        }
        copy(batchers.indices.map { batchers[$0].flush() }[...])
    }

    private func copy(_ batches: ArraySlice<BatchBuffer?>) {
        guard let first = batches.first else { return finishMove() }
        guard let batch = first else { return copy(batches.dropFirst()) }
        let group = GroupID(topic: GroupsTopic.id, partition: batches.startIndex)
        process.shards.thread(of: group).append(batch, to: group) { [self] result in
            guard case .success = result else { return process.after(100) { [self] in move() } }
            process.after(0) { [self] in copy(batches.dropFirst()) }
        }
    }

    private func finishMove() {
        process.shards.perform(.release([.consumerGroups], because: ReplicaCallers.notLeader))
        process.shards.ask(.flush) { [self] _ in
            do throws(FileError) {
                try process.directory.fileSystem.rename(folder, to: folder + ".moved")
                try process.directory.fileSystem.syncDirectory(process.directory.path)
            } catch {
                // The disk has stopped, and the next start repeats the move.
                return
            }
            (former, isMoving) = (nil, false)
            process.timeline.mark(.groupsMoved)
            process.control.submit { $0.releaseGroupLog() }
            for group in terms.keys.sorted() { note(group, leading: terms[group]) }
        }
    }
}
