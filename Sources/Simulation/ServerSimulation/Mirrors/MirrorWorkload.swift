// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import MirrorCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// An operator who mirrors a ``SimulatedSource`` and promotes its topics, and clients that come too early.
final class MirrorWorkload {
    let source: SimulatedSource
    let brokers: SourceBrokers
    let ledger: MirrorLedger

    private unowned let world: World
    private var random: SplitMix64
    /// The share of the operator's acts that promote a topic.
    private let promotePercent: Int
    private var writeCount: UInt32 = 0

    init(in world: World) {
        self.world = world
        random = world.random.fork()
        source = SimulatedSource(in: world, random: random.fork())
        brokers = SourceBrokers(of: source, in: world, random: random.fork())
        ledger = MirrorLedger(of: source, in: world)
        promotePercent = random.pick([0, 5, 15])
        tick()
    }

    /// Whether a replica belongs to a topic of the source, which only the ``MirrorLedger`` judges.
    static func owns(_ name: String) -> Bool { ["m0", "m1", "m2"].contains { name.hasPrefix($0) } }

    private var state: ClusterState { world.history.state }
    private var topics: [ClusterState.Topic] { state.topics.filter { Self.owns($0.name) } }

    private func tick() {
        world.timeline.after(1 + random.exponential(mean: 250)) { [self] in
            ledger.checkImports()
            guard !world.isCalm else { return }
            if state.mirrors.isEmpty { add() } else { act() }
            runApplications()
            tick()
        }
    }

    /// Sends a command to a random server, if any runs.
    private func command<Value>(
        _ name: String, _ run: @escaping (MirrorCommands, @escaping Completion<Value>) -> Void,
        then reply: @escaping (Value) -> Void = { _ in },
        orElse refused: @escaping (Fault) -> Void = { _ in }
    ) {
        guard !world.running.isEmpty else { return }
        let process = random.pick(world.running)
        process.trace("is asked to \(name)")
        process.mirrors?.submit { node in
            run(node.commands) { result in
                switch result {
                case .success(let value): reply(value)
                case .failure(let fault):
                    process.trace("\(name) fails: \(fault)")
                    refused(fault)
                }
            }
        }
    }

    private func add() {
        command("add the mirror") {
            $0.add(SimulatedSource.name, topics: ["m*"], groups: ["s*"], isDryRun: false, then: $1)
        }
    }

    private func act() {
        guard !topics.isEmpty else { return }
        let topic = random.pick(topics)
        let name = SimulatedSource.name
        guard !random.happens(percent: promotePercent) else {
            return promote(topic, isForced: random.happens(percent: 50))
        }
        switch random.time(0...19) {
        case 0: command("pause") { $0.pause(name, then: $1) }
        case 1...3:
            command("resume") { [accepts = random.happens(percent: 50)] in
                $0.resume(name, acceptsLoss: accepts, then: $1)
            }
        case 4: command("sync") { $0.importOffsets(name, groups: ["s0"], then: $1) }
        case 5: commit(in: topic)
        case 6: configure(topic)
        case 7 where topic.mirror?.stops.contains(where: \.holds) == true || mayRecopy(topic):
            world.request("delete \(topic.name)", &random) {
                $0.topics.delete(topic.name, id: topic.id, then: $1)
            }
        case 8, 9:
            end(
                in: RaftGroupID(
                    topic: topic.id, partition: random.pick(Array(0..<topic.partitionCount))))
        default:
            write(
                to: RaftGroupID(
                    topic: topic.id, partition: random.pick(Array(0..<topic.partitionCount))))
        }
    }

    /// Whether to copy a topic again although it has not stopped.
    private func mayRecopy(_ topic: ClusterState.Topic) -> Bool {
        topic.mirror?.phase == .copying && ledger.application(of: topic)?.habit == .earlyMove
    }

    private func configure(_ topic: ClusterState.Topic) {
        let isTiered = topic.mirror?.tombstoneRetention == nil && random.happens(percent: 70)
        let settings =
            (isTiered ? world.plan.remote?.settings(&random) : nil) ?? [
                TopicOverride(name: "retention.ms", value: "7200000")
            ]
        world.request("configure \(topic.name) \(settings.text)", &random) {
            node, done throws(Fault) in
            try node.topics.configure(topic.name, set: settings, reset: [], then: done)
        }
    }

    private func promote(_ topic: ClusterState.Topic, isForced: Bool, comparedEnds: [Int64]? = nil)
    {
        // An operator who forgets the clients at the source is refused.
        if !isForced, world.isCalm || random.happens(percent: 80),
            let original = source.topics.first(where: { $0.name == topic.name })
        {
            let wasLeft = original.isLeft
            source.leave(original)
            if !wasLeft { ledger.applications.first { $0.original === original }?.linger() }
        }
        let gap: Int64 = isForced ? random.pick([0, 0, 5, 1 << 33]) : 0
        let compared = comparedEnds.map { [topic.name: $0] } ?? [:]
        let start = world.timeline.now
        if !isForced { ledger.notePromotion(of: topic.name, at: start) }
        command("promote \(topic.name), forced: \(isForced)") {
            $0.promote(
                [topic.name], isForced: isForced, gap: gap, comparedEnds: compared, isDryRun: false,
                then: $1)
        } then: { (_: MirrorCommands.PromotionResult) in
        } orElse: { [self] fault in
            if !isForced, fault.code == .invalidArgument {
                ledger.noteRefusedPromotion(of: topic.name, at: start)
            }
            resolveConflicts(named: fault, in: topic)
        }
    }

    /// Promotes a topic that has caught up, by force if it has stopped or has kept a deleted key.
    private func promoteAtRest(_ topic: ClusterState.Topic) {
        let isStopped = topic.mirror?.stops.contains(where: \.holds) == true
        guard !isStopped, topic.mirror?.needsComparison == true else {
            return promote(topic, isForced: isStopped)
        }
        let ends = ledger.comparedEnds(of: topic)
        promote(topic, isForced: ends == nil, comparedEnds: ends)
    }

    /// Follows the hint of a refused promotion for each group that the refusal names.
    private func resolveConflicts(named refusal: Fault, in topic: ClusterState.Topic) {
        var policies = [(SimulatedSource.groups[1], ConflictPolicy.keep)]
        if let application = ledger.application(of: topic) {
            policies.append(
                (application.group, application.habit == .earlyMove ? .keep : .overwrite))
        }
        for (group, policy) in policies where refusal.message.contains("\"\(group)\" has ") {
            command("sync \(group), \(policy)") {
                $0.importOffsets(SimulatedSource.name, groups: [group], policy: policy, then: $1)
            } then: { [world] (_: MirrorCommands.OffsetImportResult) in
                world.timeline.mark(.conflictResolved)
            }
        }
    }

    // MARK: Clients

    /// Starts an application for each new topic of the source, and lets each application act.
    private func runApplications() {
        for original in source.topics
        where !original.isLeft && !ledger.applications.contains(where: { $0.original === original })
        {
            ledger.applications.append(
                MovingApplication(of: original, in: world, random: random.fork()))
        }
        for topic in topics where random.happens(percent: 50) {
            guard let application = ledger.application(of: topic) else { continue }
            application.act(on: topic) { reply in
                command("sync \(application.group)") {
                    $0.importOffsets(SimulatedSource.name, groups: [application.group], then: $1)
                } then: { (result: MirrorCommands.OffsetImportResult) in
                    if let row = result.offsets.first, row.isImported { reply(row.offset) }
                }
            }
        }
    }

    private func leader(of group: RaftGroupID) -> ServerProcess? {
        world.running.first { $0.shards.replica(of: group)?.isReady == true }
    }

    /// Writes as a producer with an id and a sequence number of the source, past the check of the topic's phase.
    private func write(to group: RaftGroupID) {
        writeCount += 1
        let serial = MirrorLedger.firstLocalSerial + writeCount
        let isFirst = !ledger.hasWritten(to: group)
        var builder = BatchBuilder()
        var value = [UInt8]()
        value.appendBigEndian(serial)
        guard let process = leader(of: group) else { return }
        builder.append(key: [9] + value, value: value, timestamp: process.time.wall)
        let batch = builder.finish()
        // Do so only until one such batch may be stored, since a second batch would be a duplicate.
        if isFirst {
            BatchHeader.number(batch.mutableBytes, producerID: 2, epoch: 0, baseSequence: 0)
        }
        ledger.noteWrite(to: group, isUnderWay: true)
        process.shards.thread(of: group).append(batch, to: group) { [ledger] result in
            switch result {
            case .success(let appended): ledger.note(appended, serial: serial, in: group)
            case .failure(let fault):
                if isFirst, fault.code != .notLeader {
                    ledger.noteWrite(to: group, isUnderWay: false)
                }
            }
        }
    }

    /// Ends the transaction of a local producer whose id the source uses too.
    private func end(in group: RaftGroupID) {
        guard let process = leader(of: group) else { return }
        let producer = ProducerIdentity(id: random.pick([0, 1]), epoch: 0)
        let transaction = TransactionIdentity(
            id: .unknown, producer: producer, ticket: TransactionTicket(7))
        process.shards.thread(of: group).append(
            TransactionOutcome.abort.marker(of: producer, at: process.time.wall), to: group,
            as: .marker(transaction)
        ) { _ in }
    }

    /// Commits an offset as a consumer that has moved to the local cluster.
    private func commit(in topic: ClusterState.Topic) {
        let group = SimulatedSource.groups[1]
        let entry = OffsetCommit.Entry(
            topic: topic.name, topicID: topic.id.number, partition: 0, offset: 3,
            metadata: MirrorLedger.local)
        for process in world.running where process.control.catalog.contains(topic.id) {
            let log = CoordinatorHost.log(of: group, hasPeers: process.hasPeers)
            process.coordinators.request(
                .offsetCommit(OffsetCommit(groupID: group, entries: [entry])), of: log
            ) { [ledger] response, _ in
                if case .offsetCommit(let answer)? = response, answer.errors == [nil] {
                    ledger.noteLocalCommit(in: topic.id)
                }
            }
        }
    }

    // MARK: After the faults

    /// Has the mirror catch up, promotes all its topics, writes to them, and removes it.
    func finish(waiting wait: RemoteProbe.Wait) {
        wait("after the faults") { [self] () throws(Convergence.Difference) in
            if state.mirrors.isEmpty { add() }
            if state.mirrors.first?.isPaused == true {
                command("resume") { $0.resume(SimulatedSource.name, acceptsLoss: false, then: $1) }
            }
            try ledger.checkCaughtUp()
        }
        ledger.checkContent()
        wait("after a promotion") { [self] () throws(Convergence.Difference) in
            for topic in topics where topic.mirror?.phase == .copying {
                promoteAtRest(topic)
            }
            if let topic = topics.first(where: \.isMirror) {
                throw Convergence.Difference(text: "\(topic.name) is not promoted")
            }
        }
        wait("after a promotion") { [self] () throws(Convergence.Difference) in
            let groups = topics.flatMap { topic in
                (0..<topic.partitionCount).map { RaftGroupID(topic: topic.id, partition: $0) }
            }
            let unwritten = groups.filter { !ledger.hasAcknowledged(in: $0) }
            for group in unwritten { write(to: group) }
            guard unwritten.isEmpty else {
                throw Convergence.Difference(text: "a promoted topic takes no records")
            }
        }
        wait("after a promotion") { [self] () throws(Convergence.Difference) in
            guard !state.mirrors.isEmpty else { return try Convergence(world).checkRest() }
            ledger.notePromotions()
            command("remove") { $0.remove(SimulatedSource.name, then: $1) }
            throw Convergence.Difference(text: "the mirror is not removed")
        }
        ledger.checkContent()
    }
}
