// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
package import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// Runs all mirror work of one server: copying, imports of committed offsets, and operators'
/// commands.
///
/// One thread makes all calls. That thread calls ``endTurn()`` after each iteration of its event
/// loop, and at ``nextDeadline`` at the latest.
package final class MirrorNode {
    /// The kinds of calls between servers that ``answer(kind:payload:then:)`` handles.
    package static let callKinds: [PeerCallKind] = [
        .mirrorProbe, .mirrorReport, .mirrorRefresh, .importOffsets, .endImports,
        .mirrorPositions, .inheritPositions,
        .mirrorTransactions, .commitHabits,
    ]

    /// The milliseconds between two calls of ``applyClusterState()`` while the cluster's state does
    /// not change.
    private static let updateInterval: Int64 = 200
    /// The milliseconds for which a partition must keep failing before the failure is reported.
    ///
    /// The delay keeps an ordinary leader election from being reported.
    private static let failureReportDelay: Int64 = 3000
    /// The most failures that a server reports.
    private static let failuresMax = 20

    /// The operators' commands.
    package let commands: MirrorCommands
    /// The mirrors' metrics and failures, which are refreshed periodically.
    package private(set) var stats = MirrorStats()

    private let context: MirrorContext
    /// Passes imported offsets to this server's group coordinators.
    private let importHandler: OffsetImportHandler
    private let habitCopier: CommitHabitCopier
    private var handlers = PeerHandlers()
    /// The fetcher of each mirror, in the order of the mirrors in the cluster's state.
    private var fetchers: [(mirror: Mirror, fetcher: MirrorFetcher)] = []
    /// The controller's work on mirrors; `nil` unless this server is the controller.
    private var controller: MirrorController?
    /// When ``applyClusterState()`` last ran, and which revision of the cluster's state it saw.
    private var lastUpdate: (time: Int64, revision: UInt64)?

    /// Creates the node of a server.
    ///
    /// - Parameter ownServer: This server's number in its cluster.
    package init(
        _ host: any MirrorHost, settings: MirrorSettings, ownServer: UInt32, hasPeers: Bool
    ) {
        context = MirrorContext(host, settings, ownServer: ownServer, hasPeers: hasPeers)
        commands = MirrorCommands(context)
        importHandler = OffsetImportHandler(context)
        habitCopier = CommitHabitCopier(context)
        importHandler.register(in: &handlers)
        habitCopier.register(in: &handlers)
        PositionHandler(context: context).register(in: &handlers)
        handlers.add(ProbeSourceCall.self) { [context] call, _, completion in
            context.sourceClient(call.source).readMetadata(of: [], clusterID: nil) {
                completion($0.map { .init(clusterID: $0.clusterID) })
            }
        }
        handlers.add(MirrorReportCall.self) { [unowned self] call, _, completion in
            reportProgress(of: call.topics, then: completion)
        }
        handlers.add(MirrorTransactionsCall.self) { [unowned self] _, _, completion in
            let groups = fetchers.flatMap(\.fetcher.copiers).map(\.group)
            MirrorTransactionsCall.answer(for: groups, in: context, then: completion)
        }
        handlers.add(RefreshMirrorCall.self) { [unowned self] call, _, completion in
            handleRefresh(call, then: completion)
        }
    }

    /// Answers a call from any server, including this server.
    package func answer(
        kind: UInt16, payload: [UInt8], then completion: @escaping Completion<[UInt8]>
    ) {
        handlers.answer(kind, payload, from: PeerCaller(), then: completion)
    }

    /// The time at which ``endTurn()`` must be called even if no input arrives; `nil` if no work is
    /// scheduled.
    package var nextDeadline: Int64? {
        var deadlines = fetchers.compactMap(\.fetcher.wakeTime)
        if let timer = context.nextDeadline { deadlines.append(timer) }
        if !fetchers.isEmpty, let lastUpdate {
            deadlines.append(lastUpdate.time + Self.updateInterval)
        }
        return deadlines.min()
    }

    /// Runs the timers, and begins all work that is due.
    package func endTurn() {
        context.runTimers()
        if needsUpdate { applyClusterState() }
        for (_, fetcher) in fetchers { fetcher.beginDueRequests() }
    }

    /// Drops all callbacks; the host must not call the node afterwards.
    package func stop() {
        context.dropCallbacks()
        fetchers = []
        controller = nil
    }

    /// Checks the invariants that hold after ``endTurn()``; the simulator calls it each time.
    package func checkInvariants() {
        precondition(
            fetchers.map(\.mirror) == context.state.mirrors,
            "the fetchers do not match the mirrors in the cluster's state")
        for (mirror, fetcher) in fetchers {
            precondition(
                !mirror.isPaused || fetcher.copiers.allSatisfy { $0.state == .inactive },
                "mirror \(mirror.name) is paused, and copies a partition")
            fetcher.checkInvariants()
        }
        importHandler.checkInvariants()
    }

    // MARK: Following the cluster's state

    /// Whether the cluster's state has changed, or `updateInterval` has passed, since the last
    /// update.
    private var needsUpdate: Bool {
        guard let lastUpdate else { return true }
        return lastUpdate.revision != context.state.revision
            || lastUpdate.time + Self.updateInterval <= context.now
    }

    /// Updates the fetchers and the controller to match the cluster's state and the current
    /// leaders.
    private func applyClusterState() {
        let state = context.state
        lastUpdate = (context.now, state.revision)
        let topics = Dictionary(grouping: state.topics.filter { $0.mirror != nil }) {
            $0.mirror?.source ?? ""
        }
        fetchers = state.mirrors.map { mirror in
            let known = fetchers.first {
                $0.mirror.name == mirror.name && $0.mirror.clusterID == mirror.clusterID
            }
            let fetcher = known?.fetcher ?? MirrorFetcher(mirror, context)
            fetcher.updatePartitions(of: mirror, topics: topics[mirror.name] ?? [])
            return (mirror, fetcher)
        }
        let term = context.term(leading: .metadata)
        if controller?.term != term { controller = term.map { MirrorController(in: $0, context) } }
        controller?.tick(state.mirrors.map { ($0, topics[$0.name] ?? []) })
        habitCopier.tick(state.mirrors)
        updateStats()
    }

    /// Makes the controller read a source's topics or committed offsets now, for an operator.
    private func handleRefresh(
        _ call: RefreshMirrorCall, then completion: @escaping Completion<RefreshMirrorCall.Response>
    ) {
        // Confirm first that this server is still the controller. Then no newer controller can have
        // begun an offset import before this request arrived.
        Steps(context.catchUpWithMetadata)
            .then { [context] _, next in context.host.confirmLeadership(of: .metadata, then: next) }
            .map { [self] _ throws(Fault) -> MirrorController in
                applyClusterState()
                guard let controller else { throw Proposals.noController }
                return controller
            }
            .then { controller, next throws(Fault) in try controller.refresh(call, then: next) }
            .run(then: completion)
    }

    // MARK: Reports

    private func updateStats() {
        var next = MirrorStats()
        var failures: [String] = []
        for (mirror, fetcher) in fetchers {
            for copier in fetcher.copiers {
                let failure = copier.failure.flatMap {
                    context.now - $0.since >= Self.failureReportDelay ? $0.reason : nil
                }
                next.add(copier, of: mirror.name, isFailing: failure != nil, at: context.wallTime)
                if let failure {
                    failures.append(
                        "mirror \(mirror.name) cannot copy topic \(copier.key.topic): \(failure)")
                }
            }
        }
        for entry in controller?.findings ?? [] {
            switch entry.finding {
            case .importAge(let milliseconds): next.importAges.append((entry.mirror, milliseconds))
            case .failure(let reason):
                failures.append("mirror \(entry.mirror) cannot read its source: \(reason)")
            case .grownAfterPromotion(let topic, _):
                failures.append(
                    "mirror \(entry.mirror): topic \(topic) is promoted, but still grows at the source"
                )
            case .notCopied, .refusedSetting, .groupCount, .expectedCommit, .unobservedCommits:
                break
            }
        }
        next.failures = Array(Set(failures).sorted().prefix(Self.failuresMax))
        for failure in next.failures where !stats.failures.contains(failure) {
            context.host.log(
                ControlLogLine(
                    level: .warning, message: "a mirror has a problem", fields: ["problem": failure]
                ))
        }
        stats = next
    }

    /// Reports the progress of the mirrored partitions that this server leads.
    ///
    /// - Parameter topics: The topics to report on; all topics if empty.
    private func reportProgress(
        of topics: [TopicID], then completion: @escaping Completion<MirrorReport>
    ) {
        applyClusterState()
        let wanted = Set(topics)
        let copiers = fetchers.flatMap(\.fetcher.copiers).filter {
            wanted.isEmpty || wanted.contains($0.topic.id)
        }
        let findings = controller?.findings ?? []
        let steps = copiers.map { MirrorStep($0.group) }
        Steps { [context] next in context.host.performOnLogs(steps, then: next) }
            .map { [self] positions in
                MirrorReport(partitions: progress(for: copiers, at: positions), findings: findings)
            }
            .run(then: completion)
    }

    /// Builds the progress report of each partition whose log has returned its offsets.
    private func progress(for copiers: [PartitionCopier], at positions: [MirrorPosition])
        -> [MirrorReport.PartitionProgress]
    {
        let positions = Dictionary(positions.map { ($0.group, $0) }) { first, _ in first }
        return copiers.compactMap { copier in
            guard let position = positions[copier.group] else { return nil }
            let missed = position.mark?.missed ?? Offset.zero..<Offset.zero
            return MirrorReport.PartitionProgress(
                group: copier.group, term: position.term,
                logStartOffset: position.firstCopiedOffset.rawValue,
                lastStableOffset: position.lastStableOffset.rawValue,
                highWatermark: position.highWatermark.rawValue,
                missedOffsets: missed.lowerBound.rawValue..<missed.upperBound.rawValue,
                sourceEnd: copier.sourceEnd(beyond: position.end)?.rawValue,
                lag: copier.lag(at: context.wallTime, storedTime: position.caughtUpTime),
                isSealed: position.isSealed,
                failure: copier.failure?.reason ?? "")
        }
    }
}
