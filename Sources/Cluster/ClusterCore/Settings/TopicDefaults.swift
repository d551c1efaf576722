// SPDX-License-Identifier: Apache-2.0

public import Faults

/// The settings of topics that have no override, and the partition count of new topics.
///
/// A cluster records them in its metadata log, so that they do not depend on which server leads.
public struct TopicDefaults: Sendable, Equatable {
    /// The name of the partition count among the ``entries``.
    public static let partitionsName = "partitions"
    /// The names of all defaults, sorted.
    public static let names = (TopicSettings.names + [partitionsName]).sorted()

    private var base: EffectiveSettings
    /// The highest ``partitionCount``; it holds at every feature level.
    private static let partitionCountMax = ClusterState.Topic.earlierPartitionCountMax

    /// The partitions of a topic that is created without a count.
    public private(set) var partitionCount: Int

    /// Defaults with these values; the built-in ones without arguments.
    public init(_ settings: TopicSettings = TopicSettings(), partitionCount: Int = 1) {
        base = EffectiveSettings(settings)
        self.partitionCount = partitionCount
    }

    /// The defaults that act on a server.
    ///
    /// These are the cluster's once it has recorded them. Until then a server follows its
    /// configuration, but does not apply its retention, compaction or tiering while there are other servers: they
    /// may be configured to keep more.
    public init(of cluster: ClusterState, configured: TopicDefaults) {
        guard cluster.topicDefaults.isEmpty else {
            self = TopicDefaults(entries: cluster.topicDefaults)
            return
        }
        self = configured
        guard cluster.servers.count > 1 else { return }
        base.suspendRetention()
        base.disableRemoteStorage()
        if settings.cleanupPolicy != .delete { base.set(policy: .neither) }
    }

    /// The defaults with these ``entries``, and built-in values for the others.
    package init(entries: [TopicOverride]) {
        self.init()
        var settings = entries
        if let index = settings.firstIndex(where: { $0.name == Self.partitionsName }),
            let count = Self.partitionCount(settings[index].value)
        {
            partitionCount = count
            settings.remove(at: index)
        }
        base.apply(settings)
    }

    /// The settings of a topic without overrides.
    public var settings: TopicSettings { base.values }

    /// The settings of a topic.
    public func settings(of topic: ClusterState.Topic) -> EffectiveSettings {
        var settings = base
        // Their records have no keys, or are removed by their owners.
        if TopicName.isInternal(topic.name) {
            settings.set(policy: .delete)
            settings.disableRemoteStorage()
        }
        settings.apply(topic.storedSettings)
        settings.set(mirror: topic.mirrorSettings)
        return settings
    }

    /// All defaults as text, sorted by name.
    public var entries: [TopicOverride] {
        Self.names.map {
            TopicOverride(name: $0, value: settings.value(of: $0) ?? "\(partitionCount)")
        }
    }

    /// The entries of this configuration that the cluster has recorded with another value.
    public static func differences(
        of configured: [TopicOverride], from cluster: ClusterState
    ) -> [TopicOverride] {
        guard !cluster.topicDefaults.isEmpty else { return [] }
        let recorded = completed(cluster.topicDefaults)
        return configured.filter { own in
            recorded.contains { $0.name == own.name && $0.value != own.value }
        }
    }

    /// Entries with the built-in values of the defaults that an earlier release did not have.
    static func completed(_ entries: [TopicOverride]) -> [TopicOverride] {
        TopicDefaults().entries.merged(set: entries)
    }

    /// The feature level that entries need.
    ///
    /// Earlier releases would apply a default of `cleanup.policy` to the internal topics too.
    package static func featureLevel(of entries: [TopicOverride]) -> UInt16 {
        if entries.contains(TopicOverride(name: RemoteTopicSettings.enableName, value: "true")) {
            return ClusterState.objectStorageLevel
        }
        if entries.contains(where: {
            $0.name == TopicSettingDefinition.policyName && $0.value != "delete"
        }) {
            return ClusterState.topicRulesLevel
        }
        let hasLocalRetention = entries.contains {
            $0.name.hasPrefix("local.retention.")
                && $0.value != "\(RemoteTopicSettings.sameAsRetention)"
        }
        return hasLocalRetention ? ClusterState.settingsLevel : 0
    }

    /// The entries that a cluster is to record for a change; a reset restores the built-in value.
    ///
    /// - Throws: ``Faults/ErrorCode/unknownSetting``, ``Faults/ErrorCode/invalidSetting``.
    public static func entries(
        of cluster: ClusterState, configured: TopicDefaults, set: [TopicOverride], reset: [String]
    ) throws(Fault) -> [TopicOverride] {
        let present =
            cluster.topicDefaults.isEmpty
            ? TopicDefaults(of: cluster, configured: configured).entries : cluster.topicDefaults
        for name in reset where !present.contains(where: { $0.name == name }) { try check(name) }
        for entry in set { try check(entry) }
        let builtIn = TopicDefaults().entries.filter { reset.contains($0.name) }
        return present.merged(set: builtIn + set.map(normalized), reset: reset)
    }

    /// An entry in the spelling of ``entries``, so that equal values compare equal.
    private static func normalized(_ entry: TopicOverride) -> TopicOverride {
        guard entry.name == partitionsName, let count = partitionCount(entry.value) else {
            return TopicSettingDefinition.normalized([entry])[0]
        }
        return TopicOverride(name: entry.name, value: "\(count)")
    }

    private static func check(_ name: String) throws(Fault) {
        guard !names.contains(name) else { return }
        throw Fault(
            .unknownSetting, "unknown topic default \(TopicName.quoted(name))",
            hint: ForeignTopicSettings.hint(forUnknown: name, among: names))
    }

    private static func check(_ entry: TopicOverride) throws(Fault) {
        try check(entry.name)
        guard entry.name == partitionsName else {
            var trial = TopicSettings()
            return try trial.set(entry.name, to: entry.value)
        }
        guard partitionCount(entry.value) == nil else { return }
        throw Fault(
            .invalidSetting,
            "partitions must be 1…\(partitionCountMax), "
                + "not \(TopicName.quoted(entry.value))")
    }

    private static func partitionCount(_ text: String) -> Int? {
        Quantity.integer(text).flatMap {
            (1...Int64(partitionCountMax)).contains($0) ? Int($0) : nil
        }
    }
}
