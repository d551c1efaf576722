// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
internal import Disk
package import Faults
package import HostCore
package import Logging
package import Meters
package import Replication
internal import Sharing
internal import Synchronization
internal import Threading
package import Traces

/// The replicas of a server: opens and closes them, and routes commands to their shards.
///
/// Any thread may call, but see ``perform(_:)``.
package final class ReplicaManager: Sendable {
    package let disk: DiskContext
    package let identity: NodeIdentity
    private let shards: [LogShard]
    private let router: ShardRouter
    private let splitter: Mutex<MessageSplitter>
    private let commons: NodeCommons
    private let partitions = PartitionTable()
    private let arrivals: ArrivalStore
    private let isClosed = Atomic(false)

    /// Opens the journal of votes, measures the disk and replays the write-ahead log; blocks.
    ///
    /// The replicas neither vote, acknowledge nor lead before ``release()``.
    ///
    /// - Parameter hasPeers: Whether the server runs as a member of a cluster.
    package init(
        directory: DataDirectory, identity: NodeIdentity, hasPeers: Bool,
        settings: StorageSettings, clock: BrokerClock, meters: ServerMeters, traces: SpanRecorder,
        logger: Logger, hooks: ReplicaHooks, remote: RemoteStorage.Access? = nil
    ) throws(Fault) {
        guard ShardRouter.counts.contains(settings.shardCount) else {
            throw Fault(
                .invalidArgument, "a server must have 1 to 8 log shards, not \(settings.shardCount)"
            )
        }
        self.identity = identity
        router = ShardRouter(count: settings.shardCount)
        splitter = Mutex(MessageSplitter(router))
        let observe: @Sendable (StorageEvent) -> Void = { $0.log(to: logger) }
        let journal = try directory.openJournal()
        disk = DiskContext(
            directory, settings: settings, clock: clock, meters: meters, traces: traces,
            remote: remote, isInPlace: hooks.isInPlace, onClockStep: hooks.onClockStep,
            observe: observe)
        arrivals = ArrivalStore(disk, partitions: partitions)
        // Before anything can be appended, so that a full disk refuses the very first batch.
        disk.checkSpace()
        let wal: WALWriter?
        do throws(Fault) {
            wal = try WALRunner.open(beside: journal, settings: settings, on: disk)
        } catch {
            disk.close()
            throw error
        }
        var shards: [LogShard] = []
        let records = journal.records
        for number in 0..<router.count {
            let own = records.filter { [router] in router.shard(of: $0.group) == number }
            shards.append(
                LogShard(
                    on: disk, hooks: hooks, hasPeers: hasPeers, records: own, after: shards.first))
        }
        self.shards = shards
        commons = NodeCommons(
            shardCount: router.count, journal: SharedJournal(journal, locks: SystemLock.make),
            wal: wal, copyBytesPerSecond: settings.copyBytesPerSecond,
            producers: ProducerTally(
                countMax: settings.memory.producerBytes / ProducerTally.producerSize,
                // The time of a producer's last batch is that of the housekeeping before it.
                idleMin: settings.memory.producerIdleMilliseconds
                    + settings.housekeepingMilliseconds), locks: SystemLock.make)
        startShards(settings, hasPeers: hasPeers)
    }

    private func startShards(_ settings: StorageSettings, hasPeers: Bool) {
        var nodeSettings = ReplicaNode.Settings(identity, hasPeers: hasPeers)
        nodeSettings.housekeepingMilliseconds = settings.housekeepingMilliseconds
        let replication = settings.memory.replicationBytes
        // The shards divide only a large cache among themselves.
        let cache = replication / 4 / shards.count
        if cache < 12 << 20 { nodeSettings.cacheBytesMax = cache }
        nodeSettings.waitingBytesMax = min(nodeSettings.waitingBytesMax, replication / 8)
        var cleaner = settings.cleaner
        cleaner.limits.freeMin = settings.diskCriticalBytes
        for (number, shard) in shards.enumerated() {
            let node = ReplicaNode(nodeSettings, shard: number, of: commons, now: disk.clock.time)
            let host = ReplicaHost(node, leadershipTransferDelay: settings.leaderPauseMilliseconds)
            host.cleaner.configure(cleaner, seed: .random(in: .min ... .max))
            if let bucket = disk.remote?.access.patient {
                host.archiver.configure(bucket, seed: .random(in: .min ... .max))
            }
            let chores =
                number == 0
                ? ServerChores(
                    disk, partitions: partitions, arrivals: arrivals, memory: settings.memory) : nil
            shard.start(LogThread(shard, host: host, chores: chores, settings: settings))
        }
    }

    /// The idempotent producers of all replicas.
    package var producers: ProducerTally { commons.producers.with { $0 } }

    /// Lets the replicas run.
    package func release() {
        for shard in shards { shard.endHold() }
    }

    private func shard(of group: RaftGroupID) -> LogShard { shards[router.shard(of: group)] }

    // MARK: Partitions

    /// The partition of a replica on this server, open or failed.
    package func partition(of group: RaftGroupID) -> Partition? { partitions[group] }

    /// Makes a partition whose replicas are on other servers; calls to it fail with that.
    package func makeRemotePartition(
        topic: String, group: RaftGroupID, settings: TopicSettings
    ) -> Partition {
        let partition = Partition(
            topic: topic, group: group, isHere: false, shard: shard(of: group),
            batchSizeMax: settings.messageBytesMax)
        partition.apply(settings)
        partition.withdraw(
            Fault(.notLeader, "\(partition.name) is hosted on other servers"), state: .elsewhere)
        return partition
    }

    /// Opens a log that the server keeps for its own use, whose folder exists.
    ///
    /// Blocks. Its committed records can be read at once.
    ///
    /// - Throws: ``Faults/ErrorCode/partitionReadOnly`` if records are damaged.
    package func openInternal(_ spec: ReplicaSpec, batchSizeMax: Int) throws(Fault) -> Partition {
        guard !isClosed.load(ordering: .sequentiallyConsistent) else { throw .stopping }
        let partition = Partition(
            topic: spec.topic, group: spec.group, shard: shard(of: spec.group),
            batchSizeMax: batchSizeMax)
        try ReplicaOpener(disk: disk).open(partition, by: spec)
        partitions.add(partition, isOfTopic: false)
        return partition
    }

    private func openReplicas(_ specs: [ReplicaSpec], areNew: Bool) {
        let openings = specs.map { spec -> ReplicaOpener.Opening in
            guard let settings = spec.topicSettings else {
                preconditionFailure("\(spec.name) is an internal log, not a topic's partition")
            }
            let partition = Partition(
                topic: spec.topic, group: spec.group, shard: shard(of: spec.group),
                batchSizeMax: settings.messageBytesMax)
            partition.apply(settings)
            arrivals.restore(partition)
            return (partition, spec)
        }
        if isClosed.load(ordering: .sequentiallyConsistent) {
            for opening in openings { opening.partition.end(because: .stopping) }
        } else {
            ReplicaOpener(disk: disk).open(openings, areNew: areNew)
        }
        for opening in openings { partitions.add(opening.partition, isOfTopic: true) }
    }

    // MARK: Commands

    /// Carries out a command of the control plane; one thread calls at a time.
    ///
    /// Only `open` blocks: until the partitions can be looked up. Any thread may pass `host`.
    package func perform(_ command: ReplicaCommand) {
        switch command {
        case .open(let specs, let areNew): openReplicas(specs, areNew: areNew)
        case .release(let groups, let fault):
            for (shard, released) in router.split(groups.compactMap(partitions.remove), by: \.group)
            {
                shards[shard].release(released.map(\.group), because: fault)
            }
        case .remove(let folders):
            // The shard knows when it has let go of the files.
            for (shard, folders) in router.split(folders) {
                shards[shard].submit(.order(.remove(folders)))
            }
        case .configure(let groups, let settings):
            let present = groups.compactMap { partitions[$0] }
            for partition in present { partition.apply(settings) }
            for (shard, partitions) in router.split(present, by: \.group) {
                shards[shard].submit(.order(.configure(partitions.map(\.group), settings)))
            }
        case .host(let command):
            for (shard, part) in router.split(command) { shards[shard].submit(.order(.host(part))) }
        }
    }

    /// Queues a request behind all earlier commands, and calls back once, usually on a log thread.
    ///
    /// ``HostCore/HostRequest/listLeaderships`` does not wait for a release that waits for the disk.
    package func request(
        _ request: HostRequest,
        then respond: @escaping @Sendable (Result<HostResponse, Fault>) -> Void
    ) {
        let parts = router.split(request)
        let sum = Shared(ResponseMerger(of: parts.count), SystemLock.make)
        for (shard, part) in parts {
            shards[shard].request(part) { response in
                if let total = sum.with({ $0.add(response) }) { respond(total) }
            }
        }
    }

    /// Makes a request like ``request(_:then:)``, and waits for the response.
    @discardableResult
    package func request(_ request: HostRequest) async throws(Fault) -> HostResponse {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<HostResponse, Fault>, Never>) in
            self.request(request) { continuation.resume(returning: $0) }
        }
        return try result.get()
    }

    /// Takes a message from the replicas of another server.
    ///
    /// - Parameter whenProcessed: Called once, also if the message is dropped.
    package func receive(
        _ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void = {}
    ) {
        guard shards.count > 1 else { return shards[0].receive(message, then: whenProcessed) }
        let now = disk.clock.monotonic()
        let parts = splitter.withLock { $0.split(message, at: now) }
        // Signs of life wait for a tick, which must not hold the connection up.
        let missingCount = Shared(parts.count { !$0.message.messages.isEmpty }, SystemLock.make)
        for (shard, part) in parts {
            shards[shard].receive(part) { [isAwaited = !part.messages.isEmpty] in
                guard isAwaited else { return }
                let isLast = missingCount.with { count in
                    count -= 1
                    return count == 0
                }
                if isLast { whenProcessed() }
            }
        }
        if message.messages.isEmpty { whenProcessed() }
    }

    /// Runs a closure on the thread of a group's shard, after all earlier commands; for tests only.
    package func inspect<Value: Sendable>(
        hostOf group: RaftGroupID = .metadata, _ body: @escaping @Sendable (ReplicaHost) -> Value
    ) async throws(Fault) -> Value {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = shard(of: group).submit(
                .inspect { continuation.resume(returning: .success(body($0))) })
            if !isTaken { continuation.resume(returning: .failure(.stopping)) }
        }
        return try result.get()
    }

    // MARK: Stopping

    /// Refuses everything until a restart; from now on no replica votes or acknowledges anything.
    package func retire(because fault: Fault) { disk.retire(because: fault) }

    /// Refuses new work, finishes what is queued, makes everything durable and closes the files.
    ///
    /// Waiting calls fail with ``Faults/ErrorCode/shuttingDown``. Closing twice does nothing.
    package func close() async {
        var closer: DedicatedThread?
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
            closer = DedicatedThread {
                self.stop(isAbandoned: false)
                continuation.resume()
            }
        }
        closer?.join()
    }

    /// Ends all threads after a failed start; blocks.
    ///
    /// Before ``release()`` nothing more is written; afterwards the logs are closed as by ``close()``.
    package func abandon() { stop(isAbandoned: true) }

    private func stop(isAbandoned: Bool) {
        guard !isClosed.exchange(true, ordering: .sequentiallyConsistent) else { return }
        let hasRun = !isAbandoned || !shards[0].isHeld
        for shard in shards { shard.beginStop(isAbandoned: isAbandoned) }
        // The threads wait for their uploads, which end with this.
        disk.remote?.access.close()
        for shard in shards { shard.join() }
        do throws(FileError) {
            if hasRun, disk.loss == nil { try commons.closeWAL(in: disk.directory.wal) }
        } catch {
            disk.observe(.walNotRemoved(error))
        }
        if !isAbandoned { arrivals.save() }
        disk.close()
    }
}
