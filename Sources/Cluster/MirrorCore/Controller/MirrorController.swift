// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import Records

/// Does the controller's work for all mirrors, during one term of the controller.
///
/// It creates and updates mirrored topics, imports committed offsets, and completes promotions.
final class MirrorController {
    /// The topic watcher and the offset importer of one mirror.
    private struct MirrorTasks {
        /// The mirror's definition at the last tick.
        var mirror: Mirror
        /// The number of the mirror's local topics at the last tick.
        var topicCount = 0
        let topicWatcher: TopicWatcher
        let offsetImporter: OffsetImporter
    }

    let term: Term
    private let context: MirrorContext
    private let promotions: PromotionDriver
    private let inheritances: InheritanceDriver
    /// The time at which this server began to work as the controller of mirrors.
    private let startTime: Int64
    /// The topic watcher and the offset importer of each mirror, by the mirror's name.
    private var tasks: [String: MirrorTasks] = [:]

    init(in term: Term, _ context: MirrorContext) {
        self.term = term
        self.context = context
        promotions = PromotionDriver(context)
        inheritances = InheritanceDriver(context)
        startTime = context.now
    }

    /// Returns a mirror's topic watcher and offset importer.
    ///
    /// They are created anew if the mirror was added again for another source cluster.
    private func tasks(of mirror: Mirror) -> MirrorTasks {
        if let known = tasks[mirror.name], known.mirror.clusterID == mirror.clusterID {
            return known
        }
        let created = MirrorTasks(
            mirror: mirror, topicWatcher: TopicWatcher(of: mirror.name, context),
            offsetImporter: OffsetImporter(of: mirror.name, in: term, context))
        tasks[mirror.name] = created
        return created
    }

    /// Advances the promotions, and starts any due reads of the sources' topic lists and committed
    /// offsets.
    func tick(_ mirrors: [(mirror: Mirror, topics: [ClusterState.Topic])]) {
        tasks = tasks.filter { name, _ in mirrors.contains { $0.mirror.name == name } }
        inheritances.tick()
        promotions.tick(mirrors.flatMap(\.topics))
        for (mirror, topics) in mirrors where !mirror.isPaused {
            let known = tasks(of: mirror)
            // Read the source at once if the mirror has changed, or a local topic was deleted.
            if known.mirror != mirror || topics.count < known.topicCount {
                known.topicWatcher.task.makeDue()
            }
            tasks[mirror.name]?.mirror = mirror
            tasks[mirror.name]?.topicCount = topics.count
            let settings = context.settings(of: mirror.name)
            known.topicWatcher.task.tick(at: context.now, every: settings.topicInterval) { done in
                known.topicWatcher.syncTopics(then: done)
            }
            known.offsetImporter.task.tick(at: context.now, every: settings.offsetInterval) {
                done in
                known.offsetImporter.importChanges(then: done)
            }
        }
    }

    /// Reads a source's topics and committed offsets at an operator's request.
    ///
    /// The caller has confirmed that this server is still the controller.
    func refresh(
        _ call: RefreshMirrorCall, then completion: @escaping Completion<RefreshMirrorCall.Response>
    )
        throws(Fault)
    {
        let known = tasks(of: try context.state.mirror(call.mirror))
        Steps { next in Self.refreshTopics(for: call, with: known.topicWatcher, then: next) }
            .then { _, next in
                Self.refreshOffsets(for: call, with: known.offsetImporter, then: next)
            }
            .map { groups in RefreshMirrorCall.Response(groups: call.topics.isEmpty ? groups : []) }
            .run(then: completion)
    }

    private static func refreshTopics(
        for call: RefreshMirrorCall, with watcher: TopicWatcher,
        then completion: @escaping Completion<Void>
    ) {
        guard call.readsTopics else { return completion(.success(())) }
        watcher.task.enqueue(
            { watcher.syncTopics(requiring: call.topics, then: $0) }, then: completion)
    }

    private static func refreshOffsets(
        for call: RefreshMirrorCall, with importer: OffsetImporter,
        then completion: @escaping Completion<[GroupOffsets]>
    ) {
        importer.task.enqueue(
            { importer.importAll(for: call, then: $0) },
            then: completion)
    }

    /// The controller's problems and statistics for all mirrors, as status reports show them.
    var findings: [MirrorReport.MirrorFinding] {
        context.state.mirrors.flatMap { mirror in
            (findings(about: mirror) + expectedCommits(in: mirror)).map {
                MirrorReport.MirrorFinding(mirror: mirror.name, finding: $0)
            }
        }
    }

    /// Returns the commits that are expected at a mirror's source, even while the mirror is paused.
    private func expectedCommits(in mirror: Mirror) -> [MirrorReport.Finding] {
        guard !mirror.groups.isEmpty else { return [] }
        let habits = context.commitHabits(of: mirror.name)
        let findings = habits.map {
            MirrorReport.Finding.expectedCommit(
                group: $0.group.shortened, topic: $0.topic, milliseconds: $0.timeLeft)
        }
        let isComplete = !context.commitIntervals.isFull && habits.count < CommitIntervals.habitsMax
        return isComplete ? findings : findings + [.unobservedCommits]
    }

    /// Returns the problems and statistics of one mirror, for status reports.
    private func findings(about mirror: Mirror) -> [MirrorReport.Finding] {
        guard let known = tasks[mirror.name] else { return [] }
        var findings: [MirrorReport.Finding] = []
        if !mirror.isPaused {
            let faults = [known.topicWatcher.task.failure, known.offsetImporter.task.failure]
            for case let fault? in faults { findings.append(.failure(reason: fault.message)) }
        }
        if !mirror.groups.isEmpty {
            let last = known.offsetImporter.lastSuccess
            findings.append(.importAge(milliseconds: context.now - (last?.startTime ?? startTime)))
            findings.append(.groupCount(last?.groupCount ?? 0))
        }
        return findings + known.topicWatcher.findings
    }
}
