// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// The settings of topics that have no value of their own.
public struct DefaultTopicSettings: Sendable, Hashable {
    /// The defaults by name; `partitions` is the partition count of new topics.
    ///
    /// ``Topic/Setting/isSet`` tells whether a value differs from the built-in one.
    public let settings: [Topic.Setting]
    /// Whether the cluster has recorded them; otherwise they are the configuration of the server that
    /// responded.
    public let isRecorded: Bool

    /// The value of a default, such as `retention.ms`.
    public subscript(setting name: String) -> String? {
        settings.first { $0.name == name }?.value
    }

    init(_ message: Cordwood_V1_TopicDefaults) {
        settings = message.settings.map {
            Topic.Setting(name: $0.name, value: $0.value, isSet: $0.isSet)
        }
        isRecorded = message.isRecorded
    }
}
