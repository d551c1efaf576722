// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import CommitLog
package import Completions
package import Faults
package import HostCore
package import Records
package import Replication

/// The control plane of one server.
///
/// ```
///                        ┌───────── ControlNode ─────────┐
///  requests, peer calls ─▶│ proposals, controller,        │──▶ appends to the metadata log
///  committed events ─────▶│ reconciler, admission,        │──▶ commands to replicas, catalog updates
///  connections, reports ─▶│ recovery                      │──▶ peer calls, notifications, replies
///                        └───────────────────────────────┘
/// ```
///
/// The node only makes decisions. A runtime, which is the server's control thread or the simulator,
/// drives the node. The runtime does all I/O except for the small files of the data directory, and
/// never blocks on another server.
///
/// In each turn of its event loop, the runtime first sets ``now`` and calls
/// ``applyCommittedEvents(_:)``. It then passes in inputs and requests, and performs the outputs of
/// ``endTurn()`` in order.
package final class ControlNode {
    /// An operation that another thread submits to the control node.
    ///
    /// The operation reports only success or failure.
    package typealias Operation =
        @Sendable (ControlNode, @escaping Completion<Void>) throws(Fault) -> Void

    /// Creates, grows, configures and deletes topics.
    package let topics: TopicChanges
    /// Changes the cluster's topic defaults.
    package let defaults: DefaultsChanges
    /// Drains and removes servers, and rebalances partitions.
    package let servers: ServerChanges
    /// Reassigns single partitions.
    package let moves: PartitionMoves
    /// Sets replication throttles.
    package let throttles: ThrottleChanges
    /// Changes the settings of consumer groups and share groups.
    package let groups: GroupChanges
    /// Commits changes of the schema registry.
    package let schemas: SchemaChanges
    /// Changes access rules, users and quotas.
    package let access: AccessChanges
    /// Transfers the leadership of partitions.
    package let leaders: LeaderChanges
    /// Delays this server's shutdown until no Raft majority depends on the server.
    package let shutdown: ShutdownGate
    /// Joins this server to its cluster each time the server starts.
    package let joiner: ClusterJoiner
    /// Recovers a cluster that has permanently lost a majority.
    package let recovery: MajorityRecovery
    package let producerIDs: ProducerIDs
    /// Commits events to the metadata log.
    package let proposals: Proposals
    /// Handles an operator's requests to restore data from the bucket.
    package let restores: RestoreChanges
    /// Checks the log data in the bucket at an operator's request.
    package let verifier: ArchiveVerifier
    /// Lists the clusters in the bucket and their restore points.
    package let points: RestorePointCatalog
    /// Handles an operator's requests that concern the data of other clusters in the same bucket.
    package let folders: BucketFolderChanges
    /// Replaces or abandons a lost bucket.
    package let buckets: BucketChanges
    /// Adds, changes and removes mirrors of other clusters.
    package let mirrors: MirrorChanges

    private let context: ControlContext
    private let metadata: MetadataLog
    /// Tracks which servers this server connects to or refuses.
    private let peers: PeerTracker
    private let featureGate: FeatureGate
    private let configuredDefaults: ConfiguredDefaults
    /// Opens, configures and removes local replicas so that they match the cluster state.
    private let reconciler: ReplicaReconciler
    /// Runs the cluster's periodic maintenance; most tasks run only on the controller.
    private let controller: Controller
    /// Delays retention and compaction until this server has the latest topic settings.
    private let retention: RetentionGate
    /// Decides when a damaged replica may be stopped and rebuilt.
    private let rebuilds: RebuildGate
    /// Tells other servers of this server's leaderships, disk space and clock.
    private let announcer: StatusAnnouncer
    /// Asks other servers which partitions an unreachable server leads.
    private let relay: LeaderRelay
    /// Decides whether this server may write to its bucket.
    private let bucketMonitor: BucketMonitor
    /// Creates restore points periodically.
    private let pointCreator: RestorePointCreator
    /// Checks in the background that the bucket still has the uploaded log data.
    private let audit: ArchiveAudit
    /// Carries out restores from the bucket.
    private let restorer: Restorer
    /// The handlers of calls from servers, by kind of call.
    private var handlers = PeerHandlers()

    /// For each unanswered request, by request number, a callback that fails the request.
    private var pendingRequests: [UInt64: (Fault) -> Void] = [:]
    /// The error with which the node was stopped; `nil` while it runs.
    private var stopFault: Fault?
    /// When the periodic work is next due, in milliseconds of the monotonic clock.
    private var nextTick: Int64

    /// The maximum number of unanswered requests; further requests fail as overloaded.
    private static let requestsMax = 10_000
    /// Milliseconds between two ticks, which run the periodic work of all parts.
    private static let tickInterval: Int64 = 1000

    /// Creates the node, and applies the metadata log as far as the log is known to be committed.
    ///
    /// The first outputs of the new node open the server's replicas.
    ///
    /// - Throws: If the data directory cannot be accessed, or an event cannot be applied.
    package init(
        _ settings: ControlSettings, directory: DataDirectory, metadata snapshot: LogSnapshot,
        now: NodeTime, seed: UInt64
    ) throws(Fault) {
        context = ControlContext(
            settings, directory: directory, deletions: try TopicDeletionCount(in: directory),
            now: now, seed: seed)
        metadata = MetadataLog(context)
        featureGate = try FeatureGate(context)
        peers = try PeerTracker(context)
        proposals = Proposals(context, metadata, peers)
        reconciler = ReplicaReconciler(context)
        topics = TopicChanges(context, proposals, featureGate)
        defaults = DefaultsChanges(context, proposals, metadata, featureGate)
        configuredDefaults = ConfiguredDefaults(context, proposals, metadata, featureGate)
        servers = ServerChanges(context, proposals)
        moves = PartitionMoves(context, servers, featureGate)
        throttles = ThrottleChanges(context, proposals, featureGate)
        groups = GroupChanges(proposals, featureGate)
        schemas = SchemaChanges(context, proposals, metadata, featureGate)
        access = AccessChanges(proposals, featureGate)
        shutdown = ShutdownGate(context)
        leaders = LeaderChanges(context, shutdown)
        controller = Controller(context, proposals, metadata, peers, defaults)
        joiner = ClusterJoiner(context, proposals, featureGate, configuredDefaults)
        bucketMonitor = BucketMonitor(context, proposals, metadata, featureGate)
        pointCreator = RestorePointCreator(context, proposals, metadata, bucketMonitor)
        let checks = ArchiveChecks(context, proposals, featureGate)
        audit = ArchiveAudit(context, metadata, bucketMonitor, checks)
        verifier = ArchiveVerifier(context, bucketMonitor, checks)
        restorer = Restorer(context, proposals, metadata, bucketMonitor, reconciler, featureGate)
        restores = RestoreChanges(context, proposals, bucketMonitor, featureGate)
        points = RestorePointCatalog(context: context)
        let ownership = OwnershipProposals(proposals: proposals, gate: featureGate)
        folders = BucketFolderChanges(context, bucketMonitor, ownership)
        buckets = BucketChanges(context, bucketMonitor, ownership, topics, defaults)
        mirrors = MirrorChanges(context, proposals, featureGate)
        recovery = MajorityRecovery(context, proposals, metadata, peers)
        producerIDs = ProducerIDs(context, proposals, featureGate)
        retention = RetentionGate(context, proposals)
        rebuilds = RebuildGate(context)
        announcer = StatusAnnouncer(context)
        relay = LeaderRelay(context, metadata)
        nextTick = now.milliseconds

        proposals.register(in: &handlers)
        defaults.register(in: &handlers)
        leaders.register(in: &handlers)
        shutdown.register(in: &handlers)
        recovery.register(in: &handlers)
        rebuilds.register(in: &handlers)
        relay.register(in: &handlers)
        pointCreator.register(in: &handlers)
        checks.register(in: &handlers)
        buckets.register(in: &handlers)
        ServerAdmission(context, proposals).register(in: &handlers)
        try start(from: snapshot)
    }

    private func start(from snapshot: LogSnapshot) throws(Fault) {
        if let failure = metadata.apply(snapshot).failure { throw failure }
        if snapshot.highWatermark > snapshot.logStartOffset {
            do throws(LogError) {
                let last = Offset(snapshot.highWatermark.rawValue - 1)
                context.termAtStart = try snapshot.term(at: last) ?? .zero
            } catch {
                throw Fault(error, of: "the metadata log")
            }
        }
        try peers.checkIdentity()
        featureGate.recordClusterLevel()
        peers.connectToMembers()
        try configuredDefaults.start()
        try reconciler.start()
        throttles.updateCopyRate()
    }

    /// The current time, which the runtime sets at the start of each event-loop turn.
    package var now: NodeTime {
        get { context.now }
        set { context.now = newValue }
    }

    /// The server's knowledge of its cluster.
    package var view: ClusterView { context.view }

    /// The offset of the next record of the metadata log to apply.
    package var nextOffset: Offset { metadata.nextOffset }

    /// The timestamp of the last applied record of the metadata log.
    package var lastEventTime: Timestamp? { metadata.lastTime }

    /// Whether earlier events are missing from this server's metadata log, so that the cluster
    /// state is incomplete until the next snapshot.
    package var lacksEvents: Bool { metadata.lacksEvents }

    /// Whether this server is the only server, so that no peer can have newer data.
    package var isAlone: Bool { context.state.servers.count < 2 && !metadata.lacksEvents }

    /// Milliseconds from ``now`` until the next timer is due.
    ///
    /// The runtime may sleep for this long unless an input arrives.
    package var idleMilliseconds: Int64 {
        max(0, min(nextTick, context.nextDeadline ?? .max) - now.milliseconds)
    }

    // MARK: Inputs

    /// Applies the newly committed metadata events, and updates the connections, replicas and other
    /// parts to match.
    ///
    /// After a read error, which may be transient, the next call tries again.
    package func applyCommittedEvents(_ snapshot: LogSnapshot) {
        guard stopFault == nil else { return }
        let events = metadata.applyAndLogFailures(snapshot)
        guard !events.isEmpty else { return }
        featureGate.recordClusterLevel()
        if peers.updateConnections(after: events) { nextTick = now.milliseconds }
        reconciler.reconcile(after: events)
        throttles.updateCopyRate()
        bucketMonitor.updateUploadPermit()
        audit.handleStateChange()
        pointCreator.handleStateChange()
        restorer.tick()
    }

    /// Handles a response to an earlier output, or a change that the runtime has observed.
    package func receive(_ input: ControlInput) {
        guard stopFault == nil else { return }
        guard case .observed(let change) = input else { return context.deliverResponse(input) }
        announcer.announce(change)
        context.updateView(change)
        if case .disconnected = change { relay.schedulePoll() }
        guard case .report(let report) = change else { return }
        switch report {
        case .metadataLeadership(let leadership): metadata.leadership = leadership
        case .reassignmentsCompleted(let groups): controller.completeReassignments(groups)
        case .targetsUnconfirmed(let targets): controller.confirmMemberChanges(targets)
        case .expired(let records): retention.deleteAfterCatchUp(records)
        case .compactionPlanned(let pass): retention.compactAfterCatchUp(pass)
        case .rebuildsNeeded(let replicas): rebuilds.handleDamagedReplicas(replicas)
        case .suspectArchives(let archives): audit.checkSuspectArchives(archives)
        case .transferEnded(let group): leaders.recordTransferEnd(of: group)
        case .failed(let fault): context.failure = fault
        case .leader, .elected, .inSync, .metadataVoters, .diskIsFull, .capacity:
            break
        }
    }

    /// Runs an operation for a client or another server, and tracks it until it completes.
    ///
    /// - Parameter reply: Called once, when the runtime performs a ``ControlOutput/reply(_:)``.
    package func request<Value>(
        _ operation: (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void,
        reply: @escaping Completion<Value>
    ) {
        let number = context.newCorrelationID().number
        pendingRequests[number] = { [unowned self] fault in
            finishRequest(number, with: .failure(fault), reply: reply)
        }
        do throws(Fault) {
            if let stopFault { throw stopFault }
            guard pendingRequests.count <= Self.requestsMax else {
                throw Fault(
                    .overloaded,
                    "too many pending administrative requests: the limit is \(Self.requestsMax)")
            }
            try operation(self) { [unowned self] result in
                finishRequest(number, with: result, reply: reply)
            }
        } catch {
            finishRequest(number, with: .failure(error), reply: reply)
        }
    }

    /// Queues the reply to a request, unless the request has finished already.
    private func finishRequest<Value>(
        _ number: UInt64, with result: Result<Value, Fault>, reply: @escaping Completion<Value>
    ) {
        guard pendingRequests.removeValue(forKey: number) != nil else { return }
        context.outputs.append(.reply { reply(result) })
    }

    /// Handles a peer call from a server.
    ///
    /// A call of an unknown kind fails with ``Faults/ErrorCode/invalidArgument``.
    package func answer(
        kind: UInt16, payload: [UInt8], from caller: PeerCaller,
        reply: @escaping Completion<[UInt8]>
    ) {
        request({ $0.handlers.answer(kind, payload, from: caller, then: $1) }, reply: reply)
    }

    /// Allows the internal log of the consumer groups to be replicated to other servers.
    ///
    /// A former standalone server calls this once it has copied its consumer groups into that log.
    package func allowGroupLogMoves() { reconciler.allowGroupLogMoves() }

    /// Fails all requests, and ignores further inputs.
    package func stop(because fault: Fault) {
        stopFault = fault
        for number in pendingRequests.keys.sorted() { pendingRequests[number]?(fault) }
        context.dropPendingCallbacks()
        proposals.dropQueuedProposals()
    }

    // MARK: Turns

    /// Begins an event-loop turn by applying the events committed since the previous turn.
    ///
    /// The runtime performs the returned outputs before it passes in the turn's inputs. The outputs
    /// give the network layer the latest list of servers. The inputs include calls from other
    /// servers, whose senders are checked against that list.
    ///
    /// Performing the outputs can be slow, so the runtime also passes in the inputs that arrive
    /// during that work. Otherwise a request could time out although its response has arrived.
    package func beginTurn(following snapshot: LogSnapshot) -> [ControlOutput] {
        applyCommittedEvents(snapshot)
        return takeOutputs()
    }

    /// Runs the timers that are due, and ends the event-loop turn.
    ///
    /// - Returns: The actions that the runtime must perform, in order.
    package func endTurn() -> [ControlOutput] {
        if stopFault == nil {
            if now.milliseconds >= nextTick { tick() }
            // The loop terminates. Each iteration runs a waiting callback or starts a queued
            // proposal, and only inputs add more callbacks and proposals.
            while context.resumeWaits() || proposals.startNextProposal() {}
            announcer.updateLeaderPolicy()
            announcer.announceClockJump()
        }
        return takeOutputs()
    }

    private func takeOutputs() -> [ControlOutput] {
        defer { context.outputs = [] }
        return context.outputs
    }

    /// Checks the invariants that hold after each event-loop turn.
    package func checkInvariants() {
        guard stopFault == nil else { return }
        reconciler.checkInvariants()
        producerIDs.checkInvariants()
        shutdown.checkInvariants()
        bucketMonitor.checkInvariants()
        pointCreator.checkInvariants()
        audit.checkInvariants()
        restorer.checkInvariants()
    }

    private func tick() {
        nextTick = now.milliseconds + Self.tickInterval
        featureGate.recordClusterLevel()
        peers.tick()
        announcer.tick()
        relay.poll()
        controller.tick()
        joiner.tick()
        configuredDefaults.tick()
        bucketMonitor.tick()
        pointCreator.tick()
        audit.tick()
        restorer.tick()
    }
}
