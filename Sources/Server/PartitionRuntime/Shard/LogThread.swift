// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import DequeModule
internal import Disk
internal import Faults
internal import HostCore
internal import Meters
internal import Participation
internal import Records
internal import Repeats
internal import Replication
internal import Synchronization
internal import Threading

/// The thread that owns the replicas of a ``LogShard``: it does the I/O that their
/// ``HostCore/ShardLoop`` decides on, and watches the disk.
///
/// No other thread calls a ``Replication/Replica`` from its adoption until its release.
struct LogThread {
    /// A command for the thread.
    enum Command: Sendable {
        /// Batches are queued in the inboxes of partitions.
        case ready([Partition])
        /// A coordinator has replied to a partition's question.
        indirect case admitted(Partition, TransactionCall, TransactionReply)
        case describeProducers(
            of: Partition, then: @Sendable (Result<[ProducerDescription], Fault>) -> Void)
        /// A sync round is over.
        case synced(SyncRound, [Result<Void, FileError>], began: Moment)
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
        /// A read has found an object missing or damaged.
        case checkArchive(SuspectArchive)
        /// Take ownership of a log.
        case adopt(Handover)
        /// Send a permit to a shard; for the shard with the metadata log.
        case issuePermit(to: LogShard)
        case permit(DeletionPermit)
        case checkEnded(any BackgroundJob)
        /// Boxed like the next cases, so that the frequent commands stay small.
        indirect case jobEnded(ShardJob.Ended)
        indirect case order(ShardCommand<Partition>)
        indirect case request(HostRequest, then: @Sendable (Result<HostResponse, Fault>) -> Void)
        /// Runs after the earlier orders; for tests only.
        case inspect(@Sendable (ReplicaHost) -> Void)
    }

    let shard: LogShard
    let disk: DiskContext
    let loop: ShardLoop<PartitionReplica>
    let host: ReplicaHost
    let node: ReplicaNode
    var jobs: BackgroundJobs
    var wal: WALRunner
    var scrubber: Scrubber
    var presence = PresenceWatch()
    /// `nil` in all shards but the first.
    private var chores: ServerChores?
    private var pace = Pace()
    /// The topics with a warning about records dated in the future.
    private let futureTimes = RepeatFilter<String>(pause: .seconds(3600), linesMax: 100)
    /// Milliseconds that a client's clock may be ahead without a warning.
    private static let clockTolerance: Int64 = 60_000
    private var nextDiskCheck: Int64 = 0
    /// The number of closed segments that the hooks were last told of.
    private var closedSegmentCount = 0
    /// Whether the pacer was told that the loop waits for background jobs.
    private var awaitsJobs = false

    init(
        _ shard: LogShard, host: ReplicaHost, chores: ServerChores?, settings: StorageSettings
    ) {
        self.shard = shard
        self.host = host
        self.chores = chores
        disk = shard.disk
        node = host.node
        loop = ShardLoop(host, in: shard.disk.directory)
        jobs = BackgroundJobs(of: shard)
        wal = WALRunner(of: host.node, on: shard)
        let shardCount = UInt64(settings.shardCount)
        scrubber = Scrubber(
            bytesPerSecond: (settings.scrubBytesPerSecond + shardCount - 1) / shardCount)
    }

    /// Works until ``HostCore/ShardCommand/stop``, then closes the logs.
    mutating func run() {
        while !loop.isFinished {
            let commands = shard.queue.takeAll(waiting: waitMilliseconds())
            if !commands.isEmpty, pace.shouldGather(at: disk.clock.monotonic()) {
                disk.clock.machine.pause(Pace.gatherMicroseconds)
            }
            node.now = disk.clock.time
            for command in commands { carryOut(command) }
            noteDisk()
            loop.runPendingWork()
            performOutputs()
            endTurn()
            noteWaitForJobs()
            checkDisk()
        }
        close()
    }

    /// Refuses all commands, waits for the background jobs, and closes the logs.
    mutating func close() {
        let open = loop.close()
        wal.close()
        let handovers = open.map(Handover.init)
        report(host.takeReports())
        performOutputs()
        while !jobs.isEmpty || loop.hasJobs {
            for command in shard.queue.takeAll(waiting: 1000) { carryOut(command) }
        }
        // Close the queue before the last take, so that no accepted command is dropped.
        shard.queue.close()
        for command in shard.queue.takeAll(waiting: 0) { carryOut(command) }
        _ = disk.syncers.map(handovers.count) { handovers[$0].close() }
    }

    private func waitMilliseconds() -> Int {
        let now = disk.clock.monotonic()
        let idle = loop.idleMilliseconds - (now - node.now.milliseconds)
        return Int(max(0, min(nextDiskCheck - now, idle, 1000)))
    }

    private func noteDisk() {
        (loop.hasDiskSpace, loop.isRetired) = (disk.refusal == nil, disk.isRetired)
    }

    private mutating func noteWaitForJobs() {
        guard loop.awaitsJobs != awaitsJobs else { return }
        awaitsJobs.toggle()
        disk.pacer.noteWait(isBeginning: awaitsJobs)
    }

    private mutating func carryOut(_ command: Command) {
        switch command {
        case .ready(let partitions):
            for partition in partitions { append(partition) }
            return
        case .admitted(let partition, let call, let reply):
            log(of: partition)?.note(reply, to: call)
            append(partition)
        case .describeProducers(let partition, let respond):
            respond(
                log(of: partition).map { .success($0.log.producerDescriptions) }
                    ?? .failure(absence(of: partition)))
        case .synced(let round, let results, let began):
            endWatch(of: round, since: began)
            node.endSync(round, results)
        case .walWorkEnded(let outcome): wal.end(outcome)
        case .read(let read, let entries): node.endRead(read, entries)
        case .peer(let message, let whenProcessed):
            if !disk.isRetired { loop.receive(message) }
            return whenProcessed()
        case .confirmLeadership(let partition): confirmLeadership(of: partition)
        case .deleteRecords(let partition, let offset, let complete):
            deleteRecords(of: partition, before: offset, then: complete)
        case .rebuildIndex(let partition, let segment):
            rebuildIndex(of: partition, segment: segment)
        case .check(let partition, let path):
            if log(of: partition) != nil {
                host.reportDamage(in: partition.group, segmentPath: path)
            }
        case .checkArchive(let archive): host.archiver.reportLoss(archive)
        case .adopt(let handover): loop.adopt(handover.log)
        case .issuePermit(let applicant): loop.issuePermit { applicant.submit(.permit($0)) }
        case .permit(let permit): loop.receive(permit)
        case .checkEnded(let job):
            jobs.end(job)
            job.apply(to: &self)
        case .jobEnded(let ended):
            noteDisk()
            loop.end(ended)
        case .order(let order): loop.submit(order)
        case .request(let request, let respond): loop.request(request, then: respond)
        case .inspect(let body): loop.request(.flush) { [host] _ in body(host) }
        }
        performOutputs()
    }

    private func endWatch(of round: SyncRound, since began: Moment) {
        let now = Moment.now
        disk.meters.syncs.record(nanoseconds: now - began)
        var servesProducers = false
        for case .log(let group, _) in round.parts {
            guard let log = log(of: group) else { continue }
            log.watch.endSync(at: now)
            if log.replica.servesProducers { servesProducers = true }
        }
        if servesProducers { disk.pacer.noteSync(from: began, to: now) }
    }

    /// Notes that a round begins.
    func beginWatch(of round: SyncRound) {
        for case .log(let group, _) in round.parts { log(of: group)?.watch.beginSync() }
    }

    func log(of group: RaftGroupID) -> PartitionReplica? {
        node.replica(of: group)?.partitionReplica
    }

    /// The state of a partition's replica; not that of a later replica of the same group.
    func log(of partition: Partition) -> PartitionReplica? {
        log(of: partition.group).flatMap { $0.partition === partition ? $0 : nil }
    }

    mutating func append(_ partition: Partition) {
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
        if log.latestTime.milliseconds(since: node.now.wall) > Self.clockTolerance,
            futureTimes.repeats(of: log.partition.topic) != nil
        {
            disk.observe(.datedInFuture(log.partition, latest: log.latestTime))
        }
    }

    private mutating func countSegments(of replicas: [Replica]) {
        let count = replicas.reduce(0) { $0 + $1.log.segmentCount - 1 }
        guard count != closedSegmentCount else { return }
        shard.hooks.onSegmentCountChange(count - closedSegmentCount)
        closedSegmentCount = count
    }

    /// Once a second, looks after the disk and the files on it, and the members of groups.
    private mutating func checkDisk() {
        let now = node.now.milliseconds
        guard now >= nextDiskCheck else { return }
        nextDiskCheck = now + 1000
        if chores != nil {
            disk.checkSpace()
            disk.remote?.fetches.advance()
            disk.remote?.isOwn.store(host.archiver.ownsBucket, ordering: .relaxed)
        }
        host.archiver.evictor.isShortOfSpace = disk.state != .ok
        wal.look()
        noteDisk()
        let active = loop.tick()
        performOutputs()
        for log in active { noteReaders(of: log) }
        let inquiries = host.takeInquiries()
        if !inquiries.isEmpty { shard.hooks.callCoordinators(inquiries) { _, _ in } }
        let changes = chores?.look(at: node, isQuiet: active.isEmpty, jobs: &jobs) ?? []
        report(changes + host.takeReports())
        let replicas = node.sortedReplicas
        countSegments(of: replicas)
        if jobs.hasRoom(for: .presence), !presence.isDirectoryLost, !disk.isRetired {
            jobs.add(presence.plan(over: replicas, active: active))
        }
        if jobs.hasRoom(for: .scrub), let job = scrubber.plan(over: replicas) { jobs.add(job) }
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
        if loop.isClosed { return .stopping }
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
