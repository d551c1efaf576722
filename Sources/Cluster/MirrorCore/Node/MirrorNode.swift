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
/// One thread makes all calls. It calls ``endTurn()`` after each iteration of its event loop, and
/// at ``nextDeadline`` at the latest.
package final class MirrorNode {
    /// The kinds of calls between servers that ``answer(kind:payload:then:)`` handles.
    package static let callKinds: [PeerCallKind] = [
        .mirrorProbe, .mirrorReport, .mirrorRefresh, .importOffsets, .endImports,
    ]

    /// The milliseconds between two calls of ``review()`` while the cluster's state does not
    /// change.
    private static let reviewInterval: Int64 = 200
    /// The milliseconds for which a partition must keep failing before it is reported, so that a
    /// leader election causes no report.
    private static let failureReportDelay: Int64 = 3000
    /// The most failures that a server reports.
    private static let failuresMax = 20

    /// The operators' commands.
    package let commands: MirrorCommands
    /// The mirrors' metrics and failures, which are refreshed periodically.
    package private(set) var stats = MirrorStats()

    private let context: MirrorContext
    /// Passes imported offsets to this server's group coordinators.
    private let gate: ImportGate
    private var handlers = PeerHandlers()
    /// The fetcher of each mirror, in the order of the mirrors in the cluster's state.
    private var fetchers: [(mirror: Mirror, fetcher: Fetcher)] = []
    /// The controller's work on mirrors; `nil` unless this server is the controller.
    private var controller: MirrorController?
    /// When ``review()`` last ran, and which revision of the cluster's state it saw.
    private var lastReview: (time: Int64, revision: UInt64)?

    /// Creates the node of a server.
    ///
    /// - Parameter own: This server's number in its cluster.
    package init(_ host: any MirrorHost, settings: MirrorSettings, own: UInt32, hasPeers: Bool) {
        context = MirrorContext(host, settings, own: own, hasPeers: hasPeers)
        commands = MirrorCommands(context)
        gate = ImportGate(context)
        gate.register(in: &handlers)
        handlers.add(ProbeCall.self) { [context] call, _, completion in
            context.source(call.source).metadata(of: [], clusterID: nil) {
                completion($0.map { .init(clusterID: $0.clusterID) })
            }
        }
        handlers.add(MirrorReportCall.self) { [unowned self] call, _, completion in
            report(on: call.topics, then: completion)
        }
        handlers.add(RefreshCall.self) { [unowned self] call, _, completion in
            refresh(call, then: completion)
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
        if !fetchers.isEmpty, let lastReview {
            deadlines.append(lastReview.time + Self.reviewInterval)
        }
        return deadlines.min()
    }

    /// Runs the timers, and begins all work that is due.
    package func endTurn() {
        context.runTimers()
        if needsReview { review() }
        for (_, fetcher) in fetchers { fetcher.advance() }
    }

    /// Drops all callbacks; the host must not call the node afterwards.
    package func stop() {
        context.abandon()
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
                !mirror.isPaused || fetcher.copies.allSatisfy { $0.state == .inactive },
                "mirror \(mirror.name) is paused, and copies a partition")
            fetcher.checkInvariants()
        }
        gate.checkInvariants()
    }

    // MARK: Following the cluster's state

    /// Whether ``review()`` is due, because the cluster's state has changed or its interval has
    /// passed.
    private var needsReview: Bool {
        guard let lastReview else { return true }
        return lastReview.revision != context.state.revision
            || lastReview.time + Self.reviewInterval <= context.now
    }

    /// Updates the fetchers and the controller to match the cluster's state and the current
    /// leaders.
    private func review() {
        let state = context.state
        lastReview = (context.now, state.revision)
        let topics = Dictionary(grouping: state.topics.filter { $0.mirror != nil }) {
            $0.mirror?.source ?? ""
        }
        fetchers = state.mirrors.map { mirror in
            let known = fetchers.first {
                $0.mirror.name == mirror.name && $0.mirror.clusterID == mirror.clusterID
            }
            let fetcher = known?.fetcher ?? Fetcher(mirror, context)
            fetcher.updatePartitions(of: mirror, topics: topics[mirror.name] ?? [])
            return (mirror, fetcher)
        }
        let term = context.term(leading: .metadata)
        if controller?.term != term { controller = term.map { MirrorController(in: $0, context) } }
        controller?.tick(state.mirrors.map { ($0, topics[$0.name] ?? []) })
        updateStats()
    }

    /// Handles an operator's request that the controller read a source now.
    private func refresh(
        _ call: RefreshCall, then completion: @escaping Completion<RefreshCall.Response>
    ) {
        // Confirm leadership first. That proves that no newer controller had begun an offset import
        // before this request arrived.
        Steps(context.catchUp)
            .then { [context] _, next in context.host.confirmLeadership(of: .metadata, then: next) }
            .map { [self] _ throws(Fault) -> MirrorController in
                review()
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
            for copy in fetcher.copies {
                let failure = copy.failure.flatMap {
                    context.now - $0.since >= Self.failureReportDelay ? $0.reason : nil
                }
                next.add(copy, of: mirror.name, isFailing: failure != nil, at: context.wall)
                if let failure {
                    failures.append(
                        "mirror \(mirror.name) cannot copy topic \(copy.key.topic): \(failure)")
                }
            }
        }
        for note in controller?.notes ?? [] {
            switch note.finding {
            case .importAge(let milliseconds): next.importAges.append((note.mirror, milliseconds))
            case .failure(let reason):
                failures.append("mirror \(note.mirror) cannot read its source: \(reason)")
            case .surplus(let topic, _):
                failures.append(
                    "mirror \(note.mirror): topic \(topic) is promoted, but still grows at the source"
                )
            case .skipped, .refusedSetting, .groupCount: break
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
    private func report(on topics: [TopicID], then completion: @escaping Completion<MirrorReport>) {
        review()
        let wanted = Set(topics)
        let copies = fetchers.flatMap(\.fetcher.copies).filter {
            wanted.isEmpty || wanted.contains($0.topic.id)
        }
        let notes = controller?.notes ?? []
        let steps = copies.map { MirrorStep($0.group) }
        Steps { [context] next in context.host.perform(steps, then: next) }
            .map { [self] positions in
                MirrorReport(rows: rows(for: copies, at: positions), notes: notes)
            }
            .run(then: completion)
    }

    /// Builds the progress report of each partition whose log has returned its offsets.
    private func rows(for copies: [PartitionCopy], at positions: [MirrorPosition])
        -> [MirrorReport.Row]
    {
        let positions = Dictionary(positions.map { ($0.group, $0) }) { first, _ in first }
        return copies.compactMap { copy in
            guard let position = positions[copy.group] else { return nil }
            let missed = position.mark?.missed ?? Offset.zero..<Offset.zero
            return MirrorReport.Row(
                group: copy.group, term: position.term, start: position.start.rawValue,
                lastStableOffset: position.lastStableOffset.rawValue,
                end: position.highWatermark.rawValue,
                missed: missed.lowerBound.rawValue..<missed.upperBound.rawValue,
                sourceEnd: copy.clock.sourceEnd?.rawValue,
                lag: copy.lag(at: context.wall, storedTime: position.caughtUpTime), isSealed: position.isSealed,
                failure: copy.failure?.reason ?? "")
        }
    }
}
