// SPDX-License-Identifier: Apache-2.0

public import CommitLog
internal import DequeModule
public import Disk
public import RaftCore

/// All replicas of a node that share a disk, and the loop that runs them.
///
/// ```
///              ┌───────────────── ReplicaNode ─────────────────┐
///  time ──────▶│ ticks, syncs at intervals, retention          │──▶ one message a peer node and turn
///  messages ──▶│ replicas: core, log, appends without outcome  │──▶ files to sync, entries to read
///  batches ───▶│ journal of all groups                         │──▶ snapshots to publish, outcomes
///              └───────────────────────────────────────────────┘
/// ```
///
/// The node decides; its owner does the I/O. A server's storage thread and a simulated node are such
/// owners. They repeat three steps, a turn: set ``now``, make calls, and perform the outputs of
/// ``endTurn()`` in order.
///
/// Messages for the same node are sent together at the end of a turn, so a thousand heartbeats
/// become one message. Quiet groups send nothing; instead the nodes monitor each other. When a node
/// has been silent for too long, its groups are informed, a few with each tick, so that a lost node
/// does not start a thousand elections at once.
public final class ReplicaNode {
    /// The node's identity, and its limits and timers.
    public struct Settings: Sendable {
        /// The node's id, unique in the cluster.
        public var node: UInt64
        /// The cluster's id; messages from other clusters are dropped.
        public var cluster: UInt64
        /// Incremented with each start of the node.
        public var incarnation: UInt64
        /// Idle ticks after which the node sends an empty message as a sign of life.
        public var beatTicks = 4
        /// Ticks of silence after which a peer is considered lost.
        public var lossTicks = 12
        /// The maximum number of groups to inform of a lost node with each tick.
        public var wakesPerTick = 25
        /// The maximum number of messages to process of one ``NodeMessage``.
        public var messagesMax = 100_000
        /// The maximum number of requests for votes to keep for replicas that are not here yet.
        public var earlyMax = 1024
        /// Ticks that appends wait for their outcome after their replica has lost the leadership.
        public var timeoutTicks = 10
        /// The length of a tick.
        public var tickMilliseconds: Int64 = 50
        /// The interval at which the journal records how much of each log is durable; `nil` for
        /// never.
        public var vouchMilliseconds: Int64? = 1000
        /// The limit for entries that leaders keep in memory for their followers, in bytes.
        ///
        /// A group that exceeds it reads them from its log.
        public var cacheBytesMax = 32 << 20
        /// The size of the messages that wait for one node, in bytes, above which leaders read no more
        /// entries from their logs for it, unless nothing can be committed without it.
        ///
        /// After a node's return hundreds of groups have entries for it, which would fill the memory.
        public var waitingBytesMax = 16 << 20
        /// The limit for bytes a second that are read from logs for replicas that are being built or
        /// are far behind; `nil` for none.
        public var copyBytesPerSecond: Int?
        /// The interval at which logs begin new segments and remove old ones.
        public var housekeepingMilliseconds: Int64 = 5000
        /// Whether retention waits until the owner has confirmed that the logs' settings are current:
        /// see ``Output/expired(_:)``.
        public var confirmsRetention = false
        /// Whether the owner can run several sync rounds at once: see ``SyncLanes``.
        package var hasConcurrentRounds = false
        /// The longest time for which a busy node defers entries for followers that it does not need
        /// for a commit; 0 for none.
        package var deferralMilliseconds: Int64 = 5

        /// Creates settings with defaults.
        public init(node: UInt64, cluster: UInt64, incarnation: UInt64) {
            self.node = node
            self.cluster = cluster
            self.incarnation = incarnation
        }
    }

    /// An action for the owner; large and rare ones are boxed.
    public enum Output {
        /// Send a message to another node.
        case send(NodeMessage)
        /// Run the round on other threads; then call ``endSync(_:_:)``.
        case sync(SyncRound)
        /// Read entries on another thread; then call ``endRead(_:_:)``.
        indirect case read(EntryRead)
        /// Delete the files of old segments on another thread.
        indirect case remove(Replica, SegmentRemoval)
        /// Bring the logs' settings up to date with every change that was acknowledged before this
        /// output; then call ``applyRetention(to:)``. If the owner cannot, the output recurs.
        case expired([ExpiredRecords])
        /// Publish the log's snapshot; the role may have changed too, and batches that wait may be
        /// taken now.
        case changed(Replica)
        /// The outcome of the replica's first `count` appends that have none yet.
        ///
        /// Appends that are not committed by now may still become so, by another leader.
        case answered(Replica, count: Int, areCommitted: Bool)
        /// An event of a replica, for those who asked for it, logs and metrics.
        case event(Replica, ReplicaEvent)
        /// The journal has failed, and all replicas with it.
        indirect case journalFailed(FileError)
    }

    /// The node's settings.
    public let settings: Settings
    /// The terms and votes of all groups.
    public let journal: HardStateJournal
    /// The state in common with the other shards, whose journal a server uses instead of ``journal``.
    package let commons: NodeCommons
    /// The node's number among the shards.
    package let shard: Int
    /// The time of the present turn.
    public var now: NodeTime

    private(set) var replicas: [RaftGroupID: Replica] = [:]
    /// The replicas sorted by group; `nil` after a change of them.
    private var sorted: [Replica]?
    /// Replicas whose clocks run, in the order in which they woke.
    var awake: [Replica] = []
    /// Sorted by node id.
    var peers: [PeerNode] = []
    /// The peers for which enough entries wait.
    var crowded: [UInt64] = []
    /// Replicas to inform of a lost node, or to campaign after a node was found.
    var losses: Deque<(replica: Replica, loss: Input, node: UInt64)> = []
    /// The number of replicas informed since the last tick.
    var toldCount = 0
    /// Requests for votes in groups without a replica here, the oldest first.
    var early: Deque<PeerMessage> = []
    /// Messages to nodes that share no group with this one.
    var strangers: [PeerMessage] = []
    /// Replicas that have lost the leadership while appends had no outcome.
    var deposed: [Replica] = []
    /// Replicas to publish at the end of this turn.
    var changed: [Replica] = []

    var scheduler: SyncLanes
    var wal: NodeWAL?
    /// The latency of the rounds of partitions, and of the write-ahead log's batches.
    var syncLatency: SyncLatency
    /// The latency of the journal's own rounds.
    ///
    /// Syncs that overlap are measured apart, since they end more often than any of them lasts.
    var journalLatency: SyncLatency
    /// Replicas whose next sync waits for its interval.
    var timed: [Replica] = []
    /// Replicas whose sync could not begin, because the disk was full; the next tick retries.
    var stalled: [Replica] = []
    /// Records to write to the journal at the end of this turn.
    var asked: [(record: HardStateRecord, replica: Replica?, version: UInt64)] = []
    /// Saves that are written to the journal and not synced.
    var unsaved: [(replica: Replica, version: UInt64)] = []
    /// Saves that the running sync covers.
    var beingSaved: [(replica: Replica, version: UInt64)] = []
    /// Whether the next round has to end with a call, even if another shard has synced the journal.
    var awaitsJournal = false
    /// Whether the disk had no space for ``asked``; the next tick retries.
    var journalIsFull = false
    /// The journal's failure, once all replicas were informed of it.
    package internal(set) var journalFailure: FileError?
    /// Replicas whose logs may be durable beyond the extent in the journal.
    var ahead: [Replica] = []

    /// Reads from logs for followers that are far behind.
    var copies: CopyThrottle
    var deferrals: Deferrals

    var nextTick: Int64 = 0
    var nextVouch: Int64 = 0
    var nextHousekeeping: Int64 = 0

    /// The size of the entries that all replicas keep in memory.
    private(set) var cachedBytes = 0
    /// The replicas with such entries, in the order in which they began to keep them.
    private var caching: Deque<Replica> = []

    var outputs: [Output] = []
    private var scratch: [ReplicaOutput] = []

    /// Creates a node without replicas.
    public convenience init(_ settings: Settings, journal: HardStateJournal, now: NodeTime) {
        let commons = NodeCommons(
            shardCount: 1, journal: SharedJournal(ofOneNode: journal), wal: nil,
            copyBytesPerSecond: settings.copyBytesPerSecond, locks: { nil })
        self.init(settings, shard: 0, of: commons, now: now)
    }

    /// Creates the node of a log shard, with its share of the limits.
    ///
    /// With a write-ahead log, the owner calls ``takeWALWork()`` each turn.
    package init(_ settings: Settings, shard: Int, of commons: NodeCommons, now: NodeTime) {
        var settings = settings
        // One busy replica has to reach its own limit first, at which it drops only its oldest entries.
        settings.cacheBytesMax = max(
            settings.cacheBytesMax / commons.shardCount, min(settings.cacheBytesMax, 12 << 20))
        settings.wakesPerTick =
            (settings.wakesPerTick + commons.shardCount - 1) / commons.shardCount
        self.settings = settings
        self.shard = shard
        self.commons = commons
        self.now = now
        journal = commons.journal.with { $0 }
        copies = CopyThrottle(commons.copies)
        deferrals = Deferrals(delay: settings.deferralMilliseconds)
        scheduler = SyncLanes(areSeparate: settings.hasConcurrentRounds)
        syncLatency = SyncLatency(timeout: settings.lossTicks)
        journalLatency = SyncLatency(timeout: settings.lossTicks)
        wal = commons.wal.map { NodeWAL(log: WriteAheadLog($0, shard: shard)) }
    }

    /// Changes the limit for copies: see ``Settings/copyBytesPerSecond``.
    public func setCopyRate(_ bytesPerSecond: Int?) {
        copies.setRate(bytesPerSecond, at: now.milliseconds)
    }

    // MARK: Replicas

    /// Adds a replica; a group has at most one replica on a node.
    ///
    /// The only voter of a group begins to lead it, without waiting for an election timeout, and so
    /// does the first leader of a new group.
    ///
    /// - Parameter owner: The owner's object for the replica, kept as ``Replica/owner``.
    public func add(_ replica: Replica, for owner: AnyObject? = nil) {
        precondition(replicas[replica.group] == nil, "a group has one replica on a node")
        replicas[replica.group] = replica
        sorted = nil
        replica.owner = owner
        attachToWAL(replica)
        awake.append(replica)
        noteMembers(replica.raft.configuration, of: replica)
        noteChanged(replica)
        if replica.raft.lacksPinnedEntries {
            outputs.append(.event(replica, .observed(.lostEntries)))
        }
        if replica.log.needsBackgroundSync { schedule(replica) }
        commons.expectTurn(of: shard, at: now.milliseconds)
        if replica.log.hasConflictMark {
            call(replica) { $0.stopForMarkedConflict(into: &$1) }
        } else if journalFailure != nil {
            call(replica) { $0.hardStateFailed(into: &$1) }
        } else if replica.isAlone || replica.leadsFirst {
            call(replica) { $0.campaign(into: &$1) }
        }
        receiveEarly(for: replica)
    }

    /// Removes a replica; if `forgetting`, also removes its term and vote from the journal.
    ///
    /// Its appends without an outcome get none.
    ///
    /// - Returns: The replica, if it existed.
    @discardableResult
    public func remove(_ group: RaftGroupID, forgetting: Bool) -> Replica? {
        removeAll([group], forgetting: forgetting).first
    }

    /// Removes replicas like ``remove(_:forgetting:)``, with one pass over the queues.
    @discardableResult
    package func removeAll(_ groups: [RaftGroupID], forgetting: Bool) -> [Replica] {
        let removed = groups.compactMap { replicas.removeValue(forKey: $0) }
        guard !removed.isEmpty else { return [] }
        sorted = nil
        dequeue(removed)
        for replica in removed {
            for node in replica.peerNodes { release(node) }
            emptyCache(of: replica)
            replica.isCaching = false
            scheduler.remove(.log(replica.group))
            detachFromWAL(replica)
            replica.waiting = []
            replica.owner = nil
            guard forgetting else { continue }
            ask(
                HardStateRecord(
                    group: replica.group, incarnation: replica.id.incarnation, state: HardState(),
                    isForgotten: true))
        }
        return removed
    }

    /// Takes replicas out of all queues.
    private func dequeue(_ removed: [Replica]) {
        let identities = Set(removed.map { ObjectIdentifier($0) })
        func isRemoved(_ replica: Replica) -> Bool {
            identities.contains(ObjectIdentifier(replica))
        }
        caching.removeAll(where: isRemoved)
        awake.removeAll(where: isRemoved)
        losses.removeAll { isRemoved($0.replica) }
        deposed.removeAll(where: isRemoved)
        deferrals.removeAll(where: isRemoved)
        changed.removeAll(where: isRemoved)
        timed.removeAll(where: isRemoved)
        stalled.removeAll(where: isRemoved)
        ahead.removeAll(where: isRemoved)
        asked.removeAll { $0.replica.map(isRemoved) ?? false }
        unsaved.removeAll { isRemoved($0.replica) }
        beingSaved.removeAll { isRemoved($0.replica) }
    }

    /// Returns the replica of a group.
    public func replica(of group: RaftGroupID) -> Replica? { replicas[group] }

    /// All replicas, sorted by group.
    public var sortedReplicas: [Replica] {
        if let sorted { return sorted }
        let all = replicas.values.sorted { $0.group < $1.group }
        sorted = all
        return all
    }

    /// The number of replicas whose clocks run.
    public var awakeCount: Int { awake.count }

    // MARK: Turns

    /// Passes an input to a replica's core: a read, a change of members, a transfer.
    public func perform(_ input: Input, of group: RaftGroupID) {
        guard let replica = replicas[group] else { return }
        call(replica) { $0.perform(input, into: &$1) }
    }

    /// Runs due timers and ends the turn.
    ///
    /// - Returns: The actions for the owner, to be performed in this order.
    public func endTurn() -> [Output] {
        // Another shard may have met the failure.
        if let failure = commons.journal.with({ $0.failure }) { failAll(failure) }
        runTimers()
        writeAsked()
        vouchIfDue()
        flush()
        while let read = copies.next(at: now.milliseconds) { outputs.append(.read(read)) }
        beginWALWork()
        beginRounds()
        // A sync that cannot begin may end a replica, so this comes last.
        for replica in changed {
            replica.isChanged = false
            outputs.append(.changed(replica))
            settle(replica)
        }
        changed.removeAll(keepingCapacity: true)
        if commons.shardCount > 1 { watchShards() }
        let ended = outputs
        outputs = []
        // The next turn is likely to have as many.
        outputs.reserveCapacity(ended.count)
        return ended
    }

    /// Tells the other shards that no more turns follow.
    package func endLastTurn() { commons.expectTurn(of: shard, at: .max) }

    /// Sends nothing while another shard is stuck.
    ///
    /// Its quiet groups rely on signs of life, so they elect other leaders only if the whole server is
    /// silent.
    private func watchShards() {
        commons.expectTurn(of: shard, at: now.milliseconds + idleMilliseconds)
        let limit = now.milliseconds - Int64(silenceTicksMax) * settings.tickMilliseconds
        guard commons.isOverdue(besides: shard, since: limit) else { return }
        outputs.removeAll { if case .send = $0 { true } else { false } }
    }

    /// Marks a replica to be published at the end of the turn.
    func noteChanged(_ replica: Replica) {
        guard !replica.isChanged else { return }
        replica.isChanged = true
        changed.append(replica)
    }

    /// Calls a replica and handles its outputs.
    @discardableResult
    func call<Value>(
        _ replica: Replica, _ body: (Replica, inout [ReplicaOutput]) -> Value
    ) -> Value {
        var wanted: [ReplicaOutput] = []
        swap(&wanted, &scratch)
        replica.now = now.wall
        if replica.crowded != crowded { replica.crowded = crowded }
        cachedBytes -= replica.cache.bytes
        let wasDeferring = replica.raft.hasDeferredEntries
        let value = body(replica, &wanted)
        if replica.raft.hasDeferredEntries, !wasDeferring {
            deferrals.add(replica, at: now.milliseconds)
        }
        cachedBytes += replica.cache.bytes
        limitCaches(after: replica)
        for output in wanted { take(output, of: replica) }
        if !wanted.isEmpty { wanted.removeAll(keepingCapacity: true) }
        swap(&wanted, &scratch)
        if !replica.isAwake, !replica.isQuiet {
            replica.isAwake = true
            awake.append(replica)
        }
        return value
    }

    /// Empties the cache of a quiet replica, and the oldest ones of others while all are too large.
    private func limitCaches(after replica: Replica) {
        guard replica.cache.bytes > 0 else { return }
        // The followers of a quiet group have all entries.
        guard !replica.isQuiet else { return emptyCache(of: replica) }
        if !replica.isCaching {
            replica.isCaching = true
            caching.append(replica)
        }
        while cachedBytes > settings.cacheBytesMax, let oldest = caching.popFirst() {
            if oldest === replica, !caching.isEmpty {
                // Its followers are about to need the entries.
                caching.append(replica)
                continue
            }
            oldest.isCaching = false
            emptyCache(of: oldest)
        }
    }

    private func emptyCache(of replica: Replica) {
        cachedBytes -= replica.cache.bytes
        replica.cache.removeAll()
    }

    private func take(_ output: ReplicaOutput, of replica: Replica) {
        switch output {
        case .send(let message): send(message)
        case .read(let request, let reader):
            let read = EntryRead(replica: replica, request: request, reader: reader)
            if request.isCopy { copies.add(read) } else { outputs.append(.read(read)) }
        case .saveHardState(let state, let version):
            var record = recordToAsk(of: replica)
            record.state = state
            ask(record, of: replica, version: version)
        case .wrote: noteWritten(replica)
        case .horizonRose:
            noteProgress(of: replica)
            nextVouch = now.milliseconds
        case .event(let event):
            note(event, of: replica)
            outputs.append(.event(replica, event))
        }
    }

    private func note(_ event: ReplicaEvent, of replica: Replica) {
        switch event {
        case .committed:
            noteProgress(of: replica)
            noteChanged(replica)
        case .roleChanged(let report):
            if report.role != .leader { noteDeposed(replica) }
            noteChanged(replica)
        case .membersChanged(let configuration): noteMembers(configuration, of: replica)
        case .observed(.installedSnapshot):
            // The log no longer tells which entries before the snapshot were this replica's.
            giveUp(replica)
        case .transferEnded, .failed, .repaired, .observed(.truncated): noteChanged(replica)
        case .readReady, .readFailed, .changeEnded, .diskFull, .housekeepingFailed, .unreadable,
            .unrepairable, .observed:
            break
        }
    }
}
