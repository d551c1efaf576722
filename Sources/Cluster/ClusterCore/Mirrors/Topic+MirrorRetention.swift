// SPDX-License-Identifier: Apache-2.0

// The rules that keep a source's settings from deleting a mirrored topic's records, or hiding a loss.
extension ClusterState.Topic {
    private static let limitNames = ["retention.bytes", "retention.ms"]

    /// The settings that apply over the defaults: those copied from a source, then the topic's own.
    var storedSettings: [TopicOverride] {
        mirror?.settings.merged(set: liftedLimits + overrides) ?? overrides
    }

    var hasOwnRetention: Bool { overrides.contains { Self.limitNames.contains($0.name) } }

    /// The cleanup policy that is set on the topic itself; `nil` if none is.
    var ownPolicy: TopicSettings.CleanupPolicy? { Self.policy(in: overrides) }

    private static func policy(in settings: [TopicOverride]) -> TopicSettings.CleanupPolicy? {
        settings.first { $0.name == TopicSettingDefinition.policyName }
            .flatMap { TopicSettings.CleanupPolicy(rawValue: $0.value) }
    }

    /// The limits of retention that the topic does not take from its source, each set to no limit.
    ///
    /// One limit of its own replaces both of the source. Its own policy does not awaken limits that
    /// have no effect at the source either.
    private var liftedLimits: [TopicOverride] {
        guard let mirror, isMirror else { return [] }
        let awakensLimits =
            ownPolicy?.deletes == true && Self.policy(in: mirror.settings)?.deletes == false
        guard hasOwnRetention || awakensLimits else { return [] }
        return Self.limitNames.filter { name in !overrides.contains { $0.name == name } }
            .map { TopicOverride(name: $0, value: "-1") }
    }

    /// The present values that must become the topic's own before a change, which would replace them.
    fileprivate func settingsToKeep(before action: MirrorChange.Action, _ defaults: TopicDefaults)
        -> [TopicOverride]
    {
        switch action {
        case .finish where mirror?.phase == .sealing: return liftedLimits
        case .copy(_, let copied) where mirror?.phase == .copying:
            let present = defaults.settings(of: self).values
            let beginsCompaction =
                ownPolicy == nil && !present.cleanupPolicy.compacts
                && Self.policy(in: copied)?.compacts == true
            guard beginsCompaction, hasOwnRetention || present.remote.isEnabled else { return [] }
            let name = TopicSettingDefinition.policyName
            return [TopicOverride(name: name, value: present.cleanupPolicy.rawValue)]
        default: return []
        }
    }

    /// The stops that must precede a change, so that the promotion compares the topic with its source.
    ///
    /// The mirror learns of a new `delete.retention.ms` or cleanup policy late, so a partition may
    /// have passed a gap under the wrong value. A longer retention also hides that the lag has
    /// exceeded the former one. No leader knows all earlier lags, so every change counts.
    fileprivate func stopsToRecord(before action: MirrorChange.Action) -> [MirrorStop] {
        guard case .copy(_, let copied) = action, let mirror, mirror.phase == .copying,
            mirror.tombstoneRetention != MirroredTopic.tombstoneRetention(in: copied)
        else { return [] }
        // A stop that holds must stay, and prevents the promotion until an operator accepts the loss.
        let unrecorded = (0..<partitionCount).filter { partition in
            mirror.stop(of: partition).map { !$0.holds && !$0.awaitsComparison } ?? true
        }
        return unrecorded.map {
            MirrorStop(.stale, of: UInt32($0), "a setting has changed").awaitingComparison()
        }
    }
}

extension ClusterState {
    /// The events of a change of mirrors, beginning with the settings and stops that must outlast it.
    ///
    /// Separate events keep them, so that servers of all releases reach the same state.
    package func events(for action: MirrorChange.Action, defaults: TopicDefaults) -> [ClusterEvent]
    {
        let change = MirrorChange(action: action)
        guard let topic = change.topic.flatMap({ self.topic(id: $0) }) else {
            return [.mirror(change)]
        }
        var events = topic.stopsToRecord(before: action).map {
            ClusterEvent(mirror: .stop(topic.id, $0))
        }
        let kept = topic.settingsToKeep(before: action, defaults)
        if !kept.isEmpty { events.append(.topic(.configure(id: topic.id, set: kept, reset: []))) }
        return events + [.mirror(change)]
    }
}
