// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import Faults
internal import Records

/// Changes the topic defaults of a cluster.
///
/// The metadata event replaces all defaults at once. Two concurrent events would overwrite each
/// other, so only the controller proposes the event. The controller handles one change at a time,
/// and starts from its latest state.
///
/// No other event is committed between computing the change and committing it. A topic therefore
/// either exists before the change, or is created after it. If a new default must not apply to an
/// existing topic, the topic keeps the old value as an override; ``ClusterCore/SettingsVerdict``
/// decides this.
package final class DefaultsChanges {
    /// The maximum number of topics for which one proposal stores old defaults as overrides.
    ///
    /// The number is limited because the events of a proposal must fit into one batch.
    static let overridesPerProposalMax = 500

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

    /// Changes topic defaults, for existing topics too, and calls `completion` once this server has
    /// applied the change.
    ///
    /// If a new default would delete records in a new way or end tiering, existing topics keep the
    /// old default as an override.
    ///
    /// - Parameters:
    ///   - reset: Defaults to restore to their built-in values.
    ///   - completion: Receives the overrides that this change has added.
    package func configure(
        set changes: [TopicOverride], reset: [String],
        then completion: @escaping Completion<[KeptSetting]>
    ) throws(Fault) {
        let call = try checkedCall(set: changes, reset: reset)
        guard !changes.isEmpty || !reset.isEmpty else { return completion(.success([])) }
        Steps(compareServerSettings)
            .map { review throws(Fault) in try review.checkChange() }
            .then { [proposals] _, next in proposals.awaitLatestState(then: next) }
            .then { [self] _, next throws(Fault) in try sendToController(call, then: next) }
            .run(then: completion)
    }

    /// Previews the effect of a change of defaults on the topics.
    package func plan(
        set changes: [TopicOverride], reset: [String],
        then completion: @escaping Completion<SettingsPlan>
    ) throws(Fault) {
        let call = try checkedCall(set: changes, reset: reset)
        Steps(proposals.awaitLatestState)
            .map { [self] _ throws(Fault) in try checkedPlan(of: call) }
            .run(then: completion)
    }

    /// Validates a change of topic defaults, and returns the call that sends it to the controller.
    private func checkedCall(set changes: [TopicOverride], reset: [String]) throws(Fault)
        -> TopicDefaultsCall
    {
        guard context.settings.layout.hasPeers else {
            throw Fault(
                .invalidSetting, "a standalone server takes its topic defaults from its settings",
                hint: "Change topics.default.* in its configuration, and restart the server.")
        }
        let changes = TopicSettingDefinition.normalized(changes)
        try checkLevel(of: changes)
        try gate.check(changes)
        let call = TopicDefaultsCall(set: changes, reset: Set(reset).sorted())
        try TopicChecks(context).checkMessageSizeLimit(of: changes)
        try TopicChecks(context).checkBucket(for: changes)
        // Compute the new defaults only to validate the names and values. The validation also
        // bounds the call's size.
        _ = try resultingDefaults(after: call)
        return call
    }

    /// Returns the effect of a change of defaults on the existing topics.
    ///
    /// Throws if topics must keep an old default, but the controller's release may be too old to
    /// give them overrides.
    private func checkedPlan(of call: TopicDefaultsCall) throws(Fault) -> SettingsPlan {
        let plan = try plan(for: resultingDefaults(after: call))
        guard let first = plan.kept.first, context.state.servers.count > 1,
            gate.level < ClusterState.lastCopyLevel
        else { return plan }
        let names = plan.kept.filter { $0.setting == first.setting }.map(\.topic)
        throw Fault(
            .invalidSetting,
            "below feature level \(ClusterState.lastCopyLevel), the default of "
                + "\(first.setting.name) cannot change while topics could lose records by it: "
                + TopicName.list(names),
            hint: "Upgrade all servers, or first give each of these topics its own value: "
                + "cordwood topic config TOPIC --set \([first.setting].text)")
    }

    /// Sends a change to the controller, and waits until this server has applied it.
    private func sendToController(
        _ call: TopicDefaultsCall, then completion: @escaping Completion<[KeptSetting]>
    )
        throws(Fault)
    {
        _ = try checkedPlan(of: call)
        let before = context.state
        Steps { [context] next in
            context.call(context.view.controller ?? context.localServer, call, then: next)
        }
        .then { [metadata] end, next in
            metadata.awaitApplied(end, within: Proposals.timeout, then: next)
        }
        .map { [context] _ throws(Fault) in
            try KeptSetting.all(
                from: before, to: context.state, configured: context.settings.topicDefaults)
        }
        .run(then: completion)
    }

    /// Stores the configured topic defaults in the metadata log of an upgraded cluster, if all
    /// servers are configured with the same defaults.
    func storeIfServersAgree() {
        compareServerSettings { [self] result in
            guard let agreed = result.value?.agreedDefaults else { return }
            commitDefaults { [context] in
                context.state.topicDefaults.isEmpty ? agreed : nil
            } then: { [context] result in
                guard case .failure(let fault) = result else { return }
                context.log(.debug, "topic defaults not recorded", ["reason": "\(fault)"])
            }
        }
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(TopicDefaultsCall.self) { [self] call, _, completion in
            commitDefaults(
                { () throws(Fault) in try self.resultingDefaults(after: call) }, then: completion)
        }
    }

    /// Asks the connected servers for their topic settings, and compares the responses that arrive
    /// in time.
    private func compareServerSettings(then completion: @escaping Completion<TopicSettingsReview>) {
        let connected = context.view.reachableServers + [context.localServer]
        context.gather(StatusReportCall(), from: connected, atMost: 900) { [context] responses in
            let survey = ClusterSurvey(
                asker: context.localServer, cluster: context.state, connected: Set(connected),
                answers: responses.mapValues { ClusterSurvey.Answer($0.report) })
            completion(.success(TopicSettingsReview(of: survey)))
        }
    }

    /// Throws if one of the topic defaults needs a higher feature level than the cluster has.
    private func checkLevel(of entries: [TopicOverride]) throws(Fault) {
        for entry in entries {
            try gate.require(
                TopicDefaults.featureLevel(of: [entry]), for: "a default of \(entry.name)",
                else: .invalidSetting)
        }
    }

    /// The topic defaults that result from applying a change to the current defaults.
    private func resultingDefaults(after call: TopicDefaultsCall) throws(Fault) -> [TopicOverride] {
        try TopicDefaults.entries(
            of: context.state, configured: context.settings.topicDefaults, set: call.set,
            reset: call.reset)
    }

    /// Computes how the existing topics would change if `entries` were the topic defaults.
    private func plan(for entries: [TopicOverride]) throws(Fault) -> SettingsPlan {
        try SettingsPlan(
            of: context.state.topics, from: context.topicDefaults,
            to: TopicDefaults(entries: entries))
    }

    /// As the controller, commits the topic defaults that `decide` returns for the latest state.
    ///
    /// If `decide` returns `nil`, nothing changes.
    ///
    /// If many topics must keep old values, separate proposals commit their overrides first.
    private func commitDefaults(
        _ decide: @escaping () throws(Fault) -> [TopicOverride]?,
        then completion: @escaping Completion<Offset>
    ) {
        var isLastProposal = true
        // Make only one attempt, in the term in which the defaults were computed, so that no other
        // controller can commit a change in between.
        proposals.submitOnce(isExclusive: true) { [self] _ throws(Fault) in
            guard metadata.isActiveController else { throw Proposals.noController }
            guard let entries = try decide() else { return [] }
            try checkLevel(of: entries)
            let keeping = try plan(for: entries).keepingEvents
            isLastProposal = keeping.count <= Self.overridesPerProposalMax
            return isLastProposal
                ? keeping + [.topic(.setDefaults(entries))]
                : Array(keeping.prefix(Self.overridesPerProposalMax))
        } then: { [self] result in
            do throws(Fault) {
                _ = try Proposals.requireAccepted(result.get())
            } catch {
                return completion(.failure(error))
            }
            guard isLastProposal else { return commitDefaults(decide, then: completion) }
            completion(.success(metadata.nextOffset))
        }
    }
}
