// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
internal import Records

/// Changes the topic defaults of a cluster.
///
/// The event replaces all defaults, so only the controller proposes it, one change at a time and from
/// its latest state: concurrent changes of different defaults are all kept.
package final class DefaultsChanges {
    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let gate: FeatureGate

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        self.gate = gate
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
    }

    /// Changes defaults, for existing topics too; continues once the change is applied here.
    ///
    /// - Parameter reset: Defaults to restore to their built-in values.
    package func configure(
        set changes: [TopicOverride], reset: [String], then completion: @escaping Completion<Void>
    ) throws(Fault) {
        guard context.settings.layout.hasPeers else {
            throw Fault(
                .invalidSetting, "a standalone server takes its topic defaults from its settings",
                hint: "Change topics.default.* in its configuration, and restart the server.")
        }
        let changes = TopicSettingDefinition.normalized(changes)
        try checkLevel(of: changes)
        try gate.check(changes)
        let call = DefaultsCall(set: changes, reset: Set(reset).sorted())
        try TopicChecks(context).checkLimits(of: changes)
        try TopicChecks(context).checkBucket(for: changes)
        // Validates names and values, which also bounds their size.
        _ = try entries(after: call)
        guard !changes.isEmpty || !reset.isEmpty else { return completion(.success(())) }
        let recorded = step(of: completion) { [metadata] (end: Offset) in
            metadata.reach(end, within: Proposals.patience, then: completion)
        }
        review(
            then: step(of: completion) { [self] review throws(Fault) in
                try review.checkChange()
                proposals.awaitController(
                    then: step(of: completion) { [context] in
                        context.call(context.view.controller ?? context.own, call, then: recorded)
                    })
            })
    }

    /// Records the defaults of an upgraded cluster, if all its servers are configured alike.
    func adoptIfAgreed() {
        let finish: Completion<Offset> = { [context] result in
            guard case .failure(let fault) = result else { return }
            context.log(.debug, "topic defaults not recorded", ["reason": "\(fault)"])
        }
        review(
            then: step(of: finish) { [self] review in
                guard let agreed = review.agreedDefaults else { return }
                record(then: finish) { self.context.state.topicDefaults.isEmpty ? agreed : nil }
            })
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(DefaultsCall.self) { [self] call, _, completion in
            record(then: completion) { () throws(Fault) in try self.entries(after: call) }
        }
    }

    /// Compares the settings of the servers that report in time.
    private func review(then completion: @escaping Completion<TopicSettingsReview>) {
        let connected = context.view.reachable + [context.own]
        context.gather(ReportCall(), from: connected, atMost: 900) { [context] responses in
            let survey = ClusterSurvey(
                asker: context.own, cluster: context.state, connected: Set(connected),
                answers: responses.mapValues { ClusterSurvey.Answer($0.report) })
            completion(.success(TopicSettingsReview(of: survey)))
        }
    }

    private func checkLevel(of entries: [TopicOverride]) throws(Fault) {
        for entry in entries {
            try gate.require(
                TopicDefaults.featureLevel(of: [entry]), for: "a default of \(entry.name)",
                else: .invalidSetting)
        }
    }

    private func entries(after call: DefaultsCall) throws(Fault) -> [TopicOverride] {
        try TopicDefaults.entries(
            of: context.state, configured: context.settings.topicDefaults, set: call.set,
            reset: call.reset)
    }

    /// As the controller, commits the entries that follow from the latest state; `nil` changes nothing.
    private func record(
        then completion: @escaping Completion<Offset>,
        _ decide: @escaping () throws(Fault) -> [TopicOverride]?
    ) {
        // One attempt, in the term of the decision: no other controller can come in between.
        proposals.offer { [self] _ throws(Fault) in
            guard metadata.isControlling else { throw Proposals.noController }
            guard let entries = try decide() else { return [] }
            try checkLevel(of: entries)
            return [.topic(.setDefaults(entries))]
        } then: { [metadata] result in
            if case .success(let outcomes) = result, case .refused(let fault)? = outcomes.first {
                return completion(.failure(fault))
            }
            completion(result.map { _ in metadata.next })
        }
    }
}
