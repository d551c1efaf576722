// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// Checks that topics, their settings and the defaults change only as requests ask, and as replies say.
///
/// A request that has its reply explains no later change, so a lost update shows when it is committed.
final class SettingsLedger {
    /// A requested value.
    final class Write {
        /// `nil` for the defaults.
        let topic: String?
        /// The name of a setting; `nil` for the topic's deletion.
        let name: String?
        /// `nil` for a reset or a deletion.
        let value: String?
        /// Whether a committed state has had the value since the request began.
        fileprivate var hasActed = false

        init(topic: String?, name: String?, value: String?) {
            self.topic = topic
            self.name = name
            self.value = value
        }

        fileprivate func holds(in state: ClusterState) -> Bool {
            guard let topic else { return state.topicDefaults[name] == value }
            guard let found = state.topic(topic) else { return name == nil }
            return name != nil && found.overrides[name] == value
        }
    }

    private let timeline: Timeline
    /// The writes without a reply, and those that have failed and may still act.
    private var open: [Write] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func begin(_ write: Write, in state: ClusterState) {
        write.hasActed = write.holds(in: state)
        if write.topic != nil,
            open.contains(where: { $0.topic == write.topic && $0.name != write.name })
        {
            timeline.mark(.concurrentSettings)
        }
        open.append(write)
    }

    func acknowledge(_ write: Write) {
        open.removeAll { $0 === write }
        guard !write.hasActed else { return }
        timeline.fail(
            "\(write.name ?? "the deletion") of \(write.topic ?? "the defaults") was acknowledged, "
                + "but not committed")
    }

    /// Checks the effect of a committed event.
    func check(_ event: ClusterEvent? = nil, from before: ClusterState, to after: ClusterState) {
        for write in open where write.holds(in: after) { write.hasActed = true }
        if !before.topicDefaults.isEmpty, before.topicDefaults != after.topicDefaults {
            timeline.mark(.defaultsChanged)
            check(of: nil, from: before.topicDefaults, to: after.topicDefaults)
            checkPolicies(from: before, to: after)
        }
        for topic in before.topics where !MirrorWorkload.owns(topic.name) {
            guard let later = after.topic(id: topic.id) else {
                explain(Write(topic: topic.name, name: nil, value: nil))
                continue
            }
            guard later.overrides != topic.overrides else { continue }
            timeline.mark(.settingChanged)
            // The reassignment of the last partition makes its number of replicas the topic's.
            if case .topic(.reassign(topic.id, _, _, let wanted))? = event,
                later.replicaCount == .fixed(wanted.voters.count)
            {
                continue
            }
            guard !isKeepingPolicy(topic, later, in: before) else { continue }
            check(of: topic.name, from: topic.overrides, to: later.overrides)
        }
    }

    /// Whether a topic has only made the default policy its own, while another default is requested.
    private func isKeepingPolicy(
        _ topic: ClusterState.Topic, _ later: ClusterState.Topic, in state: ClusterState
    ) -> Bool {
        let name = TopicSettingDefinition.policyName
        return open.contains { $0.topic == nil && $0.name == name }
            && later.overrides.filter { $0.name != name } == topic.overrides
            && later.overrides[name] == state.topicDefaults[name] ?? ""
    }

    /// Checks that new defaults have started neither retention nor compaction in any topic.
    private func checkPolicies(from before: ClusterState, to after: ClusterState) {
        let (old, new) = (
            TopicDefaults(entries: before.topicDefaults),
            TopicDefaults(entries: after.topicDefaults)
        )
        for topic in after.topics {
            let was = old.settings(of: topic).values.cleanupPolicy
            let now = new.settings(of: topic).values.cleanupPolicy
            guard now.deletes && !was.deletes || now.compacts && !was.compacts else { continue }
            timeline.fail("a default has changed the policy of \(topic.name) to \(now.rawValue)")
        }
    }

    private func check(of topic: String?, from before: [TopicOverride], to after: [TopicOverride]) {
        for name in (before + after).map(\.name) where before[name] != after[name] {
            explain(Write(topic: topic, name: name, value: after[name]))
        }
    }

    private func explain(_ change: Write) {
        let isAsked = open.contains {
            $0.topic == change.topic && $0.name == change.name && $0.value == change.value
        }
        guard !isAsked else { return }
        timeline.fail(
            "\(change.name ?? "the existence") of \(change.topic ?? "the defaults") has changed to "
                + "\(change.value ?? "nothing") without a request")
    }
}

extension [TopicOverride] {
    fileprivate subscript(name: String?) -> String? { first { $0.name == name }?.value }
}
