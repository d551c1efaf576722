// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// A configuration of a topic, a group or this broker, as Kafka's clients see it.
struct ConfigEntry: Sendable, Equatable {
    /// The source of a value, with Kafka's numbers.
    enum Source: Int8, Sendable {
        case topic = 1
        case thisBroker = 2
        case allBrokers = 3
        case configurationFile = 4
        case `default` = 5
        case group = 8
    }

    typealias Kind = TopicSettingDefinition.KafkaType

    /// The same configuration at another source, which applies if this one is not set.
    struct Synonym: Sendable, Equatable {
        var name: String
        var value: String
        var source: Source
    }

    var name: String
    var value: String
    var source: Source
    var kind: Kind
    /// Whether tools should neither change it nor copy it to a topic of Kafka.
    var isReadOnly: Bool
    var documentation: String
    /// All sources that set a value; the first one applies.
    var synonyms: [Synonym]
}
