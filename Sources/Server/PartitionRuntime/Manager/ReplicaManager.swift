// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import HostCore
package import Logging
package import Meters
package import Replication
internal import Synchronization
internal import Threading
package import Traces

/// The replicas of a server: opens and closes them, and routes commands to their shards.
///
/// Any thread may call, but see ``perform(_:)``.
package final class ReplicaManager: Sendable {
    package let disk: DiskContext
    package let identity: NodeIdentity
    /// One for now: a second one needs a journal of its own, and its part of each peer's message.
    private let shards: [LogShard]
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
        logger: Logger, hooks: ReplicaHooks
    ) throws(Fault) {
        self.identity = identity
        let observe: @Sendable (StorageEvent) -> Void = { $0.log(to: logger) }
        let journal = try directory.openJournal(now: clock.now) { error, path in
            observe(.journalDamaged(error, movedTo: path))
        }
        disk = DiskContext(
            directory, settings: settings, clock: clock, meters: meters, traces: traces,
            isInPlace: hooks.isInPlace, observe: observe)
        arrivals = ArrivalStore(disk, partitions: partitions)
        // Before anything can be appended, so that a full disk refuses the very first batch.
        disk.checkSpace()
        var nodeSettings = ReplicaNode.Settings(identity, hasPeers: hasPeers)
        nodeSettings.housekeepingMilliseconds = settings.housekeepingMilliseconds
        nodeSettings.copyBytesPerSecond = settings.copyBytesPerSecond
        let node = ReplicaNode(nodeSettings, journal: journal, now: clock.time)
        do throws(Fault) {
            try WALRunner.open(for: node, size: settings.walBytes, on: disk)
        } catch {
            disk.close()
            throw error
        }
        let host = ReplicaHost(node, leaderPause: settings.leaderPauseMilliseconds)
        let shard = LogShard(on: disk, hooks: hooks, hasPeers: hasPeers, records: journal.records)
        shards = [shard]
        shard.start(
            LogThread(
                shard, host: host, diskWatch: DiskWatch(disk, partitions: partitions),
                arrivals: arrivals, settings: settings))
    }

    /// Lets the replicas run.
    package func release() {
        for shard in shards { shard.endHold() }
    }

    // MARK: Routing

    private func shard(of group: GroupID) -> LogShard {
        shards[Int((group.low &+ UInt64(group.partition)) % UInt64(shards.count))]
    }

    /// Returns the items of each shard that has some.
    private func route<Item>(
        _ items: [Item], by group: (Item) -> GroupID
    ) -> [(shard: LogShard, items: [Item])] {
        shards.map { owner in (owner, items.filter { shard(of: group($0)) === owner }) }
            .filter { !$0.items.isEmpty }
    }

    // MARK: Partitions

    /// The partition of a replica on this server, open or failed.
    package func partition(of group: GroupID) -> Partition? { partitions[group] }

    /// Makes a partition whose replicas are on other servers; calls to it fail with that.
    package func makeRemotePartition(
        topic: String, group: GroupID, settings: TopicSettings
    ) -> Partition {
        let partition = Partition(
            topic: topic, group: group, isHere: false, shard: shard(of: group),
            batchSizeMax: settings.messageBytesMax)
        partition.apply(settings)
        partition.withdraw(
            Fault(.notLeader, "\(partition.name) is on other servers"), state: .elsewhere)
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
        let places = specs.map { spec -> ReplicaOpener.Place in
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
            for place in places { place.partition.end(because: .stopping) }
        } else {
            ReplicaOpener(disk: disk).open(places, areNew: areNew)
        }
        for place in places { partitions.add(place.partition, isOfTopic: true) }
    }

    // MARK: Commands

    /// Carries out a command of the control plane; one thread calls at a time.
    ///
    /// Only `open` blocks: until the partitions can be looked up. Any thread may pass `host`.
    package func perform(_ command: ReplicaCommand) {
        switch command {
        case .open(let specs, let areNew): openReplicas(specs, areNew: areNew)
        case .release(let groups, let fault):
            for (shard, released) in route(groups.compactMap(partitions.remove), by: \.group) {
                shard.release(released, because: fault)
            }
        case .remove(let folders):
            // The shard knows when it has let go of the files.
            let parts = route(folders) { GroupID(topic: $0.topic, partition: $0.partition) }
            for (shard, folders) in parts { shard.submit(.order(.remove(folders))) }
        case .configure(let groups, let settings):
            let present = groups.compactMap { partitions[$0] }
            for partition in present { partition.apply(settings) }
            for (shard, partitions) in route(present, by: \.group) {
                shard.submit(.order(.configure(partitions.map(\.group), settings)))
            }
        case .host(let command):
            let owners =
                if case .setGoal(_, let group) = command { [shard(of: group)] } else { shards }
            for shard in owners { shard.submit(.order(.host(command))) }
        }
    }

    /// Queues a request behind all earlier commands, and calls back once, usually on a log thread.
    ///
    /// ``HostCore/HostRequest/listLeaderships`` does not wait for a release that waits for the disk.
    package func request(
        _ request: HostRequest,
        then respond: @escaping @Sendable (Result<HostResponse, Fault>) -> Void
    ) {
        let parts: [(shard: LogShard, request: HostRequest)] =
            switch request {
            case .transfer(let group, _): [(shard(of: group), request)]
            case .restore(let orders):
                shards.map { owner in
                    (owner, .restore(orders.filter { shard(of: $0.group) === owner }))
                }
            case .flush, .listReplicas, .listLeaderships, .handOver: shards.map { ($0, request) }
            }
        let sum = ResponseSum(of: parts.count, then: respond)
        for (shard, request) in parts { shard.request(request, then: sum.add) }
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
        // A mere sign of life counts at the next tick.
        let isTaken = shard(of: .metadata).queue.push(
            .peer(message, whenProcessed: whenProcessed), canWait: message.messages.isEmpty)
        if !isTaken { whenProcessed() }
    }

    /// Runs a closure on the thread of a group's shard, after all earlier commands; for tests only.
    package func inspect<Value: Sendable>(
        hostOf group: GroupID = .metadata, _ body: @escaping @Sendable (ReplicaHost) -> Value
    ) async throws(Fault) -> Value {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = shard(of: group).submit(
                .order(.inspect { continuation.resume(returning: .success(body($0))) }))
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
        for shard in shards { shard.beginStop(isAbandoned: isAbandoned) }
        for shard in shards { shard.join() }
        if !isAbandoned { arrivals.save() }
        disk.close()
    }
}

/// Adds up the responses of several shards; the first failure wins.
private final class ResponseSum: Sendable {
    typealias Outcome = Result<HostResponse, Fault>

    private let state: Mutex<(missingCount: Int, sum: Outcome)>
    private let respond: @Sendable (Outcome) -> Void

    init(of count: Int, then respond: @escaping @Sendable (Outcome) -> Void) {
        state = Mutex((count, .success(HostResponse())))
        self.respond = respond
    }

    func add(_ part: Outcome) {
        let sum = state.withLock { state -> Outcome? in
            if case .success(var sum) = state.sum {
                state.sum = part.map { response in
                    sum.add(response)
                    return sum
                }
            }
            state.missingCount -= 1
            return state.missingCount == 0 ? state.sum : nil
        }
        if let sum { respond(sum) }
    }
}
