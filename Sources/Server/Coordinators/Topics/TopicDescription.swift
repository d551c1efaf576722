// SPDX-License-Identifier: Apache-2.0

public import ClusterCore

/// A topic as users see it.
public struct TopicDescription: Sendable, Equatable {
    public var name: String
    public var topicID: TopicID
    public var partitionCount: Int
    /// Whether the topic belongs to the server; users may only read it.
    public var isInternal: Bool
    /// All effective settings by name, defaults included, and the other settings of Kafka that were stated.
    public var settings: [SettingDescription]
    /// The number of replicas of the first partition: Kafka's replication factor.
    package var replicaCount = 1
    /// The most voters that a partition has.
    package var voterCount = 1

    package init(
        name: String, topicID: TopicID, partitionCount: Int, isInternal: Bool,
        settings: [SettingDescription]
    ) {
        self.name = name
        self.topicID = topicID
        self.partitionCount = partitionCount
        self.isInternal = isInternal
        self.settings = settings
    }

    /// The id as 32 hexadecimal digits.
    public var id: String { topicID.text }

    package static let insyncName = "min.insync.replicas"

    /// The ``settings``, with a majority as `min.insync.replicas` unless the topic has set that.
    package var settingsWithMajority: [SettingDescription] {
        guard !settings.contains(where: { $0.name == Self.insyncName }) else { return settings }
        let majority = SettingDescription(
            name: Self.insyncName, value: "\(voterCount / 2 + 1)", isSet: false)
        return (settings + [majority]).sorted { $0.name < $1.name }
    }
}

/// A setting as users see it.
public struct SettingDescription: Sendable, Equatable {
    public var name: String
    public var value: String
    /// Whether it was set for this topic, and not taken from the defaults.
    public var isSet: Bool

    package init(name: String, value: String, isSet: Bool) {
        self.name = name
        self.value = value
        self.isSet = isSet
    }
}
