// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import CommitLog
public import Disk
public import Faults
public import Logging
public import Meters
public import Records
internal import Replication
internal import Synchronization
public import Traces

/// Everything that a node stores: its topics, their partitions, and the threads that write them.
///
/// Any thread may call. A change thread has changes of the cluster committed; the control thread owns
/// the metadata log and carries out its events one by one; the log thread owns the partitions
/// (``StorageThreads``).
public final class Broker: Sendable {
    /// The node's name.
    public let nodeID: String
    /// The id of the data directory: 32 hexadecimal digits, generated once.
    public let storeID: String

    /// The broker's settings.
    public let settings: BrokerSettings
    let logger: Logger
    let directory: DataDirectory
    /// Keeps other servers out of the directory; `nil` once the broker is closed.
    private let store: Mutex<ServerStore?>
    let threads: StorageThreads
    let control: JobPool
    let changes: JobPool
    /// The consumer groups.
    public let groups: GroupCoordinator
    private let logThread: DedicatedThread
    private let sharedDiskState: SharedDiskState
    let catalog: Mutex<Catalog>
    let metadata: ControlOwned
    /// Whether the change thread looks after the cluster, or is about to.
    let isTending = Atomic(false)
    let caretaking = Mutex(Caretaking())
    /// Producer ids that are reserved for this server and not given out.
    let producerIDs = Mutex<Range<Int64>>(0..<0)
    /// The server's gossip, and the members that it shows; `nil` where there is none.
    let gossip: (any ServerGossip)?
    let members: ServerRegistry?
    let refusedServers = RefusedServers()
    let relayTickets = RelayTickets()
    /// The server's ports for clients, once it listens.
    let clientPorts = Mutex<[ServerReport.ClientPort]>([])
    let publishedRules = Mutex(AccessRules.off)
    /// SHA-256 of the files with this server's own access rules; empty without them.
    let ruleFiles = Mutex<[UInt8]>([])
    let audit: Audit
    /// The connected clients.
    public let clients: ClientTable
    /// The committed offsets in partitions that this server leads, as coordinators told them last.
    let groupPositions = Mutex<KnownPositions>([:])
    /// The times at which records arrived before the start, until their partitions are opened.
    let savedArrivals = Mutex<[GroupID: ArrivalTimes]>([:])
    /// Counts what clients use of their quotas.
    public let usage: ClientUsage
    /// Watches the requests of clients.
    public let requests: RequestWatch
    /// The keys of the server's connections; `nil` without TLS.
    let keys = Mutex<ConnectionKeys?>(nil)

    /// The state that a controller keeps from one look after its cluster to the next.
    struct Caretaking {
        /// For how long other servers have been silent.
        var silence = SilenceClock()
        /// Plans where replicas belong.
        var planner = PlacementPlanner()
        /// When the servers' topic defaults are compared next, in milliseconds of the monotonic clock.
        var defaultsDue = Int64.min
    }

    /// Whether the server has the changes of the cluster that were made before it started.
    let hasJoined = Atomic(false)

    /// The metadata log, for the control thread alone.
    ///
    /// `@unchecked Sendable`: once the broker is open, only the single thread of the control pool
    /// accesses it.
    final class ControlOwned: @unchecked Sendable {
        let log: MetadataLog
        /// When to end the connections to removed servers, in milliseconds of the monotonic clock.
        var partingTime: Int64?
        /// Whether an error has ended the watch for committed changes.
        var isUnwatched = false
        /// Access rules that decide on this server in place of the cluster's.
        var ownRules: OwnRules?
        /// When the times at which records arrive are saved next, in milliseconds of the monotonic clock.
        var arrivalsDue: Int64?
        /// The sum of the partitions' ends when they were saved last.
        var savedArrivalEnds: Int64 = 0
        /// The version of the access rules that were published last.
        var rulesVersion: UInt64?
        /// The topic defaults that were applied last.
        var topicDefaults: TopicDefaults?

        init(_ log: MetadataLog) { self.log = log }
    }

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
        let (directory, lock) = (store.directory, store.lock)
        let observe: @Sendable (StorageEvent) -> Void = { $0.log(to: logger) }
        let journal = try directory.openJournal(
            isAlone: store.membership == nil, observe: observe)
        var identity = NodeIdentity(server: ClusterState.founder, store: store.id)
        if link != nil, let membership = store.membership {
            identity.server = membership.server
            identity.cluster = UInt64(truncatingIfNeeded: membership.cluster.rawValue)
            identity.incarnation = membership.start.incarnation
        }
        var records: [GroupID: HardStateRecord] = [:]
        for record in journal.records { records[record.group] = record }
        let threads = StorageThreads(
            settings: settings, clock: clock, identity: identity, records: records,
            lost: LostServers(try directory.readLostServers()),
            isInPlace: { [weak lock] in lock?.isInPlace ?? true }, link: link, meters: meters,
            traces: traces, observe: observe)
        let metadata: MetadataLog
        do throws(Fault) {
            metadata = try MetadataLog(
                directory, threads: threads, growthMin: settings.metadataSnapshotBytes)
        } catch {
            threads.close()
            throw error
        }
        // A server without others is judged by nobody. One that lacks events has others.
        if metadata.state.servers.count < 2, !metadata.replay.lacksEvents { threads.hold.close() }
        let broker = Broker(
            store, threads: threads, metadata: metadata, journal: journal, gossip: gossip,
            members: members, settings: settings, logger: logger)
        threads.cluster.set(metadata.state)
        broker.publishRules()
        broker.followServers(metadata.state)
        let areGroupsMoving = link == nil ? false : try GroupMove.isNeeded(in: directory)
        threads.cluster.holdGroups(areGroupsMoving)
        broker.readArrivals()
        try broker.openPartitions(metadata.state)
        broker.followDefaults()
        broker.groups.start(of: broker, areMoving: areGroupsMoving)
        if link != nil { broker.watchChanges() }
        threads.setCaretaker { [weak broker] in broker?.tendCluster($0) }
        threads.retention.open(logger: logger) { [weak broker] in
            guard let broker else { return .failure(stopping) }
            do throws(Fault) {
                return .success(try await ControllerRead(broker: broker).catchUp())
            } catch {
                return .failure(error)
            }
        }
        for missing in BatchContent.missingLibraries {
            logger.warning("\(missing)", metadata: ["restart_needed": "false"])
        }
        return broker
    }

    private init(
        _ store: ServerStore, threads: StorageThreads, metadata: MetadataLog,
        journal: HardStateJournal, gossip: (any ServerGossip)?, members: ServerRegistry?,
        settings: BrokerSettings, logger: Logger
    ) {
        self.gossip = gossip
        self.members = members
        nodeID = settings.nodeID
        directory = store.directory
        storeID = directory.storeID
        self.settings = settings
        self.logger = logger
        audit = Audit(logger)
        clients = ClientTable(clock: threads.clock)
        usage = ClientUsage(clock: threads.clock)
        requests = RequestWatch(threads.meters, threads.traces, logger: logger)
        self.store = Mutex(store)
        self.metadata = ControlOwned(metadata)
        catalog = Mutex(Catalog(cluster: metadata.state))
        control = JobPool(threadCount: 1)
        changes = JobPool(threadCount: 1)
        sharedDiskState = SharedDiskState()
        self.threads = threads
        groups = GroupCoordinator(
            GroupStorage(directory: directory, threads: threads, control: control, logger: logger),
            settings: settings.groups, snapshotSizeMin: settings.groupSnapshotBytes)
        let guardian = DiskGuardian(
            fileSystem: directory.fileSystem, directory: directory.path, settings: settings,
            state: sharedDiskState)
        logThread = LogThread.start(
            threads: threads, journal: journal, guardian: guardian, settings: settings,
            confirmsRetention: threads.link != nil)
    }

    /// Whether the disk has room.
    public var diskState: DiskState { sharedDiskState.value }

    /// The server's time.
    public var time: Timestamp { threads.clock.now }

    /// Counts and times what the server does.
    public var meters: ServerMeters { threads.meters }

    /// Whether the broker is closing, or closed.
    var isClosed: Bool { catalog.withLock { $0.isClosed } }

    static let stopping = Fault(.shuttingDown, "the server is stopping")

    /// The locked data directory, while the broker is open.
    var openStore: ServerStore {
        get throws(Fault) {
            guard let store = store.withLock({ $0 }) else { throw Self.stopping }
            return store
        }
    }

    // MARK: Stopping

    /// Refuses new work, finishes what is queued, makes everything durable and closes the files.
    ///
    /// Waiting calls fail with ``Faults/ErrorCode/shuttingDown``. Closing twice does nothing.
    public func close() async {
        let wasClosed = catalog.withLock { catalog in
            defer { catalog.isClosed = true }
            return catalog.isClosed
        }
        guard !wasClosed else { return }
        release()
        await groups.stop()
        await closeLogs()
        // The control thread refuses no job before it is closed below.
        try? await control.run { self.saveArrivals() }
        threads.queue.close()
        logThread.join()
        threads.close()
        // Its jobs wait for the control thread.
        changes.close()
        control.close()
        store.withLock { $0 = nil }
    }

    private func closeLogs() async {
        let handovers: [LogThread.Handover]
        do throws(Fault) {
            handovers = try await threads.stop(because: Self.stopping)
        } catch {
            return
        }
        let logger = logger
        let threads = threads
        await withTaskGroup { group in
            for handover in handovers {
                group.addTask {
                    do throws(Fault) {
                        try await threads.syncers.run { () throws(Fault) in
                            handover.close(because: Self.stopping)
                        }
                    } catch {
                        logger.error("a log was not closed", metadata: ["error": "\(error)"])
                    }
                }
            }
        }
    }
}

extension LogThread.Handover {
    /// Closes a log that the log thread has released, and fails its pending calls.
    func close(because fault: Fault) {
        do throws(LogError) {
            try log.replica.close()
        } catch {
            log.partition.threads.observe(.closingFailed(log.partition, error))
        }
        log.publish()
        log.abandon(fault)
    }
}
