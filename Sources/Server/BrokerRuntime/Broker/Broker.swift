// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import Callers
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
public import Coordinators
public import Disk
public import Faults
internal import HostCore
public import Logging
public import Members
public import Meters
public import PartitionRuntime
public import Records
internal import Replication
internal import Synchronization
internal import Threading
public import Traces

/// Everything that a node stores: its topics, their partitions, and the threads that write them.
///
/// It opens and closes the parts, and forwards to ``topicAdmin``, ``clusterAdmin``, ``accessAdmin`` and
/// ``queries``, none of which refers back to it. Any thread may call.
public final class Broker: Sendable {
    /// The node's name.
    public let nodeID: String
    /// The id of the data directory: 32 hexadecimal digits, generated once.
    public let storeID: String
    /// The broker's settings.
    public let settings: BrokerSettings
    /// Creates, changes and deletes topics.
    public let topicAdmin: TopicAdmin
    /// Changes servers and placements, and reports on the cluster.
    public let clusterAdmin: ClusterAdmin
    /// Changes access rules, users, quotas and refused keys.
    public let accessAdmin: AccessAdmin
    /// Finds leaders and offsets, and describes partitions.
    public let queries: PartitionQueries
    /// The consumer groups.
    public let groups: GroupCoordinator
    /// The connected clients.
    public let clients: ClientTable
    /// Counts what clients use of their quotas.
    public let usage: ClientUsage
    /// Watches the requests of clients.
    public let requests: RequestWatch

    /// The budgets of the server's connections.
    package let memory: ServerMemory
    package let limits: ServerLimits
    /// The mirrors of a server; `nil` for an embedded broker.
    package let mirrors: (any BrokerMirrors)?
    package let hangState: SharedHangState

    let layout: StoreLayout
    let control: ControlPlane
    let view: SharedView
    let catalog: Catalog
    let peers: PeerRouter
    let replicas: ReplicaManager
    /// This server's replica of the metadata log.
    let metadata: Partition
    let access: AccessDirectory
    let reporter: ServerReporter
    let coordinators: GroupDirectory
    let consumerProtocol: GroupProtocolGate
    let shareProtocol: GroupProtocolGate
    let shares: ShareService
    let patterns: PatternMatcher
    let schemaWorker: SchemaWorker
    let audit: Audit
    let relayTickets = RelayTickets()
    let stopRequest = Mutex(false)
    let hasAwaitedClocks = Atomic(false)
    private let controlThread: DedicatedThread
    /// `nil` unless the data directory is on a ``PartitionRuntime/WatchedFileSystem``.
    private let hangWatch: Task<Void, Never>?
    /// Keeps other servers out of the directory; `nil` once the broker is closed.
    private let store: Mutex<ServerStore?>

    /// Opens a data directory, creating it if needed.
    ///
    /// Blocks while logs are recovered.
    ///
    /// - Throws: ``Faults/ErrorCode/dataDirectoryLocked``,
    ///   ``Faults/ErrorCode/dataDirectoryUnusable``, ``Faults/ErrorCode/unsupportedFormat`` and
    ///   errors of the metadata log. A partition that cannot be opened does not throw: its state is
    ///   `failed`.
    public static func open(
        dataDirectory: String, fileSystem: any FileSystem, settings: BrokerSettings,
        logger: Logger, clock: BrokerClock = .system
    ) throws(Fault) -> Broker {
        try Self.open(
            ServerStore(dataDirectory, on: fileSystem), settings: settings, logger: logger,
            clock: clock)
    }

    /// Opens a locked data directory.
    ///
    /// The replicas of a server with others wait for ``release()``: they neither vote, acknowledge nor
    /// lead before.
    ///
    /// - Parameter link: The connections to the other servers of the cluster that the store belongs
    ///   to; `nil` for a server without a cluster.
    /// - Parameter gossip: The server's gossip, for reports on the cluster.
    /// - Parameter members: The members that gossip shows.
    /// - Parameter meters: Counts and times what the broker does.
    /// - Parameter traces: Keeps the spans of requests.
    public static func open(
        _ store: ServerStore, settings: BrokerSettings, logger: Logger,
        clock: BrokerClock = .system, link: (any ClusterLink)? = nil,
        gossip: (any ServerGossip)? = nil, members: ServerRegistry? = nil,
        meters: ServerMeters = ServerMeters(), traces: SpanRecorder = SpanRecorder()
    ) throws(Fault) -> Broker {
        try open(
            store, settings: settings, logger: logger, clock: clock, link: link, gossip: gossip,
            members: members, meters: meters, traces: traces, remote: nil)
    }

    /// Opens a locked data directory, of a server that may have a bucket and mirrors.
    ///
    /// - Parameter remote: Closed with the broker.
    /// - Parameter mirrors: Started once the broker is open, and stopped when it closes.
    package static func open(
        _ store: ServerStore, settings: BrokerSettings, logger: Logger,
        clock: BrokerClock = .system, link: (any ClusterLink)? = nil,
        gossip: (any ServerGossip)? = nil, members: ServerRegistry? = nil,
        meters: ServerMeters = ServerMeters(), traces: SpanRecorder = SpanRecorder(),
        remote: RemoteStorage.Access?, mirrors: (any BrokerMirrors)? = nil
    ) throws(Fault) -> Broker {
        let layout: StoreLayout = link == nil ? .standalone : .clustered
        let identity = NodeIdentity(
            store: store.id, membership: layout.hasPeers ? store.membership : nil)
        var controlSettings = settings.control(of: identity, layout: layout)
        if layout.hasPeers {
            controlSettings.postponesGroupLogMoves = try GroupCoordinator.needsMove(
                in: store.directory)
        }
        controlSettings.bucket = remote == nil ? nil : settings.points
        let control = ControlPlane()
        let view = SharedView(own: identity.server, control: control, now: clock.monotonic)
        let peers = PeerRouter(view: view, link: link, control: control)
        let groups = GroupCoordinator(
            layout: layout.hasPeers ? .topic : .folder, settings: settings.groups,
            transactions: settings.transactions, snapshotSizeMin: settings.groupSnapshotBytes,
            memory: settings.memory, logger: logger)
        let hangState = SharedHangState()
        var hooks = hooks(store, peers.link, view, groups, hangState)
        hooks.judgeSchema = SchemaValidator(control, view, hasPeers: layout.hasPeers).judge
        // The next turn of the control plane tells the other servers.
        hooks.onClockStep = { control.queue.push(.request { _ in }) }
        let memory = ServerMemory(settings.memory)
        hooks.onSegmentCountChange = { count in
            memory.changeStanding { $0.segmentBytes += count * StandingMemory.segmentSize }
        }
        let replicas = try ReplicaManager(
            directory: store.directory, identity: identity,
            hasPeers: layout.hasPeers, settings: settings.storage, clock: clock, meters: meters,
            traces: traces, logger: logger, hooks: hooks, remote: remote)
        do throws(Fault) {
            let spec = ReplicaSpec.metadata(
                of: identity, segmentSize: settings.metadataSnapshotBytes, hasPeers: layout.hasPeers
            )
            let parts = ControlThread.Parts(
                control: control, view: view, store: store, replicas: replicas,
                metadata: try replicas.openInternal(spec, batchSizeMax: 64 << 20),
                catalog: Catalog(view: view, hasPeers: layout.hasPeers),
                access: AccessDirectory(settings, usage: ClientUsage(clock: clock), logger: logger),
                groups: groups, peers: peers, mirrors: mirrors,
                memory: memory, hangState: hangState, logger: logger
            )
            let broker = try Broker(
                parts, settings, controlSettings, gossip: gossip, members: members)
            mirrors?.start(on: BrokerPort(broker))
            return broker
        } catch {
            replicas.abandon()
            throw error
        }
    }

    private static func hooks(
        _ store: ServerStore, _ link: any ClusterLink, _ view: SharedView,
        _ groups: GroupCoordinator, _ hangState: SharedHangState
    ) -> ReplicaHooks {
        var hooks = ReplicaHooks()
        hooks.send = { message in
            // The other servers then elect new leaders, also for idle groups and sound shards.
            if !hangState.value.isStandingAside { link.send(message) }
            return link.waitingSize(for: UInt32(truncatingIfNeeded: message.to))
        }
        hooks.report = { view.observe($0.map(ViewChange.report)) }
        hooks.leadership = groups.lead
        hooks.callCoordinators = TransactionCoordinator(beside: groups).caller
        hooks.isInPlace = { [weak lock = store.lock] in lock?.isInPlace ?? true }
        return hooks
    }

    private init(
        _ parts: ControlThread.Parts, _ settings: BrokerSettings,
        _ controlSettings: ControlSettings,
        gossip: (any ServerGossip)?, members: ServerRegistry?
    ) throws(Fault) {
        let thread = try ControlThread(controlSettings, parts)
        let (disk, logger) = (parts.replicas.disk, parts.logger)
        self.settings = settings
        (nodeID, storeID, layout) = (settings.nodeID, parts.store.id.text, controlSettings.layout)
        (control, view, catalog, peers) = (parts.control, parts.view, parts.catalog, parts.peers)
        (replicas, metadata, access, groups) = (
            parts.replicas, parts.metadata, parts.access, parts.groups
        )
        store = Mutex(parts.store)
        mirrors = parts.mirrors
        hangState = parts.hangState
        usage = access.usage
        clients = ClientTable(clock: disk.clock.machine)
        requests = RequestWatch(disk.meters, disk.traces, logger: logger)
        queries = PartitionQueries(catalog: catalog, view: view, peers: peers, replicas: replicas)
        memory = parts.memory
        coordinators = GroupDirectory(groups: groups, queries: queries, control: control)
        shares = ShareService(
            ShareRouter(
                directory: coordinators, memory: memory, deadLetterPrefix: settings.deadLetterPrefix
            ))
        limits = ServerLimits(
            settings, memory: memory, replicas: replicas, groups: groups, shares: shares, view: view
        )
        schemaWorker = SchemaWorker(memory)
        reporter = ServerReporter(
            settings, queries: queries, access: access, groups: groups, shares: shares,
            mirrors: mirrors, clients: clients,
            limits: limits, hangState: hangState, gossip: gossip, members: members)
        topicAdmin = TopicAdmin(control: control, catalog: catalog)
        accessAdmin = AccessAdmin(
            control: control, access: access, reporter: reporter, logger: logger)
        clusterAdmin = ClusterAdmin(
            control: control, queries: queries, reporter: reporter, access: accessAdmin)
        consumerProtocol = GroupProtocolGate(
            "the consumer group protocol", level: ClusterState.consumerGroupsLevel, control, view,
            hasPeers: layout.hasPeers)
        shareProtocol = GroupProtocolGate(
            "a share group", level: ClusterState.shareGroupsLevel, control, view,
            hasPeers: layout.hasPeers)
        patterns = PatternMatcher(catalog)
        audit = Audit(logger, topic: AuditTopic(topicAdmin, queries, logger: logger))
        queries.registerCalls()
        peers.register(InviteCall.self) { _ in NoContent() }
        peers.register(RedeemCall.self) { [relayTickets] call in
            RedeemCall.Response(bytes: relayTickets.redeem(call.bytes) ?? [])
        }
        coordinators.start(areMoving: controlSettings.postponesGroupLogMoves, shares: shares)
        controlThread = DedicatedThread { thread.run() }
        hangWatch =
            disk.directory.fileSystem is WatchedFileSystem
            ? HangWatch.start(hangState, disk: disk, reporter: reporter, logger: logger) : nil
        for missing in BatchContent.missingLibraries {
            logger.warning("\(missing)", metadata: ["restart_needed": "false"])
        }
    }

    var transactions: TransactionRouter { TransactionRouter(directory: coordinators) }

    /// Whether the disk has room.
    public var diskState: DiskState { replicas.disk.state }

    /// The server's time.
    public var time: Timestamp { replicas.disk.clock.machine.now }

    /// The time for records and their ages: that of most servers, if this one's clock differs from it.
    package var clusterTime: Timestamp { replicas.disk.clock.now }

    /// Counts and times what the server does.
    public var meters: ServerMeters { replicas.disk.meters }

    /// The path of the data directory.
    public var dataDirectory: String { replicas.disk.directory.path }

    /// Refuses new work, finishes what is queued, makes everything durable and closes the files.
    ///
    /// Waiting calls fail with ``Faults/ErrorCode/shuttingDown``. Closing twice does nothing.
    public func close() async {
        guard catalog.close() else { return }
        release()
        hangWatch?.cancel()
        await hangWatch?.value
        await mirrors?.stop()
        await shares.stop()
        await groups.stop()
        control.queue.push(.stop)
        // The pool refuses no job before the replicas are closed.
        try? await replicas.disk.readers.run { self.controlThread.join() }
        await replicas.close()
        peers.close()
        store.withLock { $0 = nil }
    }
}
