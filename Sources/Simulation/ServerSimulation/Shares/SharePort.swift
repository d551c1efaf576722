// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication
internal import ShareCore
internal import SimulationCore

/// The host of a server's ``ShareCore/ShareNode``; its calls arrive late, twice or never.
final class SharePort: ShareHost, SimulatedNodeHost {
    private(set) lazy var node = ShareNode(self, footprintMax: 1 << 20)

    private unowned let process: ServerProcess
    private lazy var thread = SimulatedNodeThread(of: self, in: process, delaysTimers: true)
    private let callLimiter: CallLimiter
    private var hasEnded = false
    /// The partitions that this server leads, as their shards have published them.
    private var led: [RaftGroupID: (term: Term, log: UnifiedLog)] = [:]
    private var watched: Set<GroupPartition> = []
    /// The state epoch of each partition's last write, which tells its share leaders apart.
    private var epochs: [GroupPartition: UInt64] = [:]
    private var sessions: [String: ShareLedger.Session] = [:]

    init(_ process: ServerProcess) {
        self.process = process
        // The workload has few partitions, so calls wait only under the lowest limits.
        var limits = CallLimiter.Limits()
        limits.server = process.random.pick([1, limits.server])
        limits.lookups = process.random.pick([1, limits.lookups])
        limits.deadLetters = process.random.pick([1, limits.deadLetters])
        limits.reminderBacklogMax = process.random.pick([1, limits.reminderBacklogMax])
        callLimiter = CallLimiter(limits)
    }

    private var ledger: ShareLedger { process.world.shares }

    /// Takes a replica that has changed, and the term in which it leads.
    func note(_ replica: Replica, leading term: Term?) {
        let group = replica.group
        guard group != .metadata, group != .consumerGroups else { return }
        led[group] = term.map { ($0, replica.unifiedLog) }
        let partition = GroupPartition(
            topicID: group.topic.number, partition: Int32(group.partition))
        if let term { ledger.noteStart(replica.log.logStartOffset, of: partition, in: term) }
        if watched.contains(partition) {
            thread.submit { [self] in node.handleLogChange(of: partition) }
        }
    }

    func end() {
        hasEnded = true
        node.stop()
        callLimiter.stop()
        thread.stop()
        led = [:]
    }

    /// Passes a reminder of a coordinator here to the leader of its partition.
    func remind(of key: ShareKey) {
        thread.submit { [self] in
            guard let server = leader(of: key.partition.log) else { return }
            callLimiter.sendReminder(to: server) { [self] in
                send(ResumeShareCall(key: key), to: key.partition.log, then: thread.returning($0))
            }
        }
    }

    /// The server that leads a log, as far as this server knows.
    private func leader(of log: RaftGroupID) -> UInt32? {
        process.hasPeers ? process.control.node?.view.leader(of: log)?.server : process.number
    }

    // MARK: Turns

    var acceptsSteps: Bool { !hasEnded }
    var nextDeadline: Int64? { node.nextDeadline }

    func beginTurn() -> Bool { true }
    func endTurn() {
        node.endTurn()
        if !hasEnded { node.checkInvariants() }
    }

    // MARK: Clients

    func receive(
        _ request: ShareRequest, with outcomes: [ShareConsumer.Outcome],
        then respond: @escaping (ShareResponse) -> Void
    ) {
        thread.submit { [self] in
            if request.epoch == ShareRequest.openingEpoch {
                sessions.updateValue(.init(request.connection), forKey: request.member)?.isOpen =
                    false
            }
            let session = sessions[request.member] ?? .init(request.connection)
            if request.epoch == ShareRequest.closingEpoch { session.isOpen = false }
            let call = ledger.begin(outcomes, in: session, epochs: epochs)
            node.receive(request) { [self] response in
                guard process.isAlive else { return }
                var response = response
                response.trimBatches(inflatedSizeMax: 1 << 20)
                ledger.end(call, response, epochs: epochs)
                respond(response)
            }
        }
    }

    func disconnect(_ connection: UInt64) {
        thread.submit { [self] in
            for session in sessions.values where session.connection == connection {
                session.isOpen = false
            }
            node.closeSessions(of: connection)
        }
    }

    // MARK: The host

    var time: GroupTime {
        GroupTime(milliseconds: process.time.milliseconds, wallTime: process.time.wall)
    }
    var groupConfigs: GroupConfigs {
        process.control.node?.view.state.groupConfigs ?? GroupConfigs()
    }

    func logState(of partition: GroupPartition) throws(Fault) -> LeaderLogState {
        guard let (term, log) = led[partition.log],
            let topic = process.control.node?.view.state.topic(id: partition.log.topic)
        else { throw ReplicaCallers.notLeader }
        return LeaderLogState(
            topic: topic.name, term: term, bounds: log.logStartOffset..<log.highWatermark,
            lastStableOffset: log.snapshot.lastStableOffset, isMirror: topic.isMirror)
    }

    func setWatched(_ partition: GroupPartition, _ isWatched: Bool) {
        if isWatched { watched.insert(partition) } else { watched.remove(partition) }
    }

    func catchUpWithMetadata(then completion: @escaping Completion<Void>) {
        callLimiter.run(for: .lookups, then: completion) { [self] finish in
            process.control.request(
                "catch up", { $0.proposals.catchUp(then: $1) }, reply: thread.returning(finish))
        }
    }

    func confirmLeadership(
        of partition: GroupPartition, then completion: @escaping Completion<Void>
    ) {
        process.shards.thread(of: partition.log).confirmLeadership(
            of: partition.log, then: thread.returning { completion($0.map { _ in }) })
    }

    func readLogs(
        _ reads: [ShareLogRead],
        then completion: @escaping ([Result<FetchedBatches, Fault>]) -> Void
    ) {
        let results = reads.map { read in
            inspect(read.partition) { log throws(UnifiedLogError) in
                try log.limited(to: read.isolation).read(
                    from: read.offset, bytesMax: read.bytesMax)
            }
        }
        process.after(process.diskTime()) { [self] in thread.submit { completion(results) } }
    }

    func findOffset(
        in partition: GroupPartition,
        _ query: @escaping @Sendable (UnifiedLog, Int) throws(UnifiedLogError) -> Offset,
        then completion: @escaping Completion<Offset>
    ) {
        callLimiter.run(for: .lookups, then: completion) { [self] finish in
            process.after(process.diskTime()) { [self] in
                thread.returning(finish)(
                    inspect(partition) { log throws(UnifiedLogError) in try query(log, 1 << 20) })
            }
        }
    }

    private func inspect<Value>(
        _ partition: GroupPartition, _ query: (UnifiedLog) throws(UnifiedLogError) -> Value
    ) -> Result<Value, Fault> {
        guard let log = led[partition.log]?.log else { return .failure(ReplicaCallers.notLeader) }
        return Result { () throws(UnifiedLogError) in try query(log) }.mapError {
            Fault($0, of: partition.name)
        }
    }

    func callCoordinator(
        _ call: ShareStateCall, then completion: @escaping Completion<ShareStateRequest.Answer>
    ) {
        if case .write(let state) = call.step { epochs[call.key.partition] = state.epoch }
        if case .load = call.step, happens(percent: 30) {
            // A load that arrives again fences a leader which has no other sign of that.
            process.after(process.random.time(0...4000)) { [self] in
                send(call, to: process.shareLog) { _ in }
            }
        }
        guard let server = leader(of: process.shareLog), server != process.number else {
            return send(call, to: process.shareLog, then: thread.returning(completion))
        }
        callLimiter.run(for: .server(server), then: completion) { [self] finish in
            send(call, to: process.shareLog, then: thread.returning(finish))
        }
    }

    func writeDeadLetters(_ letters: DeadLetters, then completion: @escaping Completion<Int64>) {
        // After the turn, in which a new leader also begins its first write.
        process.after(0) { [self] in
            guard !hasEnded else { return }
            let epoch = epochs[letters.key.partition] ?? 0
            callLimiter.run(for: .deadLetters(topic: letters.deadLetterTopic), then: completion) {
                [self] finish in
                append(letters, epoch: epoch, then: thread.returning(finish))
            }
        }
    }

    /// - Parameter epoch: The state epoch of the share leader that has asked for the dead letters.
    private func append(
        _ letters: DeadLetters, epoch: UInt64, then finish: @escaping Completion<Int64>
    ) {
        let source = letters.key.partition
        guard let state = process.control.node?.view.state else { return }
        do throws(Fault) {
            let found = try DeadLetterTopic.find(
                letters.deadLetterTopic, in: state, prefix: DeadLetterTopic.defaultPrefix)
            let topic = GroupTopic(
                id: found.id.number, name: found.name, partitionCount: found.partitionCount)
            let batch = try inspect(source) { log throws(UnifiedLogError) in
                try letters.buildBatch(
                    for: topic, sizeMax: 1024, from: log, inflatedSizeMax: 1 << 20,
                    at: process.time.wall)
            }.get()
            ledger.noteLetters(batch.call.batch, of: source, epoch: epoch)
            send(batch.call, to: batch.call.target.log) { finish($0.map { _ in batch.end }) }
        } catch {
            if error.code == .invalidSetting { process.timeline.mark(.deadLettersBlocked) }
            finish(.failure(error))
        }
    }

    // MARK: Calls between servers

    /// Calls the leader of a log.
    private func send<Call: PeerCall>(
        _ call: Call, to log: RaftGroupID, then completion: @escaping Completion<Call.Response>
    ) {
        let deliver = { [self] (reply: @escaping Completion<[UInt8]>) in
            guard let leader = leader(of: log), leader != process.number else {
                return answer(Call.kind.rawValue, call.encoded, then: reply)
            }
            process.peers.call(
                leader, Call.kind, call.encoded, timeout: Call.timeout, then: reply)
        }
        let lost = Fault(.deadlineExceeded, "a call has timed out")
        if happens(percent: 3) { process.after(process.random.time(0...2000)) { deliver { _ in } } }
        process.after(delay()) { [self] in
            guard !happens(percent: 2) else { return completion(.failure(lost)) }
            deliver { [self] result in
                let response = Result { () throws(Fault) in try Call.response(result.get(), of: 0) }
                process.after(delay()) { [self] in
                    completion(happens(percent: 2) ? .failure(lost) : response)
                }
            }
        }
    }

    private func happens(percent: Int) -> Bool {
        !process.world.isCalm && process.random.happens(percent: percent)
    }
    private func delay() -> Int64 { happens(percent: 4) ? process.random.time(0...1500) : 0 }

    static let callKinds = [PeerCallKind.shareState, .resumeShare, .deadLetters].map(\.rawValue)

    func answer(_ kind: UInt16, _ payload: [UInt8], then respond: @escaping Completion<[UInt8]>) {
        if kind == ShareStateCall.kind.rawValue, let call = ShareStateCall(decoding: payload) {
            process.coordinators.request(.shareState(call.request), of: process.shareLog) {
                [self] response, _ in
                guard case .shareState(let answer)? = response else {
                    return respond(.failure(ReplicaCallers.notLeader))
                }
                ledger.note(call, answer)
                respond(.success(answer.encoded))
            }
        } else if kind == DeadLettersCall.kind.rawValue,
            let call = DeadLettersCall(decoding: payload)
        {
            let log = call.target.log
            process.shards.thread(of: log).append(BatchBuffer(copying: call.batch), to: log) {
                [self] in
                if case .success = $0 { ledger.noteWritten(call.batch) }
                respond($0.map { _ in [] })
            }
        } else if kind == ResumeShareCall.kind.rawValue,
            let call = ResumeShareCall(decoding: payload)
        {
            if !watched.contains(call.key.partition) { process.timeline.mark(.shareResumed) }
            thread.submit { [self] in node.loadOrVerifyState(of: call.key) }
            respond(.success([]))
        } else {
            process.timeline.fail("\(process.name) cannot decode a call of kind \(kind)")
        }
    }
}

extension ServerProcess {
    /// The log with the members and states of the share group.
    var shareLog: RaftGroupID { CoordinatorHost.log(of: ShareWorkload.group, hasPeers: hasPeers) }
}

extension GroupPartition {
    var log: RaftGroupID { RaftGroupID(topic: TopicID(number: topicID), partition: Int(partition)) }
    /// The beginning of the topic's id and the number, for messages.
    var name: String { "\(String(topicID, radix: 16).prefix(8))-\(partition)" }
}
