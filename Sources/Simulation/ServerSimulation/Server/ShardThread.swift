// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import DequeModule
internal import Disk
internal import Faults
internal import HostCore
internal import Participation
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// The owner of one ``HostCore/ReplicaHost`` of a server: takes commands in order after a delay, and does the
/// I/O of its replicas.
final class ShardThread {
    /// A command of the control plane; while it is not due, the others wait behind it.
    private typealias Order = (isDue: (ReplicaHost) -> Bool, run: (ReplicaHost) -> Void)

    /// A replica to open once the disk has room, and once its rebuild has begun if it needs one.
    private struct Revival {
        var spec: ReplicaSpec
        var awaitsRebuild = false
        var setsAside = false
    }

    private(set) var host: ReplicaHost?

    private unowned let process: ServerProcess
    private var commands: [(ReplicaHost) -> Void] = []
    private var backlog: Deque<Order> = []
    /// The recipients of the permits that wait for the journal, in the first shard.
    private var permits: Deque<(DiscardPermit) -> Void> = []
    /// The groups whose release is commanded and not done.
    private var releasing: Set<GroupID> = []
    /// The replicas that are not open.
    private var revivals: [Revival] = []
    /// The journal's records for replicas that are not open.
    private var records: [GroupID: HardStateRecord] = [:]
    private var round: SyncRound?
    /// The work of the write-ahead log that has not run, by number.
    private var walWork: [Int: WALWork] = [:]
    private var walWorkCount = 0
    private var reported: (isFull: Bool?, capacity: ServerCapacity?)
    /// The group for which a step of compaction runs.
    private var cleaning: GroupID?
    private var nextLook: Int64 = 0
    private var stalledUntil: Int64 = 0
    private let (waker, timer): (Alarm, Alarm)

    private static let diskFull = Fault(.diskFull, "the disk is full")

    /// A thread with the records of its groups in the journal.
    init(_ node: ReplicaNode, records: [HardStateRecord], in process: ServerProcess) {
        self.process = process
        (waker, timer) = (Alarm(process), Alarm(process))
        host = ReplicaHost(node, leaderPause: process.world.plan.leaderPause)
        if let plan = process.world.plan.compaction {
            host?.cleaner.configure(plan.cleaner, seed: process.random.next())
        }
        host?.inquiries.interval = TransactionPort.inquiryInterval
        for record in records where !record.isForgotten { self.records[record.group] = record }
    }

    private var world: World { process.world }

    // MARK: Opening

    /// Opens a log of the server's own, and returns its committed records.
    func openInternal(_ spec: ReplicaSpec) throws(Fault) -> LogSnapshot {
        let replica = try openReplica(spec)
        submit { $0.add(replica, spec, for: ReplicaCallers(spec)) }
        return replica.log.snapshot
    }

    private func openReplica(_ spec: ReplicaSpec) throws(Fault) -> Replica {
        process.trace("opens \(spec.name) \(spec.folder?.name ?? "")")
        if let folder = spec.folder {
            world.replicas.checkOpening(of: folder, spec.name, at: process)
        }
        var spec = spec
        spec.limits = world.plan.limits
        return try spec.open(
            in: process.directory, record: records[spec.group], now: process.time.wall,
            seed: process.random.next())
    }

    /// Opens partitions as the control thread does: after earlier replicas of them were released.
    func open(_ specs: [ReplicaSpec], areNew: Bool, then resume: @escaping () -> Void) {
        process.after(process.diskTime()) { [self] in
            guard !specs.contains(where: { releasing.contains($0.group) }) else {
                return process.after(5) { [self] in open(specs, areNew: areNew, then: resume) }
            }
            // After a failure each replica makes its own folder, or fails too.
            let isPrepared =
                !areNew || (try? process.directory.make(specs.compactMap(\.folder))) != nil
            for spec in specs {
                switch openPartition(Revival(spec: spec), isPrepared: isPrepared) {
                case .success(let replica):
                    submit { $0.add(replica, spec, for: ReplicaCallers(spec)) }
                case .failure(let fault):
                    order { [self] in keep(Revival(spec: spec), after: fault, at: $0) }
                }
            }
            resume()
        }
    }

    /// Opens a log; only a planned fault of the disk may prevent that.
    private func openPartition(_ revival: Revival, isPrepared: Bool = false) -> Result<
        Replica, Fault
    > {
        do throws(Fault) {
            if !isPrepared {
                try revival.spec.prepareReopening(
                    in: process.directory, settingAside: revival.setsAside)
            }
            return .success(try openReplica(revival.spec))
        } catch {
            let machine = process.machine
            if process.isAlive, error.code != .diskFull, !machine.isLost, !machine.isDiskFailing,
                !machine.isDamaged
            {
                process.timeline.fail("\(process.name) cannot open \(revival.spec.name): \(error)")
            }
            return .failure(error)
        }
    }

    private func keep(_ revival: Revival, after fault: Fault, at host: ReplicaHost) {
        var revival = revival
        revival.awaitsRebuild = fault.code != .diskFull && process.hasPeers
        revivals.append(revival)
        if revival.awaitsRebuild { host.repairs.noteUnopened(revival.spec.group, because: fault) }
    }

    // MARK: Commands

    private func submit(_ command: @escaping (ReplicaHost) -> Void) {
        guard process.isAlive else { return }
        commands.append(command)
        waker.set(after: process.wakeTime()) { [self] in turn() }
    }

    private func order(_ run: @escaping (ReplicaHost) -> Void) {
        order(when: { _ in true }, run: run)
    }

    private func order(
        when isDue: @escaping (ReplicaHost) -> Bool, run: @escaping (ReplicaHost) -> Void
    ) {
        submit { [self] host in
            backlog.append((isDue, run))
            runBacklog(host)
        }
    }

    private func runBacklog(_ host: ReplicaHost) {
        while !permits.isEmpty, let permit = host.permitDiscard() { permits.removeFirst()(permit) }
        while let order = backlog.first, order.isDue(host) {
            backlog.removeFirst().run(host)
        }
    }

    func stall(for pause: Int64) { stalledUntil = process.timeline.now + pause }

    func receive(_ message: NodeMessage) {
        // A mere sign of life counts at the next tick.
        guard !message.messages.isEmpty else { return commands.append { $0.receive(message) } }
        submit { $0.receive(message) }
    }

    func release(_ groups: [GroupID]) {
        releasing.formUnion(groups)
        discard(groups) { [self] host, permit in
            for group in groups { release(group, from: host, by: permit) }
        }
    }

    func remove(_ folders: [ReplicaFolder]) {
        discard([]) { [self] host, permit in
            for folder in host.filterRemovable(folders, by: permit) {
                process.after(3 * process.diskTime()) { [self] in remove(folder) }
            }
        }
    }

    /// Queues an order that waits for a permit of the first shard, and for the syncs of some groups.
    private func discard(
        _ groups: [GroupID], run: @escaping (ReplicaHost, DiscardPermit) -> Void
    ) {
        var permit: DiscardPermit?
        let first = process.shards.thread(of: .metadata)
        first.submit { [self] host in
            first.permits.append { [self] issued in
                permit = issued
                if first !== self { submit(runBacklog) }
            }
            first.runBacklog(host)
        }
        order { [self] host in
            permit != nil && (groups.isEmpty || !host.isSyncing(any: groups))
                && !groups.contains { $0 == cleaning }
        } run: { host in
            if let permit { run(host, permit) }
        }
    }

    func configure(_ groups: [GroupID], _ settings: TopicSettings) {
        order { [self] host in for group in groups { configure(group, settings, at: host) } }
    }

    func perform(_ command: HostCommand) {
        if command.isUrgent {
            submit { $0.perform(command) }
        } else {
            order { $0.perform(command) }
        }
    }

    private func release(_ group: GroupID, from host: ReplicaHost, by permit: DiscardPermit) {
        releasing.remove(group)
        revivals.removeAll { $0.spec.group == group }
        host.repairs.forget(group)
        guard let callers = host.node.replica(of: group)?.callers else { return }
        process.trace("releases \(callers.spec.name)")
        if let folder = callers.spec.folder, permit != .withheld {
            world.replicas.noteRelease(of: folder, at: process)
        }
        host.remove(group, discardingBy: permit)
        records[group] = nil
        callers.abandon()
        process.coordinators.note(group, leading: nil)
    }

    private func remove(_ folder: ReplicaFolder) {
        process.trace("removes \(folder.name)")
        world.replicas.checkRemoval(of: folder, at: process, in: world.history.state)
        // Only a stopped disk fails here, and the next start tries again.
        try? process.directory.remove(folder)
        guard process.machine.losesPowerAfterRemoval else { return }
        process.machine.losesPowerAfterRemoval = false
        world.crash(process.machine, .powerCut, downFor: process.random.time(10...500))
    }

    private func configure(_ group: GroupID, _ settings: TopicSettings, at host: ReplicaHost) {
        for place in revivals.indices where revivals[place].spec.group == group {
            revivals[place].spec.configure(settings)
        }
        host.node.replica(of: group)?.callers?.spec.configure(settings)
        // A real server only logs the failure too; the end of the run checks the settings.
        try? host.configure(group, settings)
    }

    func ask(_ request: HostRequest, then completion: @escaping Completion<HostResponse>) {
        let respond = { (host: ReplicaHost) in
            completion(Result { () throws(Fault) in try host.respond(to: request) })
        }
        if case .listLeaderships = request { submit(respond) } else { order(respond) }
    }

    func append(
        _ batch: BatchBuffer, to group: GroupID, inTerm term: Term? = nil,
        as part: TransactionPart? = nil, usesReserve: Bool = false,
        then completion: @escaping Completion<ReplicaCallers.Appended>
    ) {
        submit { [self] host in
            guard reported.isFull != true || usesReserve else {
                return completion(.failure(Self.diskFull))
            }
            guard let replica = host.node.replica(of: group), let callers = replica.callers else {
                return completion(.failure(ReplicaCallers.notLeader))
            }
            callers.queued.append(
                .init(buffer: batch, part: part, term: term, completion: completion))
            appendQueued(to: replica, of: host)
        }
    }

    private func appendQueued(to replica: Replica, of host: ReplicaHost) {
        guard let callers = replica.callers else { return }
        callers.appendQueued(to: replica, of: host.node)
        process.transactions.send(callers.admissions.takeQuestions()) { [self] call, reply in
            submit { [self] host in
                for append in callers.admissions.note(reply, to: call) {
                    append.completion(.failure(Fault(reply.error ?? .unavailable, of: call.id)))
                }
                appendQueued(to: replica, of: host)
            }
        }
    }

    /// Continues with the high watermark, once a majority has confirmed this server's leadership.
    func confirmLeadership(of group: GroupID, then completion: @escaping Completion<Offset>) {
        submit { host in
            guard let callers = host.node.replica(of: group)?.callers else {
                return completion(.failure(ReplicaCallers.notLeader))
            }
            host.node.perform(.read(callers.beginConfirmation(then: completion)), of: group)
        }
    }

    func deleteRecords(of group: GroupID, before offset: Offset) {
        submit { host in
            guard let replica = host.node.replica(of: group) else { return }
            // The next snapshot, or the operator, tries again.
            _ = try? host.node.deleteRecords(of: replica, before: offset)
        }
    }

    // MARK: Turns

    private func turn() {
        guard let host else { return }
        let now = process.timeline.now
        guard now >= stalledUntil else {
            return waker.set(after: stalledUntil - now) { [self] in turn() }
        }
        host.node.now = process.time
        let taken = commands
        commands = []
        for command in taken { command(host) }
        if now >= nextLook {
            nextLook = now + 1000
            look(at: host)
        }
        performRepairs(of: host)
        let cleans = world.plan.compaction != nil && host.node.writeAheadLog?.isClosing != true
        if cleans { clean(host) }
        endTurn(host)
        performRepairs(of: host)
        let pause = cleans ? max(0, host.cleaner.wakeTime - host.node.now.milliseconds) : .max
        timer.set(after: min(host.node.idleMilliseconds, nextLook - now, pause)) { [self] in turn()
        }
    }

    private func clean(_ host: ReplicaHost) {
        for (group, event) in host.cleaner.takeEvents() {
            if case .progressed = event { continue }
            process.trace("\(host.node.replica(of: group)?.name ?? "a log"): \(event)")
            let machine = process.machine
            guard case .failed(let error) = event, process.isAlive, !machine.isDamaged,
                !machine.isDiskFailing, !machine.isLost
            else { continue }
            if case .diskFull = error { continue }
            if case .file(let cause) = error, cause.reason == .noSpace { continue }
            process.timeline.fail("\(process.name) has sound files, and cannot compact: \(error)")
        }
        guard let step = host.cleaner.nextStep() else { return }
        cleaning = step.group
        process.after(process.diskTime()) { [self] in
            let error = step.run()
            submit { [self] host in
                cleaning = nil
                host.cleaner.end(step, error)
                runBacklog(host)
            }
        }
    }

    private func endTurn(_ host: ReplicaHost) {
        let outputs = host.endTurn()
        for report in host.takeReports() { self.report(report) }
        for output in outputs where process.isAlive { perform(output, host) }
        if process.isAlive { checkInvariants(of: host) }
        for work in host.node.takeWALWork() where process.isAlive {
            let number = walWorkCount
            (walWork[number], walWorkCount) = (work, number + 1)
            process.after(process.diskTime()) { [self] in runWALWork(number) }
        }
    }

    private func checkInvariants(of host: ReplicaHost) {
        host.checkInvariants()
        for replica in host.node.sortedReplicas {
            guard let callers = replica.callers, callers.checkedInputs != replica.inputCount else {
                continue
            }
            callers.checkedInputs = replica.inputCount
            replica.checkInvariants()
        }
    }

    private func runWALWork(_ number: Int) {
        guard let work = walWork.removeValue(forKey: number) else { return }
        if case .batch = work { process.timeline.mark(.walBatch) }
        if case .flush = work { process.timeline.mark(.walFlush) }
        let outcome = work.run()
        submit { [self] host in
            if let failure = host.node.end(outcome) {
                process.trace("write-ahead log: \(failure)")
                process.timeline.mark(.walFailed)
            }
            runBacklog(host)
        }
    }

    private func report(_ report: ReplicaReport) {
        process.control.receive(.observed(.report(report)))
    }

    private func perform(_ output: ReplicaNode.Output, _ host: ReplicaHost) {
        switch output {
        case .send(let message): process.peers.send(message)
        case .sync(let round):
            self.round = round
            process.after(process.diskTime()) { [self] in sync() }
        case .read(let read):
            process.after(process.diskTime()) { [self] in
                let entries = read.run()
                submit { $0.node.endRead(read, entries) }
            }
        case .remove(_, let removal):
            // The next start removes the remaining segments.
            _ = removal.run()
        case .expired: break
        case .changed(let replica): publish(replica)
        case .answered(let replica, let count, let areCommitted):
            replica.callers?.answer(
                count, areCommitted: areCommitted, isRelaxed: replica.syncing != .always)
        case .event(let replica, let event): note(event, of: replica)
        case .journalFailed(let error): restart(because: error)
        }
    }

    private func sync() {
        guard let round else { return }
        self.round = nil
        let results = round.parts.map { $0.run() }
        submit { [self] host in
            host.node.endSync(round, results)
            runBacklog(host)
        }
    }

    private func publish(_ replica: Replica) {
        guard let callers = replica.callers else { return }
        // The log also changes without an input of the core.
        callers.checkedInputs = nil
        let term = replica.isReady && replica.log.failure == nil ? replica.raft.term : nil
        if replica.group == .metadata {
            guard !replica.raft.isRebuilding else { return }
            let snapshot = replica.log.snapshot
            world.history.read(snapshot, of: process)
            process.control.publish(snapshot)
        } else if !process.machine.isLost {
            if replica.log.logStartOffset != callers.start { world.records.checkStart(of: replica) }
            world.records.noteStart(of: replica)
            if world.plan.compaction != nil, callers.spec.topicSettings != nil,
                replica.group.topic != GroupsTopic.id
            {
                let mayDiffer =
                    world.records.mayHaveLostRecords(replica.group) || world.plan.relaxesDurability
                callers.readEnd = world.compactions.read(
                    replica, from: callers.readEnd, mayDiffer: mayDiffer)
                // A replica that knows of its damage is stopped, or is about to be.
                if !replica.raft.hasFailed, !replica.log.mayHaveOlderStores {
                    world.compactions.check(replica, mayHaveLost: mayDiffer)
                }
            }
            if world.plan.hasTransactions, replica.group.topic != GroupsTopic.id {
                callers.stableEnd = world.transactions.read(replica, from: callers.stableEnd)
            }
            if term != nil, term != callers.leadingTerm {
                world.records.checkLeader(replica)
                world.replicas.checkEpoch(of: replica)
            }
        }
        if term != callers.leadingTerm { process.coordinators.note(replica.group, leading: term) }
        (callers.start, callers.leadingTerm) = (replica.log.logStartOffset, term)
        for append in callers.admissions.takeStale(at: replica) {
            append.completion(.failure(ReplicaCallers.notLeader))
        }
        guard callers.hasBatches else { return }
        submit { [self] in appendQueued(to: replica, of: $0) }
    }

    private func note(_ event: ReplicaEvent, of replica: Replica) {
        guard let callers = replica.callers else { return }
        switch event {
        case .readReady(let read, _):
            callers.endConfirmation(read, .success(replica.log.highWatermark))
        case .readFailed(let read):
            callers.endConfirmation(read, .failure(ReplicaCallers.notLeader))
        case .diskFull:
            process.timeline.mark(.diskWasFull)
            callers.refuseQueued(Self.diskFull)
        case .observed(.installedSnapshot): process.timeline.mark(.snapshotInstalled)
        case .observed(.halted), .observed(.lostEntries):
            process.trace("\(callers.spec.name): \(event)")
            guard !process.machine.isDamaged, !process.machine.isLost else { return }
            process.timeline.fail("\(replica.name) has sound files, and \(event)")
        case .failed where replica.hasMissedPurge:
            process.trace("\(callers.spec.name): \(event)")
            process.timeline.mark(.purgeMissed)
            // A copy that a restart has interrupted begins again.
            guard !process.machine.wasDamaged, !process.machine.isLost,
                callers.spec.folder?.assignment == 1
            else { return }
            process.timeline.fail("\(replica.name) has sound files, and ends below the horizon")
        case .roleChanged, .membersChanged, .failed: process.trace("\(callers.spec.name): \(event)")
        default: break
        }
    }

    // MARK: Once a second

    private func look(at host: ReplicaHost) {
        _ = host.tend()
        process.transactions.send(host.takeInquiries()) { _, _ in }
        runBacklog(host)
        let isFull = process.machine.isDiskFull
        host.node.writeAheadLog?.isShortOfSpace = isFull
        if isFull != reported.isFull { report(.diskIsFull(isFull)) }
        let total = process.machine.disk.faults.capacity
        let capacity = ServerCapacity(totalBytes: total, freeBytes: isFull ? 0 : total)
        if capacity != reported.capacity { report(.capacity(capacity)) }
        reported = (isFull, capacity)
        if process.hasPeers, process.shards.hosts.allSatisfy({ $0.node.awakeCount == 0 }) {
            process.timeline.mark(.allQuiet)
        }
        let kept = host.takeKept()
        if !kept.isEmpty { remove(kept) }
        if process.machine.isDamaged, process.random.happens(percent: 30) { scrub(host) }
        for replica in host.node.sortedReplicas where !replica.isSyncing {
            guard let failure = replica.log.failure, let callers = replica.callers else { continue }
            let isPlanned =
                process.machine.isDamaged || process.machine.isDiskFailing || replica.hasMissedPurge
            // A damaged log may have lost the entries that name the other members.
            let placed = world.history.state.placement(of: replica.group)?.replicas.count ?? 0
            if !failure.isPassing, replica.hasCopies || placed > 1, isPlanned { continue }
            guard failure.isPassing, callers.spec.folder != nil else {
                return restart(because: failure)
            }
            close(replica, at: host)
        }
        if !isFull { revive(at: host) }
    }

    private func close(_ replica: Replica, at host: ReplicaHost) {
        guard let callers = replica.callers else { return }
        host.remove(replica.group)
        callers.abandon()
        revivals.append(Revival(spec: callers.spec))
    }

    private func revive(at host: ReplicaHost) {
        let isDue = { [process, cleaning] (revival: Revival) in
            !revival.awaitsRebuild && host.mayReopen(revival.spec, in: process.directory)
                && revival.spec.group != cleaning
        }
        let due = revivals.filter(isDue)
        revivals.removeAll(where: isDue)
        for revival in due {
            records[revival.spec.group] = host.node.journalRecord(of: revival.spec.group)
            switch openPartition(revival) {
            case .success(let replica):
                process.timeline.mark(.logReopened)
                host.add(replica, revival.spec, for: ReplicaCallers(revival.spec))
            case .failure(let fault): keep(revival, after: fault, at: host)
            }
        }
    }

    // MARK: Repairs

    private func scrub(_ host: ReplicaHost) {
        for replica in host.node.sortedReplicas where !replica.raft.hasFailed {
            for path in replica.damagedStores { host.repairs.suspect(replica.group, store: path) }
        }
    }

    private func performRepairs(of host: ReplicaHost) {
        for work in host.repairs.takeWork() where process.isAlive {
            switch work {
            case .check(let check):
                process.after(process.diskTime()) { [self] in
                    let result = check.segment.run()
                    submit { $0.repairs.end(check, result) }
                }
            case .rebuild(let group, let members):
                if let replica = host.node.replica(of: group) { close(replica, at: host) }
                for place in revivals.indices where revivals[place].spec.group == group {
                    revivals[place].spec.formerMembers = members
                    (revivals[place].awaitsRebuild, revivals[place].setsAside) = (false, true)
                }
            case .mark(let group):
                // A real server only logs the failure too.
                try? host.node.replica(of: group)?.callers?.spec.markIncomplete(
                    in: process.directory)
            case .removeAside(let group):
                // Only a stopped disk fails here, and the next start tries again.
                try? host.node.replica(of: group)?.callers?.spec.removeAside(in: process.directory)
            case .event(let group, let event):
                process.trace("\(host.node.replica(of: group)?.name ?? "\(group)"): \(event)")
                if event == .repaired { process.timeline.mark(.rangeRepaired) }
                guard event == .rebuilt else { continue }
                process.timeline.mark(group == .metadata ? .metadataRebuilt : .replicaRebuilt)
            }
        }
    }

    /// Has the server restarted after a failure that only a planned fault of the disk may cause.
    private func restart(because error: FileError) {
        guard process.isAlive else { return }
        if error.reason != .noSpace, !process.machine.isDiskFailing {
            process.timeline.fail("\(process.name) has failed: \(error)")
        }
        process.after(0) { [self] in world.crash(process.machine, .kill, downFor: 500) }
    }

    // MARK: Ending

    /// Syncs and closes all logs.
    func close() {
        guard let host else { return }
        host.node.writeAheadLog?.isClosing = true
        for finish in [host.node.syncAll, host.node.vouch] {
            finish()
            repeat {
                sync()
                walWork.keys.sorted().forEach(runWALWork)
                stalledUntil = 0
                turn()
            } while (round != nil || !walWork.isEmpty) && process.isAlive
        }
        for replica in host.node.sortedReplicas where process.isAlive {
            host.remove(replica.group)
            // A full disk may refuse it; the next start recovers the log.
            try? replica.close()
        }
    }

    func end() { (host, commands, backlog, permits, round, walWork) = (nil, [], [], [], nil, [:]) }
}
