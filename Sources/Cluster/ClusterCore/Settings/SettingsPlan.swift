// SPDX-License-Identifier: Apache-2.0

package import Faults

/// The consequences of a change of settings for the topics that exist.
package struct SettingsPlan: Sendable, Equatable {
    package struct Entry: Sendable, Equatable {
        /// The topic before the change.
        package let topic: ClusterState.Topic
        package let verdict: SettingsVerdict
    }

    /// The topics that keep a value or lose records, sorted by name.
    package private(set) var entries: [Entry] = []

    /// The plan for other settings of one topic.
    ///
    /// - Throws: The errors of ``SettingsVerdict``.
    package init(
        of topic: ClusterState.Topic, setting set: [TopicOverride], resetting reset: [String],
        under defaults: TopicDefaults
    ) throws(Fault) {
        var changed = topic
        changed.overrides = topic.overrides.merged(set: set, reset: reset)
        try add(topic, defaults.settings(of: topic), defaults.settings(of: changed), by: .topic)
    }

    /// The plan for other defaults.
    ///
    /// - Throws: The errors of ``SettingsVerdict``.
    package init(of topics: [ClusterState.Topic], from old: TopicDefaults, to new: TopicDefaults)
        throws(Fault)
    {
        for topic in topics {
            try add(topic, old.settings(of: topic), new.settings(of: topic), by: .defaults)
        }
    }

    private mutating func add(
        _ topic: ClusterState.Topic, _ before: EffectiveSettings, _ after: EffectiveSettings,
        by origin: SettingsVerdict.Origin
    ) throws(Fault) {
        let verdict = try SettingsVerdict(from: before.values, to: after.values, by: origin)
        guard !verdict.kept.isEmpty || verdict.removesRecords else { return }
        try ClusterState.Topic.check(topic.overrides.merged(set: verdict.kept))
        entries.append(Entry(topic: topic, verdict: verdict))
    }

    /// The values that topics keep.
    package var kept: [KeptSetting] {
        entries.flatMap { entry in
            entry.verdict.kept.map { KeptSetting(topic: entry.topic.name, setting: $0) }
        }
    }

    /// The events that make the kept values the topics' own; they change no effective setting.
    package var keepingEvents: [ClusterEvent] {
        entries.filter { !$0.verdict.kept.isEmpty }.map {
            .topic(.configure(id: $0.topic.id, set: $0.verdict.kept, reset: []))
        }
    }
}

/// A former default that has become a topic's own setting.
package struct KeptSetting: Sendable, Equatable {
    package let topic: String
    package let setting: TopicOverride

    /// Finds the values that topics have kept between two states, those of new topics included.
    package static func all(
        from before: ClusterState, to after: ClusterState, configured: TopicDefaults
    ) throws(Fault) -> [KeptSetting] {
        let values = try SettingsVerdict(
            from: TopicDefaults(of: before, configured: configured).settings,
            to: TopicDefaults(of: after, configured: configured).settings, by: .defaults
        ).kept
        return after.topics.flatMap { topic in
            let earlier = before.topic(topic.name).flatMap { $0.id == topic.id ? $0 : nil }
            return values.filter {
                topic.overrides.contains($0) && earlier?.overrides.contains($0) != true
            }.map { KeptSetting(topic: topic.name, setting: $0) }
        }
    }
}
