// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore

/// The configurations of topics and of this broker, under Kafka's names.
extension RequestHandlers {
    /// The topic settings that Kafka's clients see as configurations, sorted by name.
    private static let topicSettings = TopicSettingDefinition.all.filter { $0.role != .placement }
    private static let insyncName = "min.insync.replicas"

    /// The configurations of a topic, sorted by name.
    func entries(of topic: TopicDescription) -> [ConfigEntry] {
        let own = Dictionary(
            topic.settings.filter(\.isSet).map { ($0.name, $0.value) },
            uniquingKeysWith: { first, _ in first })
        let defaults = broker.topicDefaults.settings
        return Self.topicSettings.compactMap { definition in
            let name = definition.name
            var synonyms = brokerSynonyms(of: definition, defaults, voterCount: topic.voterCount)
            let original = synonyms.first?.value
            if let value = own[name] {
                synonyms.insert(
                    ConfigEntry.Synonym(name: name, value: value, source: .topic), at: 0)
            }
            guard let acting = synonyms.first else { return nil }
            // Differs from the defaults while retention is suspended.
            let present = topic.settings.first { $0.name == name }?.value
            // A majority acknowledges each record, whichever smaller number the topic states.
            let value = (name == Self.insyncName ? original : present) ?? acting.value
            return ConfigEntry(
                name: name, value: value, source: acting.source, kind: definition.kafkaType,
                isReadOnly: definition.isFixed || !definition.isInKafka,
                documentation: definition.description,
                synonyms: synonyms)
        }
    }

    /// The broker's values for a topic setting: the configured default, then the built-in one.
    private func brokerSynonyms(
        of definition: TopicSettingDefinition, _ defaults: TopicSettings, voterCount: Int
    ) -> [ConfigEntry.Synonym] {
        let majority = definition.name == Self.insyncName ? "\(voterCount / 2 + 1)" : nil
        let original = majority ?? definition.defaultValue
        let value = majority ?? defaults.value(of: definition.name) ?? original
        let fallback = ConfigEntry.Synonym(
            name: definition.brokerName, value: original, source: .default)
        guard value != original else { return [fallback] }
        return [
            ConfigEntry.Synonym(
                name: definition.brokerName, value: value, source: .configurationFile), fallback,
        ]
    }

    /// The configurations of this broker, sorted by name; each is in effect or a constant.
    func brokerEntries(_ broker: Broker, advertised: KafkaSettings.Address) -> [ConfigEntry] {
        let defaults = broker.topicDefaults.settings
        let topics = Self.topicSettings.compactMap { definition in
            let synonyms = brokerSynonyms(
                of: definition, defaults, voterCount: Int(replicationFactor))
            return synonyms.first.map { acting in
                ConfigEntry(
                    name: acting.name, value: acting.value, source: acting.source,
                    kind: definition.kafkaType, isReadOnly: true,
                    documentation: definition.description, synonyms: synonyms)
            }
        }
        let throttles = throttleEntries(of: broker.serverNumber, broker)
        return (topics + throttles + ownBrokerEntries(broker, advertised)).sorted {
            $0.name < $1.name
        }
    }

    private func ownBrokerEntries(
        _ broker: Broker, _ advertised: KafkaSettings.Address
    ) -> [ConfigEntry] {
        let unset = KafkaSettings()
        let unsetBroker = BrokerSettings()
        let entries = [
            entry("node.id", .int, "\(brokerID)", nil, "The number of this broker."),
            entry("broker.id", .int, "\(brokerID)", nil, "The number of this broker."),
            entry("log.dirs", .list, broker.dataDirectory, nil, "Where all records are kept."),
            entry(
                "advertised.listeners", .list,
                "\(settings.listenerLabel)://\(advertised.host):\(advertised.port)", nil,
                "What clients are told to connect to."),
            entry(
                "num.partitions", .int, "\(broker.topicDefaults.partitionCount)",
                "\(unsetBroker.partitionCountDefault)",
                "Partitions of a topic whose creator does not say how many."),
            entry(
                "log.retention.check.interval.ms", .long,
                "\(broker.settings.housekeepingMilliseconds)",
                "\(unsetBroker.housekeepingMilliseconds)",
                "Milliseconds between looks at what retention asks for."),
            entry(
                "default.replication.factor", .int, "\(replicationFactor)", "1",
                "Replicas of a topic's partitions."),
            entry(
                "delete.topic.enable", .boolean, "true", "true", "Whether topics can be deleted."),
            entry(
                "auto.create.topics.enable", .boolean, "\(settings.autoCreateTopics)",
                "\(unset.autoCreateTopics)",
                "Whether a topic that is asked for, and is not there, is created."),
            entry(
                "socket.request.max.bytes", .int, "\(settings.requestBytesMax)",
                "\(unset.requestBytesMax)", "The largest request, in bytes."),
            entry(
                "fetch.max.bytes", .int, "\(settings.fetchBytesMax)", "\(unset.fetchBytesMax)",
                "The largest answer to a fetch, in bytes, but for a larger first batch."),
            entry(
                "queued.max.request.bytes", .long, "\(settings.serverBytesMax)",
                "\(unset.serverBytesMax)",
                "Bytes of requests under way beyond which no more are read."),
            entry(
                "connections.max.idle.ms", .long, "\(settings.idleMax)", "\(unset.idleMax)",
                "Milliseconds after which a connection without requests is closed."),
            entry(
                "max.connections", .int, "\(settings.connectionsMax)", "\(unset.connectionsMax)",
                "Connections at a time."),
            entry(
                "max.connections.per.ip", .int, "\(settings.connectionsPerAddressMax)",
                "\(unset.connectionsPerAddressMax)", "Connections at a time from one address."),
        ]
        return entries + groupEntries(broker.settings.groups, unset: unsetBroker.groups)
    }

    private func groupEntries(
        _ groups: GroupSettings, unset: GroupSettings
    ) -> [ConfigEntry] {
        [
            entry(
                "group.initial.rebalance.delay.ms", .int, "\(groups.initialRebalanceDelay)",
                "\(unset.initialRebalanceDelay)",
                "Milliseconds that an empty group waits for more members before it shares out."),
            entry(
                "group.max.session.timeout.ms", .int, "\(groups.sessionTimeoutMax)",
                "\(unset.sessionTimeoutMax)",
                "The greatest session timeout that a member may ask for, in milliseconds."),
            entry(
                "group.min.session.timeout.ms", .int, "\(groups.sessionTimeoutMin)",
                "\(unset.sessionTimeoutMin)",
                "The least session timeout that a member may ask for, in milliseconds."),
            entry(
                "group.max.size", .int, "\(groups.membersMax)", "\(unset.membersMax)",
                "The most members of a group."),
            entry(
                "offset.metadata.max.bytes", .int, "\(groups.offsetMetadataSizeMax)",
                "\(unset.offsetMetadataSizeMax)", "The most bytes beside a committed offset."),
        ]
    }

    /// A configuration that only brokers have.
    ///
    /// - Parameter original: The built-in default; `nil` if there is none.
    private func entry(
        _ name: String, _ kind: ConfigEntry.Kind, _ value: String, _ original: String?,
        _ documentation: String
    ) -> ConfigEntry {
        var synonyms: [ConfigEntry.Synonym] = []
        if value != original {
            synonyms.append(
                ConfigEntry.Synonym(name: name, value: value, source: .configurationFile))
        }
        if let original {
            synonyms.append(ConfigEntry.Synonym(name: name, value: original, source: .default))
        }
        return ConfigEntry(
            name: name, value: value, source: synonyms.first?.source ?? .default, kind: kind,
            isReadOnly: true, documentation: documentation, synonyms: synonyms)
    }
}
