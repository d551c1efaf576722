// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import Records

/// The work on mirrors that one server does for all, during one term as the controller.
final class MirrorController {
    private struct Watches {
        var mirror: Mirror
        var topicIDs: [TopicID] = []
        let topics: TopicWatch
        let offsets: OffsetImporter
    }

    let term: Term
    private let context: MirrorContext
    private let promotions: PromotionDriver
    private var watches: [String: Watches] = [:]
    private let began: Int64

    init(in term: Term, _ context: MirrorContext) {
        (self.term, self.context, began) = (term, context, context.now)
        promotions = PromotionDriver(context)
    }

    private func watches(of mirror: Mirror) -> Watches {
        if let known = watches[mirror.name], known.mirror.clusterID == mirror.clusterID {
            return known
        }
        // A later controller's rounds are all later.
        let importer = OffsetImporter(of: mirror.name, context) { [context, term] in
            context.roundCount += 1
            return term.rawValue << 32 | UInt64(context.roundCount)
        }
        let new = Watches(
            mirror: mirror, topics: TopicWatch(of: mirror.name, context), offsets: importer)
        watches[mirror.name] = new
        return new
    }

    /// Begins the rounds that are due.
    func keepUp(_ mirrors: [(mirror: Mirror, topics: [ClusterState.Topic])]) {
        watches = watches.filter { name, _ in mirrors.contains { $0.mirror.name == name } }
        promotions.keepUp(mirrors.flatMap(\.topics))
        for (mirror, topics) in mirrors where !mirror.isPaused {
            let (watch, settings, ids) = (
                watches(of: mirror), context.settings(of: mirror.name), topics.map(\.id)
            )
            // A topic that was deleted here is copied again at once.
            if watch.mirror != mirror || ids.count < watch.topicIDs.count {
                watch.topics.rounds.hasten()
            }
            watches[mirror.name]?.mirror = mirror
            watches[mirror.name]?.topicIDs = ids
            watch.topics.rounds.keepUp(at: context.now, every: settings.topicInterval) {
                watch.topics.run(then: $0)
            }
            watch.offsets.rounds.keepUp(
                at: context.now, every: settings.offsetInterval, watch.offsets.runPeriodic)
        }
    }

    /// Reads a source for an operator; the caller has confirmed that this server is still the controller.
    func refresh(_ call: RefreshCall, then completion: @escaping Completion<RefreshCall.Response>)
        throws(Fault)
    {
        let watch = watches(of: try context.state.mirror(call.mirror))
        let surveyed = step(of: completion) { (_: Void) in
            watch.offsets.rounds.run {
                watch.offsets.run(groups: call.groups, topics: call.topics, then: $0)
            } then: { result in
                completion(result.map { .init(groups: call.topics.isEmpty ? $0 : []) })
            }
        }
        guard call.readsTopics else { return surveyed(.success(())) }
        watch.topics.rounds.run(
            { watch.topics.run(requiring: call.topics, then: $0) }, then: surveyed)
    }

    /// The findings about all mirrors.
    var notes: [MirrorReport.Note] {
        context.state.mirrors.flatMap { mirror in
            findings(about: mirror).map { MirrorReport.Note(mirror: mirror.name, finding: $0) }
        }
    }

    private func findings(about mirror: Mirror) -> [MirrorReport.Finding] {
        guard let watch = watches[mirror.name] else { return [] }
        var findings: [MirrorReport.Finding] = []
        if !mirror.isPaused {
            let faults = [watch.topics.rounds.failure, watch.offsets.rounds.failure]
            for case let fault? in faults { findings.append(.failure(reason: fault.message)) }
        }
        if !mirror.groups.isEmpty {
            let last = watch.offsets.last
            findings.append(.importAge(milliseconds: context.now - (last?.time ?? began)))
            findings.append(.groupCount(last?.groupCount ?? 0))
        }
        return findings + watch.topics.findings
    }
}
