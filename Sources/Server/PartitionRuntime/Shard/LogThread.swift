// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import DequeModule
internal import Disk
internal import Faults
internal import HostCore
internal import Meters
internal import Participation
internal import Records
internal import Replication
internal import Threading

/// The thread that owns the replicas of a ``LogShard``: it does the I/O that their
/// ``HostCore/ReplicaHost`` decides on, and watches the disk.
///
/// No other thread calls a ``Replication/Replica`` from its adoption until its release.
struct LogThread {
    /// A command for the thread.
    enum Command: Sendable {
        /// Batches are queued in a partition's inbox.
        case ready(Partition)
        /// A coordinator has replied to a partition's question.
        indirect case admitted(Partition, TransactionCall, TransactionReply)
        case describeProducers(
            of: Partition, then: @Sendable (Result<[ProducerDescription], Fault>) -> Void)
        /// A sync round is over.
        case synced(SyncRound, [Result<Void, FileError>])
        /// Boxed, since a ticket is large.
        indirect case walWorkEnded(WALWork.Outcome)
        /// Entries for a follower were read.
        case read(EntryRead, [LogEntry])
        /// A message from another node.
        case peer(NodeMessage, whenProcessed: @Sendable () -> Void)
        /// Callers wait until a partition's leadership is confirmed.
        case confirmLeadership(of: Partition)
        case deleteRecords(of: Partition, before: Offset?, then: PendingDeletion.Completion)
        case rebuildIndex(of: Partition, segment: Offset)
        /// A read has failed in the store with this path.
        case check(Partition, store: String)
        /// Take ownership of a log.
        case adopt(Handover)
        /// Issue a permit, in the shard with the metadata log.
        case permit(PendingPermit)
        /// A permit was issued for this shard.
        case permitted
        /// A background job has run.
        case jobEnded(any BackgroundJob)
        /// Boxed, so that the frequent commands stay small.
        indirect case order(Order)
    }

    /// A command of the control plane; each takes effect after those before it.
    enum Order: Sendable {
        /// Waits while a sync round runs, or a job changes the files of one of the partitions.
        case release([Partition], because: Fault, PendingPermit)
        case remove([ReplicaFolder], PendingPermit)
        case openLater(Partition, by: ReplicaSpec)
        case awaitRebuild(Partition, by: ReplicaSpec, Fault)
        case configure([GroupID], TopicSettings)
        case host(HostCommand)
        case request(HostRequest, then: @Sendable (Result<HostResponse, Fault>) -> Void)
        /// For tests only.
        case inspect(@Sendable (ReplicaHost) -> Void)
        /// Write and sync the queued records, close the logs and end the thread.
        case stop
    }

    /// The steps of stopping, each of which waits until all is synced.
    private enum Phase {
        case running
        /// The last records are being synced.
        case finishing
        /// The journal's record of the logs' durable ends is being synced.
        case vouching
        case stopped
    }

    let shard: LogShard
    let disk: DiskContext
    let host: ReplicaHost
    /// The replicas, and the loop that runs them.
    let node: ReplicaNode
    var jobs: BackgroundJobs
    var wal: WALRunner
    var scrubber: Scrubber
    /// Partitions whose log is to be opened again.
    var revivals: [GroupID: Revival] = [:]
    var places = PlacesWatch()
    /// `nil` in all shards but the first.
    private var chores: ServerChores?
    /// The permits that wait for the journal.
    private var permits: Deque<PendingPermit> = []
    private var pace = Pace()
    private var futureTimes = FutureTimes()
    private var phase = Phase.running
    /// A release that has to wait, and the orders after it.
    private var backlog: Deque<Order> = []
    private var nextDiskCheck: Int64 = 0
    /// When the running sync round began.
    private var syncBegan: Moment?
    init(
        _ shard: LogShard, host: ReplicaHost, chores: ServerChores?, settings: StorageSettings
    ) {
        self.shard = shard
        self.host = host
        self.chores = chores
        disk = shard.disk
        node = host.node
        jobs = BackgroundJobs(on: disk, thenTelling: shard.queue)
        wal = WALRunner(of: host.node, on: shard)
        let shardCount = UInt64(settings.shardCount)
        scrubber = Scrubber(
            bytesPerSecond: (settings.scrubBytesPerSecond + shardCount - 1) / shardCount)
    }

    /// Whether the thread has let go of all replicas, and takes no more.
    var isStopping: Bool { phase == .stopped }

    /// Whether compaction goes on; the next start removes the files of an unfinished pass.
    var cleans: Bool { phase == .running && !disk.isRetired }

    /// Works until ``Order/stop``, then closes the logs.
    mutating func run() {
        while !hasFinished() {
            let commands = shard.queue.takeAll(waiting: waitMilliseconds())
            if !commands.isEmpty, pace.shouldGather(at: disk.clock.monotonic()) {
                disk.clock.pause(Pace.gatherMicroseconds)
            }
            node.now = disk.clock.time
            for command in commands { carryOut(command) }
            // Before the turn ends, which may begin a sync of a replica that is to be rebuilt.
            performRepairs()
            if cleans { performCleaning() }
            endTurn()
            checkDisk()
            performRepairs()
        }
        node.endLastTurn()
        wal.close()
        let handovers = logs.map(Handover.init)
        for handover in handovers { host.remove(handover.log.partition.group) }
        report(host.takeReports())
        stop()
        _ = disk.syncers.map(handovers.count) { handovers[$0].close() }
    }

    /// Waits for the background jobs, and refuses all commands.
    mutating func stop() {
        phase = .stopped
        for revival in revivals.values { revival.partition.end(because: .stopping) }
        revivals = [:]
        carryOutBacklog()
        while !jobs.isEmpty {
            for command in shard.queue.takeAll(waiting: 1000) { carryOut(command) }
        }
        // Close the queue before the last take, so that no accepted command is dropped.
        shard.queue.close()
        for command in shard.queue.takeAll(waiting: 0) { carryOut(command) }
    }

    /// Takes the next steps of stopping; returns whether all is durable.
    private mutating func hasFinished() -> Bool {
        if phase == .finishing, node.isSynced {
            node.vouch()
            phase = .vouching
            endTurn()
        }
        return phase == .vouching && node.isSynced
    }

    private func waitMilliseconds() -> Int {
        let now = disk.clock.monotonic()
        let sinceTurn = now - node.now.milliseconds
        let due = max(now, min(nextDiskCheck, cleans ? host.cleaner.wakeTime : .max))
        return Int(max(0, min(due - now, node.idleMilliseconds - sinceTurn, 1000)))
    }

    private mutating func carryOut(_ command: Command) {
        switch command {
        case .ready(let partition): append(partition)
        case .admitted(let partition, let call, let reply):
            log(of: partition)?.note(reply, to: call)
            append(partition)
        case .describeProducers(let partition, let respond):
            respond(
                log(of: partition).map { .success($0.log.producerDescriptions) }
                    ?? .failure(absence(of: partition)))
        case .synced(let round, let results):
            endWatch(of: round)
            node.endSync(round, results)
            carryOutBacklog()
        case .walWorkEnded(let outcome):
            wal.end(outcome)
            carryOutBacklog()
        case .read(let read, let entries): node.endRead(read, entries)
        case .peer(var message, let whenProcessed):
            // More entries would have to be synced too, so a busy leader could delay the end for ever.
            if phase != .running { message.messages.removeAll { !$0.entries.isEmpty } }
            if !disk.isRetired { host.receive(message) }
            whenProcessed()
        case .confirmLeadership(let partition): confirmLeadership(of: partition)
        case .deleteRecords(let partition, let offset, let complete):
            deleteRecords(of: partition, before: offset, then: complete)
        case .rebuildIndex(let partition, let segment):
            rebuildIndex(of: partition, segment: segment)
        case .check(let partition, let path):
            if log(of: partition) != nil { host.repairs.suspect(partition.group, store: path) }
        case .adopt(let handover): adopt(handover)
        case .permit(let permit):
            permits.append(permit)
            carryOutBacklog()
        case .permitted: carryOutBacklog()
        case .jobEnded(let job):
            jobs.end(job)
            job.apply(to: &self)
            carryOutBacklog()
        case .order(let order):
            // Metrics and elections do not wait for a slow disk.
            switch order {
            case .request(.listLeaderships, _), .request(.handOver, _): return carryOut(order)
            case .host(let command) where command.isUrgent: return carryOut(order)
            default: break
            }
            backlog.append(order)
            carryOutBacklog()
        }
    }

    private mutating func endWatch(of round: SyncRound) {
        let now = Moment.now
        if let syncBegan { disk.meters.syncs.record(nanoseconds: now - syncBegan) }
        for case .log(let group, _) in round.parts { log(of: group)?.watch.endSync(at: now) }
    }

    /// Notes that a round begins.
    mutating func beginWatch(of round: SyncRound) {
        syncBegan = .now
        for case .log(let group, _) in round.parts { log(of: group)?.watch.beginSync() }
    }

    /// The thread's state of each replica, sorted by group.
    var logs: [PartitionReplica] { node.sortedReplicas.compactMap(\.partitionReplica) }

    func log(of group: GroupID) -> PartitionReplica? { node.replica(of: group)?.partitionReplica }

    /// The state of a partition's replica; not that of a later replica of the same group.
    func log(of partition: Partition) -> PartitionReplica? {
        log(of: partition.group).flatMap { $0.partition === partition ? $0 : nil }
    }

    private mutating func append(_ partition: Partition) {
        guard let log = log(of: partition.group) else { return }
        if disk.isRetired { log.refuseWaiting(disk.loss ?? .stopping) }
        let bytes = log.appendWaiting(to: node) { failure in
            // Set the disk-full state before failing the callers.
            if case .diskFull = failure { disk.noteFull() }
        }.bytes
        // On a full disk a partition may have to wait for its leader as long as for the room.
        if log.isHeldBack, let refusal = disk.refusal { log.refuseWaiting(refusal) }
        guard bytes > 0 else { return }
        pace.note(bytes: bytes, at: node.now.milliseconds)
        if log.latestTime.milliseconds(since: node.now.wall) > FutureTimes.tolerance {
            reportFuture(log)
        }
    }

    private mutating func reportFuture(_ log: PartitionReplica) {
        guard futureTimes.shouldName(log.partition.topic, at: node.now.milliseconds) else { return }
        disk.observe(.datedInFuture(log.partition, latest: log.latestTime))
    }

    /// Once a second, looks after the disk and the files on it, and the members of groups.
    private mutating func checkDisk() {
        let now = node.now.milliseconds
        guard now >= nextDiskCheck else { return }
        nextDiskCheck = now + 1000
        if chores != nil { disk.checkSpace() }
        wal.look()
        let active = host.tend().compactMap(\.partitionReplica)
        for log in active { noteReaders(of: log) }
        let inquiries = host.takeInquiries()
        if !inquiries.isEmpty { shard.hooks.callCoordinators(inquiries) { _, _ in } }
        let changes = chores?.look(at: node, isQuiet: active.isEmpty, jobs: &jobs) ?? []
        report(changes + host.takeReports())
        let logs = logs
        reviveLogs(of: logs)
        let kept = host.takeKept()
        if !kept.isEmpty { shard.remove(kept) }
        if jobs.hasRoom(for: .places), !places.isDirectoryLost, !disk.isRetired {
            jobs.add(places.plan(over: logs, active: active))
        }
        if jobs.hasRoom(for: .scrub), let job = scrubber.plan(over: logs) { jobs.add(job) }
    }
}

// MARK: - Commands of partitions

extension LogThread {
    /// Deletes the records before an offset, on all replicas of the partition.
    ///
    /// - Parameter complete: Called with the new log start offset, once that is committed.
    private func deleteRecords(
        of partition: Partition, before offset: Offset?,
        then complete: @escaping PendingDeletion.Completion
    ) {
        guard let log = log(of: partition) else {
            return complete(.failure(absence(of: partition)))
        }
        do throws(Replica.DeletionRefusal) {
            let start = try node.deleteRecords(of: log.replica, before: offset)
            // The caller may read at once.
            log.publish()
            log.answer(complete, onceStartIs: start)
        } catch {
            switch error {
            case .proposal(let refusal): complete(.failure(log.fault(for: refusal)))
            case .log(let error): complete(.failure(Fault(error, of: partition.name)))
            }
        }
    }

    /// The fault for a call to a partition without a log.
    func absence(of partition: Partition) -> Fault {
        if isStopping { return .stopping }
        return partition.withdrawal
            ?? Fault(.partitionNotFound, "\(partition.name) is not on this server")
    }

    private func rebuildIndex(of partition: Partition, segment: Offset) {
        guard let log = log(of: partition) else { return }
        do throws(LogError) {
            try log.log.rebuildIndex(of: segment)
            disk.observe(.indexRebuilt(partition, segment: segment))
        } catch {
            disk.observe(.indexNotRebuilt(partition, error))
        }
    }
}

// MARK: - Commands of the control plane

extension LogThread {
    /// Takes ownership of a log.
    mutating func adopt(_ handover: Handover) {
        let log = handover.log
        guard !isStopping else { return log.abandon(.stopping) }
        log.publish()
        if log.log.isReadOnly {
            log.partition.refuseAppends(
                Fault(LogError.readOnly(log.log.recovery.damages), of: log.partition.name))
        }
        // Further appends would have to be synced too.
        if phase != .running { log.partition.refuseAppends(.stopping) }
        host.add(log.replica, log.spec, for: log)
        if let failure = node.journalFailure { return log.failJournal(failure) }
        append(log.partition)
    }

    /// Carries out the orders up to the first release that has to wait.
    private mutating func carryOutBacklog() {
        while !permits.isEmpty, let permit = host.permitDiscard() {
            permits.removeFirst().issue(permit)
        }
        while let order = backlog.first {
            switch order {
            case .release(let partitions, _, let permit):
                guard !host.isSyncing(any: partitions.map(\.group)),
                    !partitions.contains(where: { jobs.changeFiles(of: $0.group) }),
                    permit.value != nil || isStopping
                else { return }
            case .remove(_, let permit): guard permit.value != nil || isStopping else { return }
            default: break
            }
            carryOut(backlog.removeFirst())
        }
    }

    private mutating func carryOut(_ order: Order) {
        switch order {
        case .release(let partitions, let fault, let permit):
            for partition in partitions { release(partition, because: fault, by: permit.value) }
        case .remove(let folders, let permit):
            // The next start removes them.
            guard !isStopping, let permit = permit.value else { return }
            for folder in host.filterRemovable(folders, by: permit) {
                jobs.add(FolderRemovalJob(folder: folder))
            }
        case .openLater(let partition, let spec): openLater(partition, by: spec)
        case .awaitRebuild(let partition, let spec, let fault):
            awaitRebuild(of: partition, by: spec, because: fault)
        case .configure(let groups, let settings):
            for group in groups { configure(group, settings) }
        case .host(let command): host.perform(command)
        case .request(let request, let respond):
            guard !isStopping else { return respond(.failure(.stopping)) }
            respond(Result { () throws(Fault) in try host.respond(to: request) })
        case .inspect(let body): body(host)
        case .stop: finish()
        }
    }

    /// Applies a topic's settings to a log, now or when it is reopened.
    mutating func configure(_ group: GroupID, _ settings: TopicSettings) {
        revivals[group]?.spec.configure(settings)
        guard let log = log(of: group) else { return }
        log.spec.configure(settings)
        do throws(LogError) {
            try host.configure(group, settings)
        } catch {
            disk.observe(.housekeepingFailed(log.partition, error))
        }
    }

    /// Releases a partition; its files are not touched afterwards.
    private mutating func release(
        _ partition: Partition, because fault: Fault, by permit: DiscardPermit?
    ) {
        let group = partition.group
        revivals[group] = nil
        host.repairs.forget(group)
        if let log = log(of: partition) {
            host.remove(group, discardingBy: permit)
            log.abandon(fault)
            shard.endRelease(of: group, record: nil)
        } else {
            partition.end(because: fault)
            shard.endRelease(of: group, record: node.journalRecord(of: group))
        }
    }

    /// Refuses new records, writes the queued ones and wants all syncs that are needed.
    private mutating func finish() {
        guard phase == .running else { return }
        phase = .finishing
        node.writeAheadLog?.isClosing = true
        for log in logs {
            log.partition.refuseAppends(.stopping)
            log.refuseUnadmitted(.stopping)
            if disk.isRetired { log.refuseWaiting(.stopping) }
            if let failure = log.appendWaiting(to: node).failure {
                disk.observe(.lastAppendFailed(log.partition, failure))
            }
        }
        node.syncAll()
    }
}
