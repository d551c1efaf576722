// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import Records

/// An operator's request to promote mirrored topics: to stop copying them, and open them to
/// producers.
///
/// Unless it is forced, the request first runs a ``PromotionCheck`` for each mirror. It then
/// commits the start of the promotion, and waits until the controller's ``PromotionDriver`` has
/// completed the promotion.
final class PromotionRequest {
    /// The milliseconds for which the request waits for the controller to complete the promotion.
    private static let timeout: Int64 = 30_000
    /// The milliseconds between two checks of whether the promotion has finished.
    private static let pollInterval: Int64 = 20

    private let context: MirrorContext
    /// The topics as they were when the request arrived.
    private let requested: [ClusterState.Topic]
    private let ids: [TopicID]
    private let isForced: Bool
    /// In a forced promotion, the number of offsets that each partition skips before the first
    /// record from a producer.
    private let gap: Int64
    /// By topic, the offsets up to which the caller has compared the partitions with the source.
    private let comparedEnds: [String: [Int64]]
    /// The source's end offsets for the topics that have passed the ``PromotionCheck``.
    private var checkedEnds: PromotionCheck.EndOffsets = [:]
    /// The consequences that the checks have named.
    private var warnings: [String] = []

    init(
        of topics: [ClusterState.Topic], isForced: Bool, gap: Int64,
        comparedEnds: [String: [Int64]], _ context: MirrorContext
    )
        throws(Fault)
    {
        guard (0...MirroredTopic.gapMax).contains(gap), isForced || gap == 0 else {
            throw Fault(
                .invalidArgument, "a gap needs a forced promotion, and has up to 2^42 offsets")
        }
        self.context = context
        requested = topics
        ids = topics.map(\.id)
        self.isForced = isForced
        self.gap = gap
        self.comparedEnds = comparedEnds
    }

    /// The present state of the requested topics that still exist.
    private var topics: [ClusterState.Topic] { context.state.topics.filter { ids.contains($0.id) } }

    private var copyingTopics: [ClusterState.Topic] {
        topics.filter { $0.mirror?.phase == .copying }
    }

    func run(isDryRun: Bool, then completion: @escaping Completion<MirrorCommands.PromotionResult>)
    {
        Steps(readReport)
            .map { [requested] report in
                requested.map { MirrorStatus.Topic($0, isPaused: false, report) }
            }
            .then { [self] (status, next: @escaping Completion<[MirrorStatus.Topic]>) in
                guard !isDryRun else { return next(.success(status)) }
                promote { result in next(result.map { status }) }
            }
            .map { [self] status in
                MirrorCommands.PromotionResult(topics: status, warnings: warnings)
            }
            .run(then: completion)
    }

    private func promote(then completion: @escaping Completion<Void>) {
        Steps(checkMirrors)
            .then { [self] _, next in readReport(then: next) }
            .then { [self] report, next in commitPromotions(with: report, then: next) }
            .then { [self] _, next in awaitCompletion(until: context.now + Self.timeout, then: next)
            }
            .then { [context] _, next in context.awaitMetadataApplied(then: next) }
            .run(then: completion)
    }

    private func readReport(then completion: @escaping Completion<CombinedMirrorReport>) {
        CombinedMirrorReport.read(of: ids, in: context, then: completion)
    }

    /// Runs a ``PromotionCheck`` for each mirror that copies a requested topic.
    ///
    /// A forced promotion skips these checks.
    private func checkMirrors(then completion: @escaping Completion<Void>) {
        guard !isForced else { return completion(.success(())) }
        let mirrors = context.state.mirrors.filter { mirror in
            copyingTopics.contains { $0.mirror?.source == mirror.name }
        }
        forEach(mirrors, then: completion, run: check)
    }

    private func check(_ mirror: Mirror, then completion: @escaping Completion<Void>) {
        let topics = copyingTopics.filter { $0.mirror?.source == mirror.name }
        Steps(PromotionCheck(of: topics, in: mirror, context).run)
            .map { [self] outcome throws(Fault) -> Void in
                try checkComparisons(reach: outcome.ends)
                checkedEnds.merge(outcome.ends) { _, new in new }
                warnings += outcome.warnings
            }
            .run(then: completion)
    }

    /// Throws unless each topic that may lack tombstones was compared up to the source's ends.
    private func checkComparisons(reach ends: PromotionCheck.EndOffsets) throws(Fault) {
        for topic in topics where topic.mirror?.needsComparison == true {
            guard let sourceEnds = ends[topic.id], comparedEnds[topic.name] != sourceEnds else {
                continue
            }
            throw Fault(
                .invalidArgument,
                "\(topic.name) may have keys that its source has deleted, and its records were not "
                    + "compared up to the source's end",
                hint: "Once the mirror has no lag, run cordwood mirror promote again. It compares "
                    + "them, unless it is of an earlier release.")
        }
    }

    /// Commits the start of each topic's promotion, together with the source's end offsets.
    private func commitPromotions(
        with report: CombinedMirrorReport, then completion: @escaping Completion<Void>
    ) {
        let actions = copyingTopics.map { topic -> MirrorChange.Action in
            // A forced promotion does not ask the source, so it uses the source's end offsets as
            // the local leaders last saw them.
            let lastSeen = report.progress(of: topic).map {
                max($0?.sourceEnd ?? 0, $0?.highWatermark ?? 0)
            }
            let ends = checkedEnds[topic.id] ?? lastSeen
            return .promote(topic.id, .init(isForced: isForced, gap: gap, sourceEnds: ends))
        }
        context.commit(actions, then: completion)
    }

    /// Waits until the controller has completed the promotion of all requested topics.
    private func awaitCompletion(until deadline: Int64, then completion: @escaping Completion<Void>)
    {
        guard let topic = topics.first(where: \.isMirror) else {
            guard topics.count == ids.count else {
                let fault = Fault(
                    .topicNotFound, "a topic was deleted before its promotion had finished",
                    hint: "cordwood topic list shows the topics that exist.")
                return completion(.failure(fault))
            }
            return completion(.success(()))
        }
        guard context.now < deadline else {
            let fault = Fault(
                .deadlineExceeded,
                "the promotion of \(topic.name) has begun, and is not finished yet",
                hint:
                    "It continues once all its partitions and all groups have leaders; see cordwood mirror status."
            )
            return completion(.failure(fault))
        }
        context.schedule(after: Self.pollInterval) { [self] in
            awaitCompletion(until: deadline, then: completion)
        }
    }
}
