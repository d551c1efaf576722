// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Disk
internal import Faults
internal import HostCore
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// The owner of one ``HostCore/ShardLoop`` of a server: passes commands in after a delay, and does the I/O
/// of its replicas.
final class ShardThread {
    typealias Loop = ShardLoop<ReplicaCallers>

    private(set) var loop: Loop?

    private unowned let process: ServerProcess
    private let probe: ShardProbe
    private var commands: [(Loop) -> Void] = []
    /// The groups whose release is commanded and not done.
    private var releasing: [RaftGroupID] = []
    /// The journal's records for replicas that are not open.
    private var records: [RaftGroupID: HardStateRecord] = [:]
    private var reported: (isFull: Bool?, capacity: ServerCapacity?)
    /// The space that batches may use; `nil` unless the disk was full at the last look.
    private var budget: ReserveBudget?
    private var nextLook: Int64 = 0
    private var stalledUntil: Int64 = 0
    /// Whether the operator is about to restart the server.
    private var awaitsRestart = false
    /// The replicas that the loop has let go of, until its jobs have ended.
    private var closing: [ReplicaCallers] = []
    private var whenClosed: [() -> Void] = []
    private let (waker, timer): (Alarm, Alarm)

    private static let diskFull = Fault(.diskFull, "the disk is full")
    /// `disk.reserve`, small enough that a full disk admits each claim in some runs.
    private static let reserveBytes: UInt64 = 2000

    /// A thread with the records of its groups in the journal.
    init(_ node: ReplicaNode, records: [HardStateRecord], in process: ServerProcess) {
        self.process = process
        probe = ShardProbe(process: process)
        (waker, timer) = (Alarm(process), Alarm(process))
        let host = ReplicaHost(node, leadershipTransferDelay: process.world.plan.leaderPause)
        if let plan = process.world.plan.compaction {
            host.cleaner.configure(plan.cleaner, seed: process.random.next())
        }
        if let plan = process.world.plan.remote, let bucket = process.bucket {
            host.archiver.configure(bucket, seed: process.random.next())
            (host.archiver.rowsPerPage, host.archiver.retryDelay) = (plan.pageCount, 300)
        }
        host.inquiries.interval = TransactionPort.inquiryInterval
        loop = Loop(host, in: process.directory)
        for record in records where !record.isForgotten { self.records[record.group] = record }
    }

    var host: ReplicaHost? { loop?.host }
    private var world: World { process.world }

    // MARK: Opening

    /// Opens a log of the server's own, and returns its committed records.
    func openInternal(_ spec: ReplicaSpec) throws(Fault) -> LogSnapshot {
        try open(limited(spec)).log.snapshot
    }

    private func limited(_ spec: ReplicaSpec) -> ReplicaSpec {
        var spec = spec
        spec.limits = world.plan.limits
        return spec
    }

    private func open(_ spec: ReplicaSpec) throws(Fault) -> Replica {
        noteOpening(of: spec)
        let replica = try spec.open(
            in: process.directory, record: records[spec.group], now: process.time.wall,
            seed: process.random.next())
        let callers = ReplicaCallers(
            partition: .init(of: spec, in: world), replica: replica, spec: spec,
            replacesEarlierReplica: false
        )
        submit { $0.adopt(callers) }
        return replica
    }

    private func noteOpening(of spec: ReplicaSpec) {
        process.trace("opens \(spec.name) \(spec.folder?.name ?? "")")
        guard let folder = spec.folder else { return }
        world.replicas.checkOpening(of: folder, spec.name, at: process)
    }

    /// Opens partitions as the control thread does: after earlier replicas of them were released.
    func open(_ specs: [ReplicaSpec], areNew: Bool, then resume: @escaping () -> Void) {
        process.after(process.diskTime()) { [self] in
            guard !specs.contains(where: { releasing.contains($0.group) }) else {
                return process.after(5) { [self] in open(specs, areNew: areNew, then: resume) }
            }
            let folders = Result { () throws(FileError) in
                if areNew { try process.directory.createFolders(specs.compactMap(\.folder)) }
            }
            for spec in specs.map(limited) {
                do throws(Fault) {
                    try folders.mapError { Fault($0) }.get()
                    _ = try open(spec)
                } catch {
                    probe.checkOpening(of: spec.name, failedWith: error)
                    order(.reopen(.init(of: spec, in: world), spec, after: error))
                }
            }
            resume()
        }
    }

    // MARK: Commands

    private func submit(_ command: @escaping (Loop) -> Void) {
        guard process.isAlive else { return }
        commands.append(command)
        waker.set(after: process.wakeTime()) { [self] in turn() }
    }

    func order(_ order: ShardCommand<ReplicaCallers.Readers>) {
        if case .release(let groups, _) = order { releasing += groups }
        submit { $0.submit(order) }
    }

    func stall(for pause: Int64) { stalledUntil = process.timeline.now + pause }

    func receive(_ message: NodeMessage) {
        // A mere sign of life counts at the next tick.
        guard !message.messages.isEmpty else { return commands.append { $0.receive(message) } }
        submit { [probe] loop in probe.checkReceiving(message, at: loop) { loop.receive(message) } }
    }

    func ask(_ request: HostRequest, then completion: @escaping Completion<HostResponse>) {
        submit { [self] loop in
            var isAnswered = false
            loop.request(request) {
                isAnswered = true
                completion($0)
            }
            performOutputs(of: loop)
            switch request {
            case .listLeaderships, .handOver:
                guard !isAnswered, process.isAlive else { return }
                process.timeline.fail("\(request) waits for the disk of \(process.name)")
            default: break
            }
        }
    }

    func append(
        _ batch: BatchBuffer, to group: RaftGroupID, inTerm term: Term? = nil,
        as part: TransactionPart? = nil, claim: ReserveClaim = .ordinary,
        then completion: @escaping Completion<ReplicaCallers.Appended>
    ) {
        submit { [self] loop in
            if let refusal = budget?.take(batch.count, for: claim) {
                return completion(.failure(refusal))
            }
            guard loop.isRunning, let callers = loop.replica(of: group) else {
                return completion(.failure(ReplicaCallers.notLeader))
            }
            callers.partition.queued.append(
                .init(buffer: batch, part: part, term: term, completion: completion))
            appendQueued(of: callers, to: loop)
        }
    }

    private func appendQueued(of callers: ReplicaCallers, to loop: Loop) {
        guard callers.replica.callers != nil else { return }
        callers.appendQueued(to: loop.node)
        process.transactions.send(callers.admissions.takeCoordinatorRequests()) {
            [self] call, reply in
            submit { [self] loop in
                for append in callers.admissions.handle(reply, to: call) {
                    append.completion(.failure(Fault(reply.error ?? .unavailable, of: call.id)))
                }
                appendQueued(of: callers, to: loop)
            }
        }
    }

    /// Continues with the high watermark, once a majority has confirmed this server's leadership.
    func confirmLeadership(of group: RaftGroupID, then completion: @escaping Completion<Offset>) {
        submit { loop in
            guard let callers = loop.replica(of: group) else {
                return completion(.failure(ReplicaCallers.notLeader))
            }
            loop.node.perform(.read(callers.beginConfirmation(then: completion)), of: group)
        }
    }

    func deleteRecords(of group: RaftGroupID, before offset: Offset) {
        submit { loop in
            guard let replica = loop.node.replica(of: group) else { return }
            // The next snapshot, or the operator, tries again.
            _ = try? loop.node.deleteRecords(of: replica, before: offset)
        }
    }

    // MARK: Turns

    private func turn() {
        guard let loop else { return }
        let now = process.timeline.now
        guard now >= stalledUntil else {
            return waker.set(after: stalledUntil - now) { [self] in turn() }
        }
        (loop.node.now, loop.hasDiskSpace) = (process.time, !process.machine.isDiskFull)
        let taken = commands
        commands = []
        for command in taken where process.isAlive {
            command(loop)
            performOutputs(of: loop)
        }
        guard !loop.isClosed else { return endIfIdle(loop) }
        loop.runPendingWork()
        performOutputs(of: loop)
        guard process.isAlive else { return }
        endTurn(of: loop)
        if now >= nextLook, process.isAlive {
            nextLook = now + 1000
            look(at: loop)
        }
        guard !loop.isFinished else { return close(loop) }
        timer.set(after: min(loop.idleMilliseconds, nextLook - now)) { [self] in turn() }
    }

    private func endTurn(of loop: Loop) {
        let outputs = loop.endTurn()
        performOutputs(of: loop)
        for report in loop.host.takeReports() { self.report(report) }
        for output in outputs where process.isAlive { perform(output) }
        if process.isAlive { probe.check(loop) }
        if loop.node.sortedReplicas.contains(where: { $0.raft.hasDeferredEntries }) {
            process.timeline.mark(.entriesDeferred)
        }
        for work in loop.node.takeWALWork() {
            inBackground { [process] in
                if case .batch = work { process.timeline.mark(.walBatch) }
                if case .flush = work { process.timeline.mark(.walFlush) }
                return work.run()
            } then: { [process] loop, outcome in
                guard let failure = loop.node.end(outcome) else { return }
                process.trace("write-ahead log: \(failure)")
                process.timeline.mark(.walFailed)
            }
        }
    }

    /// Does work of the disk after a delay, and continues on this thread.
    private func inBackground<Outcome>(
        _ work: @escaping () -> Outcome, then resume: @escaping (Loop, Outcome) -> Void
    ) {
        process.after(process.diskTime()) { [self] in
            let outcome = work()
            submit { resume($0, outcome) }
        }
    }

    private func report(_ report: ReplicaReport) {
        process.control.receive(.observed(.report(report)))
    }

    // MARK: Outputs

    private func performOutputs(of loop: Loop) {
        while process.isAlive, let output = loop.nextOutput() {
            switch output {
            case .adopted(let callers): publish(callers)
            case .closed(let callers): abandon(callers)
            case .refuseQueued(let callers, let fault): callers.refuseQueued(fault)
            case .refuseUnadmitted(let callers, let fault): callers.refuseUnadmitted(fault)
            case .rebuilding(let readers): readers.end = .zero
            case .journalFailed(let callers, let error):
                callers.publisher.journalFailure = error
                callers.refuseQueued(ReplicaCallers.notLeader)
            case .ended(_, let callers?, _, let permit):
                process.trace("releases \(callers.spec.name)")
                if let folder = callers.spec.folder, permit ?? .withheld != .withheld {
                    world.replicas.noteRelease(of: folder, at: process)
                }
                callers.refuseQueued(ReplicaCallers.notLeader)
                abandon(callers)
            case .ended(let readers, nil, _, _): readers.refuseQueued(ReplicaCallers.notLeader)
            case .released(let group, let record):
                if let index = releasing.firstIndex(of: group) { releasing.remove(at: index) }
                records[group] = record?.isForgotten == false ? record : nil
            case .appendLast(let callers): callers.appendQueued(to: loop.node)
            case .needsPermit:
                process.shards.thread(of: .metadata).submit { [self] in
                    $0.issuePermit { [self] permit in submit { $0.receive(permit) } }
                }
            case .run(let job, _): begin(job)
            // A real server only logs the failure too.
            case .markIncomplete(let callers):
                try? callers.spec.markIncomplete(in: process.directory)
            case .reply(let reply): reply()
            case .event(let readers, let event): probe.check(event, of: readers)
            }
        }
    }

    private func begin(_ job: ShardJob) {
        switch (job, world.store) {
        case (.upload(let step), let store?):
            store.perform(at: process) { [self] in
                run(job)
            } then: { [self] ended in
                store.hold(step, at: process) { [self] in submit { $0.end(ended) } }
            }
        case (.checkArchive(let check), let store?):
            store.perform(at: process) { [self] in
                (run(job), store.lostKeys.count)
            } then: { [self] ended, lossCount in
                submit { loop in
                    loop.replica(of: check.group)?.confirmation = lossCount
                    loop.end(ended)
                }
            }
        default: inBackground({ [self] in run(job) }, then: { $0.end($1) })
        }
    }

    private func run(_ job: ShardJob) -> ShardJob.Ended {
        if case .reopen(let spec, _, _) = job { noteOpening(of: spec) }
        if case .removeFolder(let folder) = job {
            process.trace("removes \(folder.name)")
            world.replicas.checkRemoval(of: folder, at: process, in: world.history.state)
        }
        let ended = job.run(
            in: process.directory, now: process.time.wall, seed: process.random.next())
        if case .uploaded(.success(let upload)) = ended.outcome { upload.checkInvariants() }
        if case .removeFolder = job, process.machine.losesPowerAfterRemoval {
            process.machine.losesPowerAfterRemoval = false
            world.crash(process.machine, .powerCut, downFor: process.random.time(10...500))
        }
        return ended
    }

    private func abandon(_ callers: ReplicaCallers) {
        callers.abandon()
        process.coordinators.note(callers.spec.group, leading: nil)
        process.shares?.note(callers.replica, leading: nil)
    }

    private func perform(_ output: ReplicaNode.Output) {
        switch output {
        case .send(let message): process.peers.send(message)
        case .sync(let round):
            inBackground {
                round.parts.map { $0.run() }
            } then: {
                $0.node.endSync(round, $1)
            }
        case .read(let read): inBackground(read.run) { $0.node.endRead(read, $1) }
        case .remove, .expired, .journalFailed: break
        case .changed(let replica): if let callers = replica.callers { publish(callers) }
        case .answered(let replica, let count, let areCommitted):
            replica.callers?.answer(
                count, areCommitted: areCommitted, isRelaxed: replica.syncing != .always)
        case .event(let replica, let event):
            guard let callers = replica.callers else { return }
            probe.check(event, of: callers)
            switch event {
            case .readReady(let read, _):
                callers.endConfirmation(read, .success(callers.partition.end))
            case .readFailed(let read):
                callers.endConfirmation(read, .failure(ReplicaCallers.notLeader))
            case .diskFull: callers.refuseQueued(Self.diskFull)
            default: break
            }
        }
    }

    private func publish(_ callers: ReplicaCallers) {
        let replica = callers.replica
        let next = callers.publisher.nextPublication(of: replica, after: callers.partition.end)
        probe.check(callers, publishing: next)
        if next.snapshot != .oldLog {
            callers.partition.end = replica.log.highWatermark
            if replica.group == .metadata {
                let snapshot = replica.log.snapshot
                world.history.read(snapshot, of: process)
                process.control.publish(snapshot)
            }
        }
        process.shares?.note(replica, leading: next.term)
        if next.term != callers.leadingTerm {
            callers.leadingTerm = next.term
            process.coordinators.note(replica.group, leading: next.term)
        }
        for append in callers.admissions.takeStale(at: replica) {
            append.completion(.failure(ReplicaCallers.notLeader))
        }
        if callers.hasBatches { submit { [self] in appendQueued(of: callers, to: $0) } }
    }

    // MARK: Once a second

    private func look(at loop: Loop) {
        let (host, isFull) = (loop.host, process.machine.isDiskFull)
        host.node.writeAheadLog?.isShortOfSpace = isFull
        host.node.writeAheadLog?.isDiskFull = isFull
        host.archiver.evictor.isShortOfSpace = isFull
        if process.machine.isDamaged, process.random.happens(percent: 30) { scrub(host) }
        _ = loop.tick()
        performOutputs(of: loop)
        process.transactions.send(host.takeInquiries()) { _, _ in }
        for report in host.takeReports() { self.report(report) }
        if isFull != reported.isFull { report(.diskIsFull(isFull)) }
        let total = process.machine.disk.faults.capacity
        let capacity = ServerCapacity(totalBytes: total, freeBytes: isFull ? 0 : total)
        if capacity != reported.capacity { report(.capacity(capacity)) }
        reported = (isFull, capacity)
        budget = isFull ? measureBudget() : nil
        if process.hasPeers, process.shards.hosts.allSatisfy({ $0.node.awakeCount == 0 }) {
            process.timeline.mark(.allQuiet)
        }
        guard !awaitsRestart, probe.lastingFailure(of: host.node) != nil else { return }
        awaitsRestart = true
        process.after(process.random.pick([0, 1000])) { [self] in
            world.crash(process.machine, .kill, downFor: 500)
        }
    }

    private func measureBudget() -> ReserveBudget {
        let disk = process.machine.disk
        return ReserveBudget(
            freeBytes: disk.faults.capacity - min(disk.faults.capacity, disk.usedSpace),
            reserveBytes: Self.reserveBytes, refusal: Self.diskFull)
    }

    private func scrub(_ host: ReplicaHost) {
        for replica in host.node.sortedReplicas where !replica.raft.hasFailed {
            for path in replica.damagedStores {
                host.reportDamage(in: replica.group, segmentPath: path)
            }
        }
    }

    // MARK: Ending

    /// Syncs and closes all logs.
    func stop(then resume: @escaping () -> Void) {
        whenClosed.append(resume)
        order(.stop)
    }

    private func close(_ loop: Loop) {
        closing = loop.close()
        performOutputs(of: loop)
        endIfIdle(loop)
    }

    private func endIfIdle(_ loop: Loop) {
        guard !loop.hasJobs else { return }
        let (logs, waiting) = (closing, whenClosed)
        (closing, whenClosed) = ([], [])
        for callers in logs where process.isAlive {
            // A full disk may refuse it; the next start recovers the log.
            try? callers.replica.close()
            callers.refuseQueued(ReplicaCallers.notLeader)
            callers.abandon()
        }
        for resume in waiting where process.isAlive { resume() }
    }

    func end() {
        // A replica and its callers refer to each other.
        for replica in host?.node.sortedReplicas ?? [] {
            host?.node.remove(replica.group, forgetting: false)
        }
        (loop, commands, closing, whenClosed) = (nil, [], [], [])
    }
}
