// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// The settings of topics that have no value of their own.
public struct DefaultTopicSettings: Sendable, Hashable {
    /// A former default that has become a topic's own setting.
    package struct Kept: Sendable, Hashable {
        /// Empty if the caller may not describe the topic.
        package let topic: String
        package let name: String
        package let value: String
    }

    /// The defaults by name; `partitions` is the partition count of new topics.
    ///
    /// ``Topic/Setting/isSet`` tells whether a value differs from the built-in one.
    public let settings: [Topic.Setting]
    /// Whether the cluster has recorded them; otherwise they are the configuration of the server that
    /// responded.
    public let isRecorded: Bool
    /// After a change, the values that existing topics have kept.
    package let kept: [Kept]

    /// After a change, the topics that have kept their cleanup policy or their tiering, sorted.
    ///
    /// Topics that the caller may not describe are left out.
    public var keepingTopics: [String] { Set(kept.map(\.topic)).subtracting([""]).sorted() }

    /// The value of a default, such as `retention.ms`.
    public subscript(setting name: String) -> String? {
        settings.first { $0.name == name }?.value
    }

    init(_ message: Cordwood_V1_TopicDefaults, kept: [Cordwood_V1_KeptSetting] = []) {
        self.kept = kept.map { Kept(topic: $0.topic, name: $0.name, value: $0.value) }
        settings = message.settings.map {
            Topic.Setting(name: $0.name, value: $0.value, isSet: $0.isSet)
        }
        isRecorded = message.isRecorded
    }
}
