// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore

/// Applies changed `topics.default.*` settings on a server whose topic defaults come from its
/// configuration.
///
/// ```
/// start with changed defaults ─▶ commit old values as overrides ─▶ write the file ─▶ use the new defaults
/// ```
///
/// The defaults file, in the data directory, stores the defaults that were last in effect.
///
/// Invariant: if existing topics must keep an old default, that default stays in effect until they
/// have overrides and the defaults file has the new value. A server that crashes before then
/// repeats the steps after its restart. Repeating them is safe, because no topic has been created
/// under the new default yet.
final class ConfiguredDefaults {
    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let gate: FeatureGate
    /// Whether the defaults file differs from the defaults in effect.
    private var isFileOutdated = false
    private var hasReportedFailure = false
    private var isCommittingOverrides = false

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ gate: FeatureGate
    ) {
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.gate = gate
    }

    /// Whether the topic defaults come from the server's configuration, as on a standalone server
    /// or the founder of a new cluster.
    private var usesConfiguredDefaults: Bool {
        context.state.topicDefaults.isEmpty && context.state.servers.count < 2
    }

    /// Compares the configured topic defaults with those that were in effect before the restart.
    ///
    /// Call this method before any replica is opened.
    func start() throws(Fault) {
        guard usesConfiguredDefaults else { return }
        let configured = context.settings.topicDefaults
        if let last = try TopicDefaultsFile(in: context.directory).defaults {
            guard last.entries != configured.entries else { return }
            try beginChange(from: last, to: configured)
        } else if context.settings.layout.hasPeers {
            return
        }
        isFileOutdated = true
        writeFileIfOutdated()
        beginCommittingOverrides()
    }

    /// Keeps each old topic default in effect if its new value must not apply to existing topics.
    ///
    /// Also logs a warning if the new defaults shorten the retention of existing topics.
    private func beginChange(from last: TopicDefaults, to configured: TopicDefaults) throws(Fault) {
        let verdict = try SettingsVerdict(
            from: last.settings, to: configured.settings, by: .defaults)
        if !verdict.kept.isEmpty {
            context.previousDefaults = TopicDefaults(
                verdict.settings, partitionCount: configured.partitionCount)
        }
        let shortened = try SettingsPlan(of: context.state.topics, from: last, to: configured)
            .entries.filter(\.verdict.shortensRetention).map(\.topic.name)
        guard !shortened.isEmpty else { return }
        context.log(
            .warning, "topics.default.* has shortened the retention of existing topics",
            ["topics": TopicName.list(shortened)])
    }

    /// Retries the two steps that can fail on a full disk: writing the defaults file, and
    /// committing the overrides.
    func tick() {
        writeFileIfOutdated()
        if metadata.isActiveController { beginCommittingOverrides() }
    }

    /// Finishes a pending change of the topic defaults, and calls `completion` once the configured
    /// defaults are in effect.
    func finishChange(then completion: @escaping Completion<Void>) {
        guard context.previousDefaults != nil else { return completion(.success(())) }
        Steps(commitKeptSettings)
            .then { [self] plan, next throws(Fault) in
                if let plan { logKeptSettings(plan.kept) }
                guard plan?.keepingEvents.count ?? 0 <= DefaultsChanges.overridesPerProposalMax
                else {
                    return finishChange(then: next)
                }
                if context.previousDefaults != nil {
                    try TopicDefaultsFile(context.settings.topicDefaults).write(
                        in: context.directory)
                }
                context.previousDefaults = nil
                isFileOutdated = false
                next(.success(()))
            }
            .run(then: completion)
    }

    /// Commits one batch of topic overrides, which let existing topics keep the values of the old
    /// defaults.
    ///
    /// - Parameter completion: Receives the plan for all topics; `nil` if the defaults no longer
    ///   come from the configuration.
    private func commitKeptSettings(then completion: @escaping Completion<SettingsPlan?>) {
        var decided: SettingsPlan?
        proposals.submit(isExclusive: true) { [self] state throws(Fault) in
            guard usesConfiguredDefaults else { return [] }
            guard metadata.isActiveController else { throw Proposals.noController }
            let plan = try SettingsPlan(
                of: state.topics, from: context.topicDefaults, to: context.settings.topicDefaults)
            try gate.recordLevel(for: plan.kept.map(\.setting))
            decided = plan
            return Array(plan.keepingEvents.prefix(DefaultsChanges.overridesPerProposalMax))
        } then: { result in
            completion(result.map { _ in decided })
        }
    }

    private func beginCommittingOverrides() {
        guard context.previousDefaults != nil, !isCommittingOverrides else { return }
        isCommittingOverrides = true
        finishChange { [self] result in
            isCommittingOverrides = false
            if case .failure(let fault) = result { logFirstFailure(fault) }
        }
    }

    /// Writes the topic defaults in effect to the defaults file, if the file is out of date.
    private func writeFileIfOutdated() {
        guard isFileOutdated, context.failure == nil else { return }
        do throws(Fault) {
            try TopicDefaultsFile(context.previousDefaults ?? context.settings.topicDefaults)
                .write(in: context.directory)
            isFileOutdated = false
        } catch {
            logFirstFailure(error)
        }
    }

    /// Logs a warning for each old default that existing topics keep.
    private func logKeptSettings(_ kept: [KeptSetting]) {
        for (setting, topics) in Dictionary(grouping: kept, by: { [$0.setting].text })
            .sorted(by: { $0.key < $1.key })
        {
            context.log(
                .warning, "topics.default.* has changed; existing topics keep their setting",
                ["setting": setting, "topics": TopicName.list(topics.map(\.topic))])
        }
    }

    /// Logs the first failure to store the changed topic defaults.
    private func logFirstFailure(_ fault: Fault) {
        guard !hasReportedFailure else { return }
        hasReportedFailure = true
        context.log(
            .warning,
            "cannot record topics.default.*, so a changed policy or tiering may not apply yet; "
                + "retrying every second", ["error": "\(fault)"])
    }
}
