// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import DequeModule
internal import Disk
internal import Faults
internal import Meters
internal import Records
internal import Replication
internal import Synchronization

/// The thread that owns all replicas of a disk: it does the I/O that their ``Replication/ReplicaNode``
/// decides on, and watches the disk.
///
/// No other thread calls a ``Replication/Replica`` from its adoption until its release.
struct LogThread {
    /// A command for the thread.
    enum Command: Sendable {
        /// Batches are queued in a partition's inbox.
        case ready(Partition)
        /// A sync round is over.
        case synced(SyncRound, [Result<Void, FileError>])
        /// Entries for a follower were read.
        case read(EntryRead, [LogEntry])
        /// A message from another node.
        case peer(NodeMessage, whenProcessed: @Sendable () -> Void)
        case run(@Sendable (inout LogThread) -> Void)
    }

    /// Transfers a log between the log thread and the threads that open and close it.
    ///
    /// `@unchecked Sendable`: the sender does not use the log after handing it over.
    struct Handover: @unchecked Sendable {
        let log: PartitionReplica
    }

    let threads: StorageThreads
    var guardian: DiskGuardian
    /// The replicas, and the loop that runs them.
    let node: ReplicaNode
    private var scrubber: Scrubber
    private var pace = Pace()
    private(set) var isStopping = false
    /// Whether the thread stops once all is synced.
    private var isFinishing = false
    /// Partitions whose log is to be opened again.
    var revivals: [GroupID: Revival] = [:]
    /// Whether a check of the files' places is running.
    var isWatching = false
    /// Where the next check begins among the logs in use, and among all.
    var watched = (active: 0, idle: 0)
    private var futureTimes = FutureTimes()
    /// When groups last got a leader here or were given to another, in milliseconds of the monotonic
    /// clock.
    var transfers: [GroupID: Int64] = [:]
    /// The groups that are given away before this server stops, and who waits for that.
    var departure: (waiter: Waiter, groups: Set<GroupID>)?
    /// Milliseconds between two transfers of one group.
    let leaderPause: Int64
    /// Calls to run after the current sync round.
    private var afterRound: [@Sendable (inout LogThread) -> Void] = []
    /// Calls to run once all pending syncs are done.
    var whenSynced: Deque<@Sendable (inout LogThread) -> Void> = []
    private var nextDiskCheck: Int64 = 0
    private var lookCount = -1
    /// The looks at a quiet disk after which its room is measured again.
    private static let quietLooks = 5
    /// When the running sync round began.
    private var syncBegan: Moment?
    /// When the other servers are told the time again.
    var nextClock: Int64 = 0
    /// Whether the clock differs too much from those of the other servers.
    var isClockWrong = false

    init(
        threads: StorageThreads, node: ReplicaNode, guardian: DiskGuardian,
        settings: BrokerSettings
    ) {
        self.threads = threads
        self.node = node
        self.guardian = guardian
        leaderPause = settings.leaderPauseMilliseconds
        scrubber = Scrubber(bytesPerSecond: settings.scrubBytesPerSecond)
    }

    /// Carries the node to the new thread.
    ///
    /// `@unchecked Sendable`: the starter drops its reference when the thread begins.
    private struct Luggage: @unchecked Sendable {
        let node: ReplicaNode
    }

    /// Starts the thread of a disk.
    ///
    /// - Parameter confirmsRetention: Whether settings can change elsewhere, so that retention has to
    ///   pass the ``RetentionGate``.
    static func start(
        threads: StorageThreads, journal: HardStateJournal, guardian: DiskGuardian,
        settings: BrokerSettings, confirmsRetention: Bool = false
    ) -> DedicatedThread {
        var nodeSettings = ReplicaNode.Settings(
            node: UInt64(threads.identity.server), cluster: threads.identity.cluster,
            incarnation: threads.identity.incarnation)
        nodeSettings.housekeepingMilliseconds = settings.housekeepingMilliseconds
        nodeSettings.copyBytesPerSecond = settings.copyBytesPerSecond
        nodeSettings.confirmsRetention = confirmsRetention
        // Before anything can be appended, so that a full disk refuses the very first batch.
        var measured = guardian
        measured.check(threads: threads)
        let guardian = measured
        let luggage = Luggage(
            node: ReplicaNode(nodeSettings, journal: journal, now: threads.clock.time))
        return DedicatedThread {
            _ = threads.hold.takeOne()
            var thread = LogThread(
                threads: threads, node: luggage.node, guardian: guardian, settings: settings)
            thread.run()
        }
    }

    /// Works until ``stop(because:)``.
    mutating func run() {
        while !isStopping || node.isSyncing {
            let commands = threads.queue.takeAll(waiting: waitMilliseconds())
            if !commands.isEmpty, pace.shouldGather(at: threads.clock.monotonic()) {
                threads.clock.pause(Pace.gatherMicroseconds)
            }
            node.now = threads.clock.time
            for command in commands { carryOut(command) }
            endTurn()
            checkDisk()
        }
        // Close the queue before the last take, so that no accepted command is dropped.
        threads.queue.close()
        for command in threads.queue.takeAll(waiting: 0) { carryOut(command) }
    }

    private func waitMilliseconds() -> Int {
        let now = threads.clock.monotonic()
        let sinceTurn = now - node.now.milliseconds
        return Int(max(0, min(nextDiskCheck - now, node.idleMilliseconds - sinceTurn, 1000)))
    }

    private mutating func carryOut(_ command: Command) {
        switch command {
        case .ready(let partition): append(partition)
        case .synced(let round, let results):
            endWatch(of: round)
            node.endSync(round, results)
            let waiting = afterRound
            afterRound = []
            for body in waiting { body(&self) }
        case .read(let read, let entries): node.endRead(read, entries)
        case .peer(var message, let whenProcessed):
            // More entries would have to be synced too, so a busy leader could delay the end for ever.
            if isFinishing { message.messages.removeAll { !$0.entries.isEmpty } }
            if !isRetired { node.receive(message) }
            whenProcessed()
        case .run(let body): body(&self)
        }
    }

    private mutating func endWatch(of round: SyncRound) {
        let now = Moment.now
        if let syncBegan { threads.meters.syncs.record(nanoseconds: now - syncBegan) }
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

    /// Whether the cluster has told this server to stop.
    var isRetired: Bool { threads.isRetired.load(ordering: .sequentiallyConsistent) }

    private mutating func append(_ partition: Partition) {
        guard let log = log(of: partition.group) else { return }
        if isRetired { log.refuseWaiting(threads.loss ?? Broker.stopping) }
        let bytes = log.appendWaiting(to: node) { failure in
            // Set the disk-full state before failing the callers.
            if case .diskFull = failure { guardian.noteDiskFull(threads: threads) }
        }.bytes
        // On a full disk a partition may have to wait for its leader as long as for the room.
        if log.isHeldBack, let refusal = threads.refusal { log.refuseWaiting(refusal) }
        guard bytes > 0 else { return }
        pace.note(bytes: bytes, at: node.now.milliseconds)
        if log.latestTime.milliseconds(since: node.now.wall) > FutureTimes.tolerance {
            reportFuture(log)
        }
    }

    private mutating func reportFuture(_ log: PartitionReplica) {
        guard futureTimes.shouldName(log.partition.topic, at: node.now.milliseconds) else { return }
        threads.observe(.datedInFuture(log.partition, latest: log.latestTime))
    }

    /// Once a second, looks after the disk and the files on it, and the members of groups.
    private mutating func checkDisk() {
        let now = node.now.milliseconds
        guard now >= nextDiskCheck, !isStopping else { return }
        nextDiskCheck = now + 1000
        guardian.check(threads: threads)
        noteRoom()
        let logs = logs
        watchClocks()
        let view = threads.cluster.version
        let active = logs.filter {
            $0.attention.isDue(inputCount: $0.replica.inputCount, view: view)
        }
        lookCount += 1
        // While no log changes, only other programs take room.
        if !active.isEmpty || lookCount.isMultiple(of: Self.quietLooks) { noteCapacity(of: logs) }
        tendGroups(of: active)
        watchFollowers(of: active)
        reviveLogs(of: logs)
        watchPlaces(of: logs, active: active)
        scrubber.step(over: logs, threads: threads)
    }
}

// MARK: - Calls of the broker, on this thread

extension LogThread {
    /// Takes ownership of a log.
    mutating func adopt(_ handover: Handover) {
        let log = handover.log
        guard !isStopping else { return log.abandon(Broker.stopping) }
        log.publish()
        if log.log.isReadOnly {
            log.partition.refuseAppends(
                Fault(LogError.readOnly(log.log.recovery.damages), of: log.partition.name))
        }
        node.add(log.replica, for: log)
        tendSyncing(of: log)
        if log.partition.group == .metadata { noteController(log) }
        if let failure = node.journal.failure { return log.failJournal(failure) }
        append(log.partition)
    }

    /// Deletes the records before an offset, on all replicas of the partition.
    ///
    /// - Parameter complete: Called with the new log start offset, once that is committed.
    mutating func deleteRecords(
        of partition: Partition, before offset: Offset?,
        then complete: @escaping PendingDeletion.Completion
    ) {
        guard let log = log(of: partition.group) else {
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
        if isStopping { return Broker.stopping }
        return partition.withdrawal
            ?? Fault(.partitionNotFound, "\(partition.name) is not here")
    }

    /// Records how far the scrubber has read.
    mutating func endScrub(reachedBy cursor: ScrubCursor?) {
        scrubber.end(reachedBy: cursor)
    }

    mutating func rebuildIndex(of partition: Partition, segment: Offset) {
        guard let log = log(of: partition.group) else { return }
        do throws(LogError) {
            try log.log.rebuildIndex(of: segment)
            threads.observe(.indexRebuilt(partition, segment: segment))
        } catch {
            threads.observe(.indexNotRebuilt(partition, error))
        }
    }

    /// Applies new settings to a partition's log.
    mutating func configure(
        _ partition: Partition, _ settings: LogSettings, _ durability: TopicSettings.Durability
    ) {
        guard let log = log(of: partition.group) else { return }
        do throws(LogError) {
            log.syncingAlone = SyncPolicy(durability)
            try node.configure(log.replica, settings, syncing(of: log))
        } catch {
            threads.observe(.housekeepingFailed(partition, error))
        }
    }

    /// Runs a call while no log is being synced: at once, or after the current round.
    mutating func betweenRounds(_ body: @escaping @Sendable (inout LogThread) -> Void) {
        if node.isSyncing { afterRound.append(body) } else { body(&self) }
    }

    /// Releases a partition; its files are not touched afterwards.
    mutating func release(_ partition: Partition, because fault: Fault) {
        if revivals.removeValue(forKey: partition.group) != nil { partition.end(because: fault) }
        guard let log = log(of: partition.group) else { return }
        node.remove(partition.group, forgetting: true)
        log.abandon(fault)
    }

    /// Refuses new records, writes the queued ones and wants all syncs that are needed.
    mutating func finish(because fault: Fault) {
        isFinishing = true
        for log in logs {
            log.partition.refuseAppends(fault)
            if isRetired { log.refuseWaiting(fault) }
            if let failure = log.appendWaiting(to: node).failure {
                threads.observe(.lastAppendFailed(log.partition, failure))
            }
        }
        node.syncAll()
    }

    /// Releases all logs and ends the thread.
    mutating func stop(because fault: Fault) -> [Handover] {
        let all = logs
        isStopping = true
        for revival in revivals.values { revival.partition.end(because: fault) }
        revivals = [:]
        for log in all { node.remove(log.partition.group, forgetting: false) }
        return all.map { Handover(log: $0) }
    }
}
