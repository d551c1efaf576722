// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import GroupCore

/// The configurations of topics and of this broker, under Kafka's names.
extension RequestHandlers {
    /// The topic settings that Kafka's clients see as configurations, sorted by name.
    private static let topicSettings = TopicSettingDefinition.all.filter { $0.role != .placement }

    /// The configurations of a topic, sorted by name.
    func entries(of topic: TopicDescription) -> [ConfigEntry] {
        let own = Dictionary(
            topic.settings.filter(\.isSet).map { ($0.name, $0.value) },
            uniquingKeysWith: { first, _ in first })
        let defaults = broker.topicDefaults.settings
        return Self.topicSettings.compactMap { definition in
            let name = definition.name
            var synonyms = brokerSynonyms(of: definition, defaults, voterCount: topic.voterCount)
            if let value = own[name] {
                synonyms.insert(
                    ConfigEntry.Synonym(name: name, value: value, source: .topic), at: 0)
            }
            guard let acting = synonyms.first else { return nil }
            // Differs from the defaults while retention is suspended.
            let present = topic.settings.first { $0.name == name }?.value
            return ConfigEntry(
                name: name, value: present ?? acting.value, source: acting.source,
                kind: definition.kafkaType,
                isReadOnly: definition.isFixed || !definition.isInKafka,
                documentation: definition.description,
                synonyms: synonyms)
        }
    }

    /// The broker's values for a topic setting: the configured default, then the built-in one.
    private func brokerSynonyms(
        of definition: TopicSettingDefinition, _ defaults: TopicSettings, voterCount: Int
    ) -> [ConfigEntry.Synonym] {
        let isMinimum = definition.name == TopicDescription.insyncName
        let majority = isMinimum ? "\(voterCount / 2 + 1)" : nil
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
            entry("broker.rack", .string, settings.rack, "", "The rack of this broker."),
            entry("node.id", .int, "\(brokerID)", nil, "The id of this broker."),
            entry("broker.id", .int, "\(brokerID)", nil, "The id of this broker."),
            entry(
                "log.dirs", .list, broker.dataDirectory, nil,
                "The directory that stores the log data."),
            entry(
                "advertised.listeners", .list,
                "\(settings.listenerLabel)://\(HostPort.text(advertised.host, advertised.port))",
                nil,
                "The addresses advertised to clients."),
            entry(
                "num.partitions", .int, "\(broker.topicDefaults.partitionCount)",
                "\(unsetBroker.partitionCountDefault)",
                "The default number of partitions per topic."),
            entry(
                "log.retention.check.interval.ms", .long,
                "\(broker.settings.housekeepingMilliseconds)",
                "\(unsetBroker.housekeepingMilliseconds)",
                "The interval between retention checks, in milliseconds."),
            entry(
                "default.replication.factor", .int, "\(replicationFactor)", "1",
                "The default replication factor."),
            entry(
                "delete.topic.enable", .boolean, "true", "true", "Whether topics can be deleted."),
            entry(
                "auto.create.topics.enable", .boolean, "\(settings.autoCreateTopics)",
                "\(unset.autoCreateTopics)",
                "Whether a missing topic is created automatically when a client requests it."),
            entry(
                "socket.request.max.bytes", .int, "\(settings.requestBytesMax)",
                "\(unset.requestBytesMax)", "The maximum request size, in bytes."),
            entry(
                "fetch.max.bytes", .int, "\(settings.fetchBytesMax)", "\(unset.fetchBytesMax)",
                "The maximum fetch response size, in bytes. A larger first batch is still returned."
            ),
            entry(
                "queued.max.request.bytes", .long, "\(settings.serverBytesMax)",
                "\(unset.serverBytesMax)",
                "The total size of in-flight requests, in bytes, above which no more are read."),
            entry(
                "connections.max.idle.ms", .long, "\(settings.idleMax)", "\(unset.idleMax)",
                "The idle time after which a connection is closed, in milliseconds."),
            entry(
                "max.connections", .int, "\(settings.connectionsMax)", "\(unset.connectionsMax)",
                "The maximum number of connections."),
            entry(
                "max.connections.per.ip", .int, "\(settings.connectionsPerAddressMax)",
                "\(unset.connectionsPerAddressMax)",
                "The maximum number of connections per IP address."),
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
                "The time an empty group waits for more members before its first rebalance, in milliseconds."
            ),
            entry(
                "group.max.session.timeout.ms", .int, "\(groups.sessionTimeoutMax)",
                "\(unset.sessionTimeoutMax)",
                "The maximum session timeout of a group member, in milliseconds."),
            entry(
                "group.min.session.timeout.ms", .int, "\(groups.sessionTimeoutMin)",
                "\(unset.sessionTimeoutMin)",
                "The minimum session timeout of a group member, in milliseconds."),
            entry(
                "group.consumer.heartbeat.interval.ms", .int, "\(groups.consumerHeartbeatInterval)",
                "\(unset.consumerHeartbeatInterval)", GroupConfigKey.heartbeatInterval.documentation
            ),
            entry(
                "group.consumer.session.timeout.ms", .int, "\(groups.consumerSessionTimeout)",
                "\(unset.consumerSessionTimeout)", GroupConfigKey.sessionTimeout.documentation),
            entry(
                "group.max.size", .int, "\(groups.membersMax)", "\(unset.membersMax)",
                "The maximum number of members in a group."),
            entry(
                "offset.metadata.max.bytes", .int, "\(groups.offsetMetadataSizeMax)",
                "\(unset.offsetMetadataSizeMax)",
                "The maximum size of a committed offset's metadata, in bytes."),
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
