// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import Coordinators
internal import DequeModule
internal import Faults
internal import HostCore
internal import Logging
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Threading

/// The thread that owns the ``ControlCore/ControlNode``: passes it inputs and performs its outputs.
///
/// It blocks while replicas are opened, and never waits for another server.
///
/// `@unchecked Sendable`: the opener of the broker runs the first turn, then hands the object to the
/// thread and drops it.
final class ControlThread: @unchecked Sendable {
    /// The parts on which the outputs act.
    struct Parts {
        var control: ControlPlane
        var view: SharedView
        var store: ServerStore
        var replicas: ReplicaManager
        /// This server's replica of the metadata log.
        var metadata: Partition
        var catalog: Catalog
        var access: AccessDirectory
        var groups: GroupCoordinator
        var peers: PeerRouter
        var mirrors: (any BrokerMirrors)?
        var memory: ServerMemory
        var hangState: SharedHangState
        var logger: Logger
    }

    private let node: ControlNode
    private let parts: Parts
    /// Whether the metadata log will tell of new records.
    private var isWatching = false

    private var queue: BlockingQueue<ControlPlane.Command> { parts.control.queue }
    private var clock: ClusterClock { parts.replicas.disk.clock }

    /// Applies the metadata log, and opens the replicas that it assigns to this server.
    ///
    /// Blocks.
    init(_ settings: ControlSettings, _ parts: Parts) throws(Fault) {
        self.parts = parts
        node = try ControlNode(
            settings, directory: parts.store.directory, metadata: parts.metadata.snapshot(),
            now: parts.replicas.disk.clock.time, seed: .random(in: 0 ... .max))
        if let time = node.lastEventTime { clock.noteStored(time) }
        clock.setHasOthers(node.view.state.servers.count > 1)
        // A server without others is judged by nobody.
        if node.isAlone || !settings.layout.hasPeers { parts.replicas.release() }
        parts.access.follow(node.view.state)
        let schemaBytes = node.view.state.registry.size
        parts.memory.changeStanding { $0.schemaBytes = schemaBytes }
        endTurn()
    }

    /// Works until ``ControlPlane/Command/stop``.
    func run() {
        parts.replicas.disk.threads.addCurrent(as: .sole("control"))
        var isStopping = false
        while !isStopping {
            let idle = node.idleMilliseconds - (clock.monotonic() - node.now.milliseconds)
            var commands = queue.takeAll(waiting: Int(max(0, min(idle, 1000))))
            if commands.contains(where: \.isMetadataChange) { isWatching = false }
            node.now = clock.time
            let outputs = metadata().map(node.beginTurn) ?? []
            if !outputs.isEmpty {
                for output in outputs { perform(output) }
                let later = queue.takeAll(waiting: 0)
                commands += later
                if later.contains(where: \.isMetadataChange) { queue.push(.metadataChanged) }
                node.now = clock.time
            }
            for command in commands {
                switch command {
                case .input(let input): node.receive(input)
                case .request(let begin): begin(node)
                case .metadataChanged: break
                case .stop: isStopping = true
                }
            }
            endTurn()
        }
        node.stop(because: .stopping)
        queue.close()
        for case .request(let begin) in queue.takeAll(waiting: 0) { begin(node) }
        endTurn()
    }

    /// Returns the metadata log, and watches for more records.
    ///
    /// - Returns: `nil` if the log has failed, which its shard reports. It may be reopened later.
    private func metadata() -> LogSnapshot? {
        guard let snapshot = try? parts.metadata.snapshot() else { return nil }
        let watch = RecordsWatch { [queue] in queue.push(.metadataChanged) }
        if !isWatching, let waits = try? parts.metadata.watch(watch, beyond: snapshot.highWatermark)
        {
            isWatching = waits
            if !waits { queue.push(.metadataChanged) }
        }
        return snapshot
    }

    private func endTurn() { for output in node.endTurn() { perform(output) } }

    /// Tells the budgets what the partitions take, and warns when that passes `memory.partitions`.
    private func countPartitionMemory() {
        let before = parts.memory.standing.partitionBytes
        let size = parts.catalog.size
        parts.memory.changeStanding { $0.partitionBytes = size }
        guard let limit = parts.memory.settings.partitionBytes, before <= limit, size > limit
        else { return }
        parts.logger.warning(
            "the partitions exceed memory.partitions; they stay open, and new ones are refused",
            metadata: [
                "bytes": "\(size)", "limit": "\(limit)",
                "hint": "Raise memory.limit, or delete unused topics.",
            ])
    }

    private func perform(_ output: ControlOutput) {
        switch output {
        case .view(let change):
            parts.view.apply(change)
            guard case .state(let state) = change else { return }
            clock.setHasOthers(state.servers.count > 1)
            parts.access.follow(state)
            parts.memory.changeStanding { $0.schemaBytes = state.registry.size }
            if !state.mirrors.isEmpty { parts.mirrors?.wake() }
        case .topicsDeleted(let topics):
            parts.catalog.remove(topics)
            countPartitionMemory()
        case .positionsObsolete(let ids):
            for id in ids { parts.groups.topicDeleted(id.number) }
        case .replicas(let command): parts.replicas.perform(command)
        case .topicsChanged(let topics):
            parts.catalog.show(topics, from: parts.replicas)
            countPartitionMemory()
        case .askReplicas(let request, let ticket):
            parts.replicas.request(request) { [queue] in
                queue.push(.input(.replicaResponse(ticket, $0)))
            }
        case .metadata(let command): perform(command)
        case .call(let server, let kind, let payload, let timeout, let ticket):
            // Unstructured: this thread never waits for another server.
            Task { [queue, peers = parts.peers] in
                let result = await peers.call(server, kind, payload, timeout: timeout)
                queue.push(.input(.peerResponse(ticket, result)))
            }
        case .bucket(let task, let ticket):
            guard let remote = parts.replicas.disk.remote else {
                preconditionFailure("a task for a bucket that the server lacks")
            }
            remote.controllers.submit { [queue] in
                queue.push(.input(.bucketResponse(ticket, task(remote.access.prompt))))
            }
        case .notify(let servers, let note):
            let (kind, payload) = note.encoded
            for server in servers { parts.peers.link.tell(server, kind: kind, payload: payload) }
        case .peers(let peers, let lost, let lastServer):
            parts.peers.link.refuse(lost)
            parts.peers.link.setPeers(peers, lastServer: lastServer)
        case .membership(let membership): parts.store.note(membership)
        case .log(let notice): parts.logger.log(notice)
        case .reply(let reply): reply()
        }
    }

    private func perform(_ command: MetadataCommand) {
        let log = parts.metadata
        switch command {
        case .append(let batch, let term, let claim, let ticket):
            log.append(batch, inTerm: term, claim: claim) { [queue] result in
                let end = result.map { $0.baseOffset.advanced(by: $0.recordCount) }
                queue.push(.input(.metadataResponse(ticket, end)))
            }
        case .confirm(let ticket):
            log.confirmLeadership { [queue] result in
                queue.push(.input(.metadataResponse(ticket, result.map { log.highWatermark })))
            }
        case .deleteRecords(let offset): log.deleteRecords(before: offset) { _ in }
        case .rebuildIndex(let segment): log.rebuildIndex(of: segment)
        }
    }

}
