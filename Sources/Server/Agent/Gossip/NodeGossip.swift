// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Logging
internal import Membership
internal import Meters
internal import Records
internal import SerfCore
internal import SerfWire
internal import Synchronization

/// Runs a node's Serf member, and copies its events to the ``ServerRegistry``.
///
///     SerfNode ──events──▶ follow ──▶ ServerRegistry ──▶ services, clients
///        ▲
///        └── calls of operators, through ServerGossip
///
/// Gossip ends before the node if an operator makes it leave, or if another member has its name.
/// The node then continues without it, and ``status`` has the reason. Any task may call.
final class NodeGossip: Sendable {
    enum Phase: Sendable {
        case starting
        case running(SerfNode)
        case left
        case failed(String)
    }

    private struct State {
        var phase = Phase.starting
        var address = ""
        /// The address that gossip listens on, once it has started.
        var bound: ListenAddress?
        /// Whether the Serf node was asked to end.
        var isLeaving = false
        /// The task that runs the Serf node until its end.
        var task: Task<Void, Never>?
    }

    /// The name among the members.
    let name: String
    private let plan: GossipPlan
    private let registry: ServerRegistry
    private let clock: BrokerClock
    private let metrics: MeterRegistry
    private let logger: Logger
    private let state = Mutex(State())

    /// Gossip that has not started.
    init(
        _ plan: GossipPlan, registry: ServerRegistry, clock: BrokerClock, metrics: MeterRegistry,
        logger: Logger
    ) {
        name = plan.settings.name
        self.plan = plan
        self.registry = registry
        self.clock = clock
        self.metrics = metrics
        self.logger = logger
    }

    // MARK: Lifecycle

    /// Publishes tags; the first time, also starts to gossip and contacts the seeds.
    ///
    /// - Returns: The address that gossip listens on.
    /// - Throws: ``Faults/ErrorCode/addressInUse``, ``Faults/ErrorCode/invalidValue``.
    func publish(_ tags: [String: String]) async throws(Fault) -> ListenAddress {
        if let bound {
            replaceTags(by: tags)
            return bound
        }
        return try await start(tags)
    }

    private func start(_ tags: [String: String]) async throws(Fault) -> ListenAddress {
        var settings = plan.settings
        settings.tags = tags
        let serf = SerfNode(settings, logger: logger, metricsFactory: metrics)
        let events = serf.events()
        do throws(MembershipError) {
            try await serf.start()
            let bound = try await serf.boundEndpoint
            let local = try await serf.localMember
            let address = ListenAddress(host: settings.bindHost, port: Int(bound.port))
            begin(serf, events, on: address, address: "\(local.endpoint)")
            return address
        } catch {
            await serf.close()
            throw Fault(error, startingOn: settings)
        }
    }

    /// Replaces the tags of the running Serf node.
    private func replaceTags(by tags: [String: String]) {
        // Gossip that has ended said why in the log.
        guard case .running(let serf) = phase else { return }
        // Unstructured: the broadcast takes a while, and the server does not depend on its end.
        Task {
            do throws(MembershipError) {
                try await serf.setTags(tags)
            } catch {
                logger.warning(
                    "the other servers may not have received this server's addresses yet",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    private func begin(
        _ serf: SerfNode, _ events: SerfNodeEvents, on bound: ListenAddress, address: String
    ) {
        state.withLock { state in
            state.bound = bound
            state.address = address
            state.phase = .running(serf)
            // Unstructured: the task lasts as long as the Serf node, not as long as the starting
            // task.
            state.task = Task {
                await withDiscardingTaskGroup { group in
                    group.addTask { await self.follow(events, of: serf) }
                    do {
                        try await serf.run()
                        self.ended(nil)
                    } catch {
                        self.ended(error)
                    }
                }
                // From here on, no event of the Serf node can reach the registry.
                self.forgetOthers()
            }
        }
    }

    /// Leaves the cluster, then ends gossip; after the time limit, ends it without notice.
    ///
    /// Returns at once; ``finish()`` waits for the end.
    func beginLeaving(within limit: Duration) {
        guard let serf = leavingNode() else { return }
        // Unstructured: the caller is a signal's handler, which cannot wait.
        Task {
            await withTaskGroup { group in
                group.addTask {
                    do throws(MembershipError) {
                        try await serf.leave()
                    } catch {
                        self.logger.warning(
                            "the other members may not have been notified that this server is leaving",
                            metadata: ["error": "\(error)"])
                    }
                }
                group.addTask {
                    // Cancelled early once the node has left.
                    try? await Task.sleep(for: limit)
                }
                await group.next()
                group.cancelAll()
                await serf.close()
            }
        }
    }

    /// Ends gossip without notice, as a crash would: the others see the server as failed.
    func cut() async {
        guard let serf = leavingNode() else { return await finish() }
        await serf.close()
        await finish()
    }

    /// Returns once gossip has ended.
    func finish() async {
        await state.withLock { $0.task }?.value
    }

    /// Notes that the end is wanted, and returns the Serf node if one runs.
    private func leavingNode() -> SerfNode? {
        state.withLock { state in
            state.isLeaving = true
            return if case .running(let serf) = state.phase { serf } else { nil }
        }
    }

    private func ended(_ error: (any Error)?) {
        let detail =
            (error as? MembershipError)?.message ?? error.map { "\($0)" } ?? "it was closed"
        let wasWanted = state.withLock { state in
            state.phase = state.isLeaving ? .left : .failed(detail)
            return state.isLeaving
        }
        guard !wasWanted else { return }
        logger.error(
            "gossip has stopped; the server continues without membership information",
            metadata: [
                "reason": "\(detail)", "err_code": "\(ErrorCode.gossipNotRunning.text)",
            ])
    }

    // MARK: Events

    private func follow(_ events: SerfNodeEvents, of serf: SerfNode) async {
        await readAll(of: serf)
        for await event in events {
            switch event {
            case .event(let event):
                let (now, wall) = (SerfNode.now, clock.wall().rawValue)
                for event in event.memberEvents({ ClusterMember($0, now: now, wall: wall) }) {
                    registry.apply(event)
                }
            case .missed(let count):
                logger.notice(
                    "membership events were missed; reloading the member list",
                    metadata: ["missed": "\(count)"])
                await readAll(of: serf)
            }
        }
    }

    private func readAll(of serf: SerfNode) async {
        do throws(MembershipError) {
            let members = try await serf.members
            let (now, wall) = (SerfNode.now, clock.wall().rawValue)
            registry.replace(with: members.map { ClusterMember($0, now: now, wall: wall) })
        } catch {
            // The Serf node has ended, which `ended` handles.
        }
    }

    /// Contacts seeds once, and returns the members that are known then.
    ///
    /// The registry has them a moment later.
    func meet(_ seeds: [String]) async -> [ClusterMember] {
        // Seeds that do not answer add no members, and gossip goes on asking them.
        _ = try? await join(seeds, replayEvents: false)
        // Gossip that has ended knows no members.
        let members = (try? await serf().members) ?? []
        let (now, wall) = (SerfNode.now, clock.wall().rawValue)
        return members.map { ClusterMember($0, now: now, wall: wall) }
    }

    /// Removes the other members from the registry, since nothing watches them any more.
    ///
    /// This server stays, marked as left or failed.
    private func forgetOthers() {
        guard var local = registry.directory.member(name) else {
            return registry.replace(with: [])
        }
        local.status = if case .left = phase { .left } else { .failed }
        local.since = clock.wall().rawValue
        registry.replace(with: [local])
    }

    // MARK: State

    private var phase: Phase { state.withLock { $0.phase } }

    /// The present status of gossip.
    var status: GossipStatus {
        let (phase, address) = state.withLock { ($0.phase, $0.address) }
        var status = GossipStatus(
            state: .running, name: name, address: address, isEncrypted: plan.isEncrypted,
            cluster: plan.cluster)
        status.lacksSeeds = plan.lacksSeeds
        switch phase {
        case .running: break
        case .starting: status.state = .starting
        case .left: status.state = .left
        case .failed(let detail):
            status.state = .failed
            status.detail = detail
        }
        return status
    }

    /// The address that gossip listens on; `nil` before it has started.
    var bound: ListenAddress? { state.withLock { $0.bound } }

    /// The running Serf node.
    ///
    /// - Throws: ``Faults/ErrorCode/gossipNotRunning`` if none runs.
    func serf() throws(Fault) -> SerfNode {
        guard case .running(let serf) = phase else { throw status.fault }
        return serf
    }

    /// Leaves the cluster at an operator's request; the server continues.
    func leaveForGood() async throws(Fault) {
        let serf = try serf()
        state.withLock { $0.isLeaving = true }
        do throws(MembershipError) {
            try await serf.leave()
        } catch {
            await serf.close()
            throw Fault(error)
        }
        await finish()
    }
}
