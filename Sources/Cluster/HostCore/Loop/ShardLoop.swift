// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import DequeModule
internal import Disk
package import Faults
internal import RaftCore
package import Replication

/// The state machine of one log shard, which decides when commands run, when replicas are removed
/// or reopened, and how the shard shuts down.
///
/// ```
/// running ─stop─▶ stopping ─endTurn─▶ syncingLogs ─synced─▶ syncingJournal ─synced, close─▶ closed
/// ```
///
/// A turn is one iteration of the shard's event loop. In each turn, the shard's thread sets the
/// node's time, passes in the inputs, and calls ``runPendingWork()`` and ``endTurn()``. The thread
/// performs the outputs after each call. Appends, reads and completed syncs go directly to the
/// ``node``.
package final class ShardLoop<Open: ShardReplica> {
    private enum Phase: Comparable {
        case running
        /// The shard's thread appends the last queued records.
        case stopping
        /// The last records are being synced.
        case syncingLogs
        /// The last durable entry of each log was recorded in the journal of votes, and the journal
        /// is being synced.
        case syncingJournal
        case closed
    }

    /// A queued command, or a queued request with the callback for its response.
    private enum BacklogItem {
        case command(ShardCommand<Open.Handle>)
        case request(HostRequest, (Result<HostResponse, Fault>) -> Void)
    }

    package let host: ReplicaHost
    package let node: ReplicaNode
    /// Whether the disk has free space.
    ///
    /// Reopening a log needs free space, because it may copy the end of the log.
    package var hasDiskSpace = true
    /// Whether the data directory must not be changed any more, because another volume may be
    /// mounted there.
    package var isRetired = false

    private let directory: DataDirectory
    private var phase = Phase.running
    private var outputs: Deque<ShardOutput<Open>> = []
    /// The commands and requests that have not run yet, oldest first.
    ///
    /// If the oldest item has to wait, all later items wait behind it.
    private var backlog: Deque<BacklogItem> = []
    /// For each queued `release` or `remove` command, the decision on whether it may delete data.
    ///
    /// The decisions are in the same order as the commands.
    private var permits: Deque<DeletionPermit> = []
    /// The callbacks of the shards that wait for this shard's permission to delete replicas.
    private var permitRequests: Deque<(DeletionPermit) -> Void> = []
    /// The partitions whose logs are closed and wait to be reopened.
    private var reopens: [RaftGroupID: PendingReopen<Open.Handle>] = [:]
    private var jobs = JobLimits()

    package init(_ host: ReplicaHost, in directory: DataDirectory) {
        self.host = host
        self.directory = directory
        node = host.node
    }

    /// Whether the shard accepts new records.
    package var isRunning: Bool { phase == .running }
    /// Whether everything is durable after a ``ShardCommand/stop``, so that ``close()`` may be
    /// called.
    package var isFinished: Bool { phase == .syncingJournal && node.isSynced }
    /// Whether the loop has released all replicas, and accepts no new replicas.
    package var isClosed: Bool { phase == .closed }
    /// Whether any background job is running.
    package var hasJobs: Bool { !jobs.isEmpty }

    /// Whether queued commands or a closed log wait for background jobs, which then must not pause.
    package var awaitsJobs: Bool {
        // The lookups below are generic code, which is too slow for each turn.
        guard hasJobs else { return false }
        if case .command(.release(let groups, _))? = backlog.first,
            groups.contains(where: jobs.isChangingFiles)
        {
            return true
        }
        return reopens.keys.contains(where: jobs.isChangingFiles)
    }

    /// Milliseconds for which the shard's thread may sleep if no input arrives.
    package var idleMilliseconds: Int64 {
        guard runsBackgroundWork else { return node.idleMilliseconds }
        return min(node.idleMilliseconds, max(now, host.cleaner.wakeTime) - now)
    }

    /// The open replicas, sorted by Raft group.
    package var replicas: [Open] { node.sortedReplicas.compactMap { $0.owner as? Open } }

    package func replica(of group: RaftGroupID) -> Open? { node.replica(of: group)?.owner as? Open }

    /// Removes and returns the next action for the shard's thread to perform.
    package func nextOutput() -> ShardOutput<Open>? { outputs.popFirst() }

    private var now: Int64 { node.now.milliseconds }
    /// Whether compaction, uploads and downloads may run.
    ///
    /// If this work is interrupted, the server removes its unfinished files at the next startup.
    private var runsBackgroundWork: Bool { phase == .running && !isRetired }

    private func partition(of group: RaftGroupID) -> Open.Handle? {
        replica(of: group)?.partition ?? reopens[group]?.partition
    }

    /// Outputs an event of a partition for logs and metrics, if the partition is still on this
    /// shard.
    private func emit(_ event: ShardEvent, of group: RaftGroupID) {
        if let partition = partition(of: group) { outputs.append(.event(partition, event)) }
    }

    // MARK: Inputs

    /// Adds a replica that was just opened.
    package func adopt(_ open: Open) {
        guard !isClosed else {
            return outputs.append(.ended(open.partition, open, because: .stopping, nil))
        }
        host.add(open.replica, open.spec, for: open)
        if let failure = node.journalFailure { outputs.append(.journalFailed(open, failure)) }
        outputs.append(.adopted(open))
    }

    /// Processes a message from another server.
    package func receive(_ message: consuming NodeMessage) {
        // Drop messages with log entries while the shard stops: each entry needs a sync, so a busy
        // leader could delay the stop forever.
        if phase != .running { message.messages.removeAll { !$0.entries.isEmpty } }
        host.receive(message)
    }

    /// Queues a command from the control plane, and runs it as soon as possible.
    ///
    /// An urgent command skips the queue.
    package func submit(_ command: ShardCommand<Open.Handle>) {
        switch command {
        case .host(let command) where command.isUrgent: return host.perform(command)
        case .release, .remove: if !isClosed { outputs.append(.needsPermit) }
        default: break
        }
        backlog.append(.command(command))
        runBacklog()
    }

    /// Responds to a request after all earlier commands have taken effect.
    ///
    /// The requests `listLeaderships` and `handOver` skip the queue.
    package func request(
        _ request: HostRequest, then reply: @escaping (Result<HostResponse, Fault>) -> Void
    ) {
        switch request {
        case .listLeaderships, .handOver: perform(.request(request, reply))
        default:
            backlog.append(.request(request, reply))
            runBacklog()
        }
    }

    /// Tells the requesting shard whether it may delete replicas.
    ///
    /// The answer waits until the metadata events committed so far are durable, or until they
    /// cannot be made durable.
    package func issuePermit(to requester: @escaping (DeletionPermit) -> Void) {
        permitRequests.append(requester)
        runBacklog()
    }

    /// Receives the decision on whether replicas may be deleted.
    ///
    /// The decision answers the oldest unanswered ``ShardOutput/needsPermit``.
    package func receive(_ permit: DeletionPermit) { permits.append(permit) }

    /// Handles the result of a job; the replicas may have changed since the job started.
    package func end(_ ended: ShardJob.Ended) {
        if let next = jobs.end(ended.job) { start(next) }
        switch (ended.job, ended.outcome) {
        case (.reopen(let spec, _, _), .reopened(let result)): endReopening(by: spec, result)
        case (.check(let check), .checked(let result)) where !isClosed:
            host.repairs.end(check, result)
        case (.clean(let step), .cleaned(let error)) where runsBackgroundWork:
            host.cleaner.end(step, error)
        case (.upload(let step), .uploaded(let result)) where runsBackgroundWork:
            host.archiver.end(step, result)
        case (.checkArchive(let check), .archiveChecked(let error)) where runsBackgroundWork:
            host.archiver.end(check, error)
        case (.download(let step), .downloaded(let failure)) where runsBackgroundWork:
            host.downloader.end(step, failure)
        default: break
        }
        runBacklog()
    }

    // MARK: Event loop

    /// Runs the queued commands, repairs and background work that the latest inputs have made
    /// possible.
    ///
    /// Call this method before ``endTurn()``, because that call may start a new sync, and a replica
    /// cannot be closed or rebuilt during a sync.
    package func runPendingWork() {
        runBacklog()
        performRepairs()
        guard runsBackgroundWork else { return }
        if let step = host.cleaner.nextStep() { add(.clean(step)) }
        for (group, event) in host.cleaner.takeEvents() { emit(.cleaning(event), of: group) }
        advanceUploads()
        advanceDownloads()
    }

    private func advanceDownloads() {
        let step = host.downloader.nextStep { jobs.isChangingFiles(of: $0) }
        if let step { add(.download(step)) }
        for (group, event) in host.downloader.takeEvents() { emit(.download(event), of: group) }
    }

    private func advanceUploads() {
        guard runsBackgroundWork else { return }
        for step in host.archiver.nextSteps() { add(.upload(step)) }
        for check in host.archiver.nextChecks() { add(.checkArchive(check)) }
        for (group, event) in host.archiver.takeEvents() { emit(.archive(event), of: group) }
    }

    /// Ends an iteration of the event loop, and returns the node's outputs.
    ///
    /// The caller first performs the outputs from ``nextOutput()``, and then the returned outputs.
    ///
    /// The loop handles expired records and the removal of segments itself.
    package func endTurn() -> [ReplicaNode.Output] {
        precondition(outputs.isEmpty, "the owner has outputs to perform")
        if phase == .stopping {
            phase = .syncingLogs
            node.syncAll()
        }
        var ended = host.endTurn()
        if phase == .syncingLogs, node.isSynced {
            phase = .syncingJournal
            node.vouch()
            ended += host.endTurn()
        }
        var hasReads = false
        for output in ended {
            switch output {
            case .event(_, .readReady): hasReads = true
            case .remove(let replica, let removal) where replica.owner != nil:
                add(.removeSegments(replica.group, removal))
            case .journalFailed(let error): outputs += replicas.map { .journalFailed($0, error) }
            default: break
            }
        }
        performRepairs()
        guard hasReads else { return ended }
        advanceUploads()
        // Publish the replica's state before each `readReady` event, because a caller reads as soon
        // as the leadership is confirmed.
        for index in ended.indices.reversed() {
            guard case .event(let replica, .readReady) = ended[index] else { continue }
            ended.insert(.changed(replica), at: index)
        }
        return ended
    }

    /// Reopens logs after temporary failures, and does other periodic work; called once a second.
    ///
    /// - Returns: The replicas that have changed recently.
    package func tick() -> [Open] {
        host.mirrors.mayWrite = runsBackgroundWork && hasDiskSpace
        let active = host.tick().compactMap { $0.owner as? Open }
        for replica in node.sortedReplicas where replica.log.failure?.isPassing == true {
            guard !replica.isSyncing, node.journalFailure == nil else { continue }
            closeLog(of: replica.group, forRebuild: false)
        }
        beginReopenings()
        let withheld = host.takeFoldersAwaitingRemoval()
        if !withheld.isEmpty { submit(.remove(withheld)) }
        performRepairs()
        advanceUploads()
        return active
    }

    /// Releases all replicas, and refuses all further commands.
    ///
    /// - Returns: The replicas, whose logs the caller must close.
    package func close() -> [Open] {
        phase = .closed
        node.endLastTurn()
        let open = replicas
        host.remove(open.map(\.replica.group))
        for (_, reopen) in reopens.sorted(by: { $0.key < $1.key }) {
            outputs.append(.ended(reopen.partition, nil, because: .stopping, nil))
        }
        reopens = [:]
        runBacklog()
        return open
    }

    /// Checks the invariants that hold after each iteration of the event loop.
    package func checkInvariants() {
        host.checkInvariants()
        jobs.checkInvariants()
        precondition(
            reopens.keys.allSatisfy { node.replica(of: $0) == nil },
            "a group is open, and waits to be opened")
    }

    // MARK: Commands

    /// Performs the queued commands and requests, up to the first that has to wait.
    private func runBacklog() {
        while !permitRequests.isEmpty, let permit = host.permitDeletion() {
            permitRequests.removeFirst()(permit)
        }
        while let first = backlog.first, isDue(first) { perform(backlog.removeFirst()) }
    }

    /// Whether a queued command or request can run now.
    private func isDue(_ item: BacklogItem) -> Bool {
        switch item {
        case .command(.release(let groups, _)):
            (isClosed || !permits.isEmpty) && !host.isSyncing(any: groups)
                && !groups.contains(where: jobs.isChangingFiles)
        case .command(.remove): isClosed || !permits.isEmpty
        default: true
        }
    }

    private func perform(_ item: BacklogItem) {
        switch item {
        case .command(.release(let groups, let fault)):
            release(groups, because: fault, by: permits.popFirst())
        case .command(.remove(let folders)):
            // After the shard has closed, keep the folders: the server removes them at its next
            // startup.
            guard !isClosed else { return }
            for folder in host.filterRemovable(folders, by: permits.removeFirst()) {
                add(.removeFolder(folder))
            }
        case .command(.reopen(let partition, let spec, let fault)):
            scheduleReopening(partition, by: spec, after: fault)
        case .command(.configure(let groups, let settings)):
            for group in groups { configure(group, settings) }
        case .command(.host(let command)): host.perform(command)
        case .command(.stop):
            guard phase == .running else { return }
            phase = .stopping
            node.writeAheadLog?.isClosing = true
            for open in replicas {
                outputs += [.refuseUnadmitted(open, .stopping), .appendLast(open)]
            }
        case .request(let request, let reply):
            let response = Result { () throws(Fault) -> HostResponse in
                guard !isClosed else { throw .stopping }
                host.mirrors.mayWrite = runsBackgroundWork && hasDiskSpace
                return try host.respond(to: request)
            }
            outputs.append(.reply { reply(response) })
        }
    }

    /// Applies a topic's settings to a log, now or when it is reopened.
    private func configure(_ group: RaftGroupID, _ settings: TopicSettings) {
        reopens[group]?.spec.configure(settings)
        replica(of: group)?.spec.configure(settings)
        do throws(LogError) {
            try host.configure(group, settings)
        } catch {
            emit(.settingsFailed(error), of: group)
        }
    }

    /// Closes the replicas of Raft groups permanently; their files are not touched afterwards.
    private func release(_ groups: [RaftGroupID], because fault: Fault, by permit: DeletionPermit?)
    {
        for group in groups {
            let open = replica(of: group)
            if let partition = partition(of: group) {
                outputs.append(.ended(partition, open, because: fault, permit))
            }
            reopens[group] = nil
            host.repairs.forget(group)
            outputs.append(.released(group, open == nil ? node.journalRecord(of: group) : nil))
        }
        host.remove(groups.filter { replica(of: $0) != nil }, deletingBy: permit)
    }

    // MARK: Jobs

    private func add(_ job: ShardJob) { if jobs.add(job) { start(job) } }

    private func start(_ job: ShardJob) {
        outputs.append(.run(job, for: job.group.flatMap(partition)))
    }

    private func performRepairs() {
        for work in host.repairs.takeWork() {
            switch work {
            case .check(let check): add(.check(check))
            case .rebuild(let group, let members): rebuild(group, formerMembers: members)
            case .markIncomplete(let group):
                if let open = replica(of: group) { outputs.append(.markIncomplete(open)) }
            case .removeDamagedLog(let group):
                if let open = replica(of: group) { add(.removeDamagedLog(open.spec)) }
            case .event(let group, let event): emit(.repair(event), of: group)
            }
        }
    }

    // MARK: Reopening

    /// Schedules the reopening of a partition's log.
    ///
    /// If `fault` is neither `nil` nor a temporary lack of resources, the log waits for a rebuild.
    private func scheduleReopening(
        _ partition: Open.Handle, by spec: ReplicaSpec, after fault: Fault?
    ) {
        guard !isClosed else {
            return outputs.append(.ended(partition, nil, because: .stopping, nil))
        }
        reopens[spec.group] = PendingReopen(
            partition: partition, spec: spec, journalVersion: node.journalVersion)
        guard let fault, !fault.isShortage else { return }
        reopens[spec.group]?.schedule = .awaitingRebuild
        host.repairs.recordOpenFailure(spec.group, because: fault)
    }

    /// Closes a replica's log, and schedules its reopening.
    private func closeLog(of group: RaftGroupID, forRebuild: Bool) {
        guard let open = replica(of: group) else { return }
        host.remove([group])
        if forRebuild {
            let fault = Fault(
                .notLeader, "\(open.spec.name) has a different leader, or currently none")
            outputs.append(.refuseQueued(open, fault))
        }
        outputs.append(.closed(open))
        scheduleReopening(open.partition, by: open.spec, after: nil)
    }

    private func rebuild(_ group: RaftGroupID, formerMembers: [ReplicaID]) {
        guard !isRetired else { return }
        closeLog(of: group, forRebuild: true)
        guard var reopen = reopens[group] else { return }
        reopen.spec.formerMembers = formerMembers
        reopen.startsRebuild = true
        reopen.schedule = .immediately
        reopens[group] = reopen
        outputs.append(.rebuilding(reopen.partition))
        beginReopenings()
    }

    private func beginReopenings() {
        guard !reopens.isEmpty, hasDiskSpace else { return }
        let due = reopens.filter { group, reopen in
            reopen.isDue(at: now) && !jobs.isChangingFiles(of: group)
                && node.isJournalSynced(through: reopen.journalVersion)
                && host.mayReopen(reopen.spec, in: directory)
        }
        for (group, reopen) in due.sorted(by: { $0.key < $1.key }) {
            guard jobs.hasRoom(for: .reopening) else { return }
            add(
                .reopen(
                    reopen.spec, node.journalRecord(of: group), startsRebuild: reopen.startsRebuild)
            )
        }
    }

    /// Handles the result of an attempt to reopen a log.
    private func endReopening(by spec: ReplicaSpec, _ result: Result<Replica, Fault>) {
        // The shard may have closed while the log was being reopened.
        guard let reopen = reopens[spec.group] else { return }
        switch result {
        case .success(let replica):
            emit(.reopened(replica.log, forRebuild: reopen.startsRebuild), of: spec.group)
            reopens[spec.group] = nil
            adopt(
                Open(
                    partition: reopen.partition, replica: replica, spec: spec,
                    replacesEarlierReplica: true))
            if reopen.spec != spec, let settings = reopen.spec.topicSettings {
                configure(spec.group, settings)
            }
        case .failure(let fault) where fault.isShortage: reopens[spec.group]?.backOff(at: now)
        case .failure(let fault):
            emit(.reopeningFailed(fault), of: spec.group)
            scheduleReopening(reopen.partition, by: reopen.spec, after: fault)
        }
        beginReopenings()
    }
}
