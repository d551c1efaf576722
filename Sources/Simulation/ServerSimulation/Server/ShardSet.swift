// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Faults
internal import HostCore
internal import Replication
internal import SimulationCore

/// The log shards of a server, with the journal and the write-ahead log that they share.
final class ShardSet {
    private(set) var threads: [ShardThread] = []
    private unowned let process: ServerProcess
    private let router: ShardRouter
    private var splitter: MessageSplitter
    private var commons: NodeCommons?

    init(_ process: ServerProcess, count: Int) {
        self.process = process
        router = ShardRouter(count: count)
        splitter = MessageSplitter(router)
    }

    /// Opens the journal of votes, replays the write-ahead log, and starts the threads.
    func open() throws(Fault) {
        let plan = process.world.plan
        let journal = try process.directory.openJournal(sizeMax: plan.journalSizeMax)
        var writer: WALWriter?
        if let wal = plan.wal {
            let folder = process.directory.wal
            let found = try folder.recover(expectedBy: journal) { $0.map { $0.run() } }
            if found.recordCount > 0 { process.timeline.mark(.walReplayed) }
            writer = WALWriter(
                in: folder, settings: wal, parked: found.parked, seed: process.random.next(),
                shardCount: router.count)
        }
        let commons = NodeCommons(
            shardCount: router.count, journal: SharedJournal(journal) { nil }, wal: writer,
            copyBytesPerSecond: nil,
            producers: ProducerTally(idleMin: plan.remote?.retryTime ?? .max), locks: { nil })
        self.commons = commons
        var settings = ReplicaNode.Settings(process.identity, hasPeers: process.hasPeers)
        settings.housekeepingMilliseconds = plan.housekeeping
        settings.deferralMilliseconds = plan.deferral
        threads = (0..<router.count).map { number in
            ShardThread(
                ReplicaNode(settings, shard: number, of: commons, now: process.time),
                records: journal.records.filter { router.shard(of: $0.group) == number },
                in: process)
        }
    }

    // MARK: State

    func thread(of group: RaftGroupID) -> ShardThread { threads[router.shard(of: group)] }
    var hosts: [ReplicaHost] { threads.compactMap(\.host) }

    func replica(of group: RaftGroupID) -> Replica? {
        thread(of: group).host?.node.replica(of: group)
    }

    /// The open replicas, sorted by group.
    var replicas: [Replica] { hosts.flatMap(\.node.sortedReplicas).sorted { $0.group < $1.group } }

    /// The placements of the server's partitions whose replicas are closed, as after a failed sync.
    func placementsOfClosedReplicas(in state: ClusterState) -> [Placement] {
        state.topics.flatMap { topic in
            topic.placements.enumerated().filter { number, placement in
                placement.replicas.contains { $0.server == process.number }
                    && replica(of: RaftGroupID(topic: topic.id, partition: number)) == nil
            }.map(\.element)
        }
    }

    /// The reasons of the replicas that are known to be unsound.
    var failures: [String] { hosts.flatMap(\.repairs.failures).map(\.reason) }

    var isSynced: Bool { hosts.allSatisfy(\.node.isSynced) }

    /// Whether the journal knows the last entry of a replica to be durable.
    func isVouched(_ replica: Replica) -> Bool {
        thread(of: replica.group).host?.node.journalRecord(of: replica.group)?.durable.index
            == replica.log.lastIndex
    }

    /// The present response to ``HostCore/HostRequest/listLeaderships``.
    var leaderships: HostResponse {
        hosts.compactMap { try? $0.respond(to: .listLeaderships) }
            .reduce(into: HostResponse()) { $0.add($1) }
    }

    // MARK: Commands

    /// Opens partitions, and continues once all shards have.
    func open(_ specs: [ReplicaSpec], areNew: Bool, then resume: @escaping () -> Void) {
        let parts = router.split(specs, by: \.group)
        guard !parts.isEmpty else { return process.after(0, resume) }
        var missingCount = parts.count
        for (shard, specs) in parts {
            threads[shard].open(specs, areNew: areNew) {
                missingCount -= 1
                if missingCount == 0 { resume() }
            }
        }
    }

    /// Performs a command other than an opening.
    func perform(_ command: ReplicaCommand) {
        switch command {
        case .open: preconditionFailure("an opening blocks its caller")
        case .release(let groups, let fault):
            for (shard, part) in router.split(groups, by: \.self) {
                threads[shard].order(.release(part, because: fault))
            }
        case .remove(let folders):
            for (shard, part) in router.split(folders) { threads[shard].order(.remove(part)) }
        case .configure(let groups, let settings):
            for (shard, part) in router.split(groups, by: \.self) {
                threads[shard].order(.configure(part, settings))
            }
        case .host(let command):
            for (shard, part) in router.split(command) { threads[shard].order(.host(part)) }
        }
    }

    func ask(_ request: HostRequest, then completion: @escaping Completion<HostResponse>) {
        let parts = router.split(request)
        var sum = ResponseMerger(of: parts.count)
        for (shard, part) in parts {
            threads[shard].ask(part) { if let total = sum.add($0) { completion(total) } }
        }
    }

    func receive(_ message: NodeMessage) {
        for (shard, part) in splitter.split(message, at: process.timeline.now) {
            threads[shard].receive(part)
        }
    }

    /// Stalls one thread, or all.
    func stall(for pause: Int64, _ random: inout SplitMix64) {
        let isSingle = threads.count > 1 && random.happens(percent: 70)
        for thread in isSingle ? [random.pick(threads)] : threads { thread.stall(for: pause) }
    }

    // MARK: Ending

    /// Syncs and closes all logs.
    func close(then resume: @escaping () -> Void) {
        var missingCount = threads.count
        for thread in threads {
            thread.stop { [self] in
                missingCount -= 1
                guard missingCount == 0 else { return }
                // The next start removes what is left.
                try? commons?.closeWAL(in: process.directory.wal)
                resume()
            }
        }
    }

    func end() {
        for thread in threads { thread.end() }
        commons = nil
    }
}
