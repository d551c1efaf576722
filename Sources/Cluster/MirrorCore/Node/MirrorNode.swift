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

/// The mirrors of one server.
///
/// One thread makes all calls, and ends each turn with ``endTurn()``, at ``nextDeadline`` at the latest.
package final class MirrorNode {
    /// The kinds of the calls that ``answer(kind:payload:then:)`` takes.
    package static let callKinds: [PeerCallKind] = [
        .mirrorProbe, .mirrorReport, .mirrorRefresh, .importOffsets, .endImports,
    ]

    /// The milliseconds between two looks at the cluster's state and the leaders.
    private static let reviewInterval: Int64 = 200
    /// The milliseconds for which a partition fails before that is reported: elections take less.
    private static let patience: Int64 = 3000
    /// The most failures that a server reports.
    private static let failuresMax = 20

    /// The requests of operators.
    package let commands: MirrorCommands
    /// The state at the last review.
    package private(set) var figures = MirrorFigures()

    private let context: MirrorContext
    private let gate: ImportGate
    private var handlers = PeerHandlers()
    /// By the name of the mirror.
    private var fetchers: [(mirror: Mirror, fetcher: Fetcher)] = []
    private var controller: MirrorController?
    private var reviewed: (time: Int64, revision: UInt64)?

    /// - Parameter own: This server's number.
    package init(_ host: any MirrorHost, settings: MirrorSettings, own: UInt32, hasPeers: Bool) {
        context = MirrorContext(host, settings, own: own, hasPeers: hasPeers)
        (commands, gate) = (MirrorCommands(context), ImportGate(context))
        gate.register(in: &handlers)
        handlers.add(ProbeCall.self) { [context] call, _, completion in
            context.source(call.source).layout(of: [], clusterID: nil) {
                completion($0.map { .init(clusterID: $0.clusterID) })
            }
        }
        handlers.add(MirrorReportCall.self) { [unowned self] call, _, completion in
            report(on: call.topics, then: completion)
        }
        handlers.add(RefreshCall.self) { [unowned self] call, _, completion in
            // No round of a later controller has begun before this request.
            let confirmed = step(of: completion) { [self] (_: Void) throws(Fault) in
                review()
                guard let controller else { throw Proposals.noController }
                try controller.refresh(call, then: completion)
            }
            context.catchUp(
                then: step(of: completion) { [context] _ in
                    context.host.confirmLeadership(of: .metadata, then: confirmed)
                })
        }
    }

    /// Answers a call of a server.
    package func answer(
        kind: UInt16, payload: [UInt8], then completion: @escaping Completion<[UInt8]>
    ) {
        handlers.answer(kind, payload, from: PeerCaller(), then: completion)
    }

    /// The time of the next turn, if nothing happens before; `nil` while the cluster has no mirror.
    package var nextDeadline: Int64? {
        let review = fetchers.isEmpty ? nil : reviewed.map { $0.time + Self.reviewInterval }
        return ([context.nextDeadline, review] + fetchers.map(\.fetcher.wakeTime)).compactMap(
            \.self
        ).min()
    }

    /// Runs the timers, and begins all work that is due.
    package func endTurn() {
        context.runTimers()
        if reviewed.map({
            $0.time + Self.reviewInterval <= context.now || $0.revision != context.state.revision
        }) ?? true {
            review()
        }
        for (_, fetcher) in fetchers { fetcher.advance() }
    }

    /// Drops all callbacks; the host makes no further call.
    package func stop() {
        context.abandon()
        (fetchers, controller) = ([], nil)
    }

    private func review() {
        let state = context.state
        reviewed = (context.now, state.revision)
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
        controller?.keepUp(state.mirrors.map { ($0, topics[$0.name] ?? []) })
        updateFigures()
    }

    // MARK: Reports

    private func updateFigures() {
        var next = MirrorFigures()
        var failures: [String] = []
        for (mirror, fetcher) in fetchers {
            for copy in fetcher.copies {
                let failure = copy.failure.flatMap {
                    context.now - $0.since >= Self.patience ? $0.reason : nil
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
        for failure in next.failures where !figures.failures.contains(failure) {
            context.host.log(
                ControlNotice(
                    level: .warning, message: "a mirror has a problem", fields: ["problem": failure]
                ))
        }
        figures = next
    }

    private func report(on topics: [TopicID], then completion: @escaping Completion<MirrorReport>) {
        review()
        let wanted = Set(topics)
        let copies = fetchers.flatMap(\.fetcher.copies).filter {
            wanted.isEmpty || wanted.contains($0.topic.id)
        }
        let notes = controller?.notes ?? []
        context.host.perform(
            copies.map { MirrorStep($0.group) },
            then: step(of: completion) { [context] positions in
                let positions = Dictionary(positions.map { ($0.group, $0) }) { first, _ in first }
                let rows = copies.compactMap { copy in
                    positions[copy.group].map { position in
                        let missed = position.mark?.missed ?? Offset.zero..<Offset.zero
                        return MirrorReport.Row(
                            group: copy.group, term: position.term, start: position.start.rawValue,
                            lastStableOffset: position.lastStableOffset.rawValue,
                            end: position.highWatermark.rawValue,
                            missed: missed.lowerBound.rawValue..<missed.upperBound.rawValue,
                            sourceEnd: copy.clock.sourceEnd?.rawValue,
                            lag: copy.lag(at: context.wall, mark: position.mark),
                            isSealed: position.isSealed, failure: copy.failure?.reason ?? "")
                    }
                }
                completion(.success(MirrorReport(rows: rows, notes: notes)))
            })
    }
}
