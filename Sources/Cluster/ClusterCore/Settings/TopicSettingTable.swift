// SPDX-License-Identifier: Apache-2.0

/// The table of all topic settings.
///
/// A new setting is a row here, and the property of ``TopicSettings`` that its use reads. The
/// property's initial value is the default. A setting or a value that older releases do not know
/// needs a new feature level; `earlier` names the values that they do know.
enum TopicSettingTable {
    private typealias Row = TopicSettingDefinition

    static var rows: [TopicSettingDefinition] {
        effective + cleanup + tiers + timestamps + guarantees + ignored + constants
            + validation("key", \.keySchemas.isEnabled, \.keySchemas.strategy)
            + validation("value", \.valueSchemas.isEnabled, \.valueSchemas.strategy)
    }

    private static let effective: [Row] = [
        Row(
            Row.policyName, .list(["compact", "delete"]), .word(\.cleanupPolicy), kafka: .list,
            brokerName: "log.cleanup.policy", featureLevel: ClusterState.settingsLevel,
            earlier: .words(["delete"]),
            """
            Cleanup policy. delete: remove records by retention.ms and retention.bytes. compact: \
            keep the latest record of each key; every record must have a key.
            """),
        Row(
            "compression.type", .words(TopicSettings.Compression.allCases.map(\.rawValue)),
            .word(\.compression), kafka: .string,
            """
            Compression codec of stored batches. The value producer keeps the producer's codec; any \
            other makes the server recompress batches, which costs CPU time.
            """),
        Row(
            "durability", .durability(1...TopicSettings.Durability.intervalMax),
            .init(\.durability, text: { $0.text }, value: { .init(plain: $0) }), kafka: .string,
            isInKafka: false,
            """
            When a record is acknowledged. fsync: after it is synced to disk, so it survives a \
            power loss. interval: immediately; it is synced within the interval. os: immediately; \
            the operating system decides when to write it.
            """),
        Row(
            DeadLetterTopic.setting, boolean,
            .init(\.takesDeadLetters, text: { "\($0)" }, value: { Bool($0) }), role: .compatibility,
            kafka: .boolean, featureLevel: ClusterState.shareGroupsLevel,
            earlier: .words(["false"]), isInKafka: false,
            "Whether share groups may write their dead letters to the topic."),
        Row(
            "max.message.bytes", .size((1 << 10)...(64 << 20)), .number(\.messageBytesMax),
            kafka: .int, brokerName: "message.max.bytes",
            "Maximum size of a record or record batch."),
        Row(
            "message.timestamp.type", .words(TopicSettings.TimestampType.allCases.map(\.rawValue)),
            .word(\.timestampType), kafka: .string, brokerName: "log.message.timestamp.type",
            """
            The source of record timestamps: the producer with CreateTime, the server with \
            LogAppendTime.
            """),
        Row(
            ClusterState.Topic.replicasSetting,
            .count(1...Int64(ReplicaSet.countMax), or: ReplicaCount.auto.text),
            .init(\.replicas, text: { $0.text }, value: { Int($0).map { .fixed($0) } ?? .auto }),
            role: .placement, kafka: .string,
            """
            Replication factor. With auto it is 3 in a cluster of three or more servers, otherwise \
            1.
            """),
        Row(
            "retention.bytes", .size(-1...Int64.max), .number(\.retentionBytes), kafka: .long,
            brokerName: "log.retention.bytes",
            "Maximum size of a partition before its oldest segments are deleted; -1 for no limit."),
        Row(
            "retention.ms", .duration(-1...Int64.max), .number(\.retentionMilliseconds),
            kafka: .long, brokerName: "log.retention.ms",
            "Retention time. Older records are deleted in whole segments; -1 for no limit."),
        Row(
            "segment.bytes", .size((1 << 20)...(2 << 30)), .number(\.segmentBytes), kafka: .int,
            brokerName: "log.segment.bytes",
            "Size at which a new segment is rolled. Retention deletes whole segments."),
        Row(
            "segment.ms", .duration(1...Int64.max), .number(\.segmentMilliseconds), kafka: .long,
            brokerName: "log.roll.ms", featureLevel: ClusterState.settingsLevel,
            earlier: .duration(1000...Int64.max),
            "Age at which a new segment is rolled, even if the active segment is not full."),
    ]

    /// These have no configurable defaults: all replicas must agree on them at any feature level.
    private static let cleanup: [Row] = [
        compaction(
            "delete.retention.ms", .duration(0...Int64.max), .number(\.tombstoneRetention), .long,
            "log.cleaner.delete.retention.ms",
            "How long a tombstone is retained after all replicas have been compacted past it."),
        compaction(
            "max.compaction.lag.ms", .duration(1...Int64.max), .number(\.compactionLagMax), .long,
            "log.cleaner.max.compaction.lag.ms",
            "Age at which a segment is closed and compacted, regardless of the dirty ratio."),
        compaction(
            "min.cleanable.dirty.ratio", .ratio,
            .init(\.dirtyRatioMin, text: { "\($0)" }, value: { Double($0) }), .double,
            "log.cleaner.min.cleanable.ratio",
            """
            Minimum uncompacted fraction of a partition's closed segments that triggers compaction.
            """),
        compaction(
            "min.compaction.lag.ms", .duration(0...Int64.max), .number(\.compactionLagMin), .long,
            "log.cleaner.min.compaction.lag.ms",
            "Minimum age of a record before it can be compacted."),
    ]

    private static let tiers: [Row] = [
        Row(
            "local.retention.bytes", .size(-2...Int64.max), .number(\.remote.localBytes),
            kafka: .long, brokerName: "log.local.retention.bytes",
            featureLevel: ClusterState.settingsLevel, earlier: .words(["-2"]),
            """
            Maximum size of a tiered partition on each disk before its oldest uploaded segments are \
            evicted; -1 for no limit, -2 for retention.bytes.
            """),
        Row(
            "local.retention.ms", .duration(-2...Int64.max), .number(\.remote.localMilliseconds),
            kafka: .long, brokerName: "log.local.retention.ms",
            featureLevel: ClusterState.settingsLevel, earlier: .words(["-2"]),
            """
            Age at which uploaded segments of a tiered topic are evicted from disk; -1 for no \
            limit, -2 for retention.ms.
            """),
        flag(
            "remote.log.copy.disable", \.remote.isCopyDisabled, level: ClusterState.settingsLevel,
            "Whether uploads are stopped. The records in the bucket stay readable."),
        flag(
            "remote.log.delete.on.disable", \.remote.deletesOnDisable,
            level: ClusterState.settingsLevel,
            """
            Whether remote.storage.enable may be turned off, which deletes the evicted records. \
            The records on the disks stay.
            """),
        flag(
            "remote.log.download.on.disable", \.remote.downloadsOnDisable,
            level: ClusterState.lastCopyLevel, isInKafka: false,
            """
            Whether remote.storage.enable may be turned off, which downloads the evicted records \
            to every replica and then releases the topic's objects.
            """),
        flag(
            RemoteTopicSettings.enableName, \.remote.isEnabled, role: .configurable,
            level: ClusterState.objectStorageLevel,
            """
            Whether the topic's records are uploaded to remote.bucket, for restore points and, \
            unless the topic is compacted, as a second tier.
            """),
    ]

    private static let timestamps: [Row] = [
        // Earlier releases store Kafka 4's default of an hour too.
        Row(
            "message.timestamp.after.max.ms", .duration(0...Int64.max),
            .number(\.timestampAfterMax), role: .compatibility, kafka: .long,
            brokerName: "log.message.timestamp.after.max.ms",
            featureLevel: ClusterState.topicRulesLevel, earlier: .words([endless, "3600000"]),
            """
            With CreateTime, a batch is rejected if a timestamp is ahead of the leader's clock by \
            more than this.
            """),
        Row(
            "message.timestamp.before.max.ms", .duration(0...Int64.max),
            .number(\.timestampBeforeMax), role: .compatibility, kafka: .long,
            brokerName: "log.message.timestamp.before.max.ms",
            featureLevel: ClusterState.topicRulesLevel, earlier: .words([endless]),
            """
            With CreateTime, a batch is rejected if a timestamp is behind the leader's clock by \
            more than this.
            """),
    ]

    private static let guarantees: [Row] = [
        Row(
            "flush.messages", .count(1...Int64.max), .number(\.flushRecords), role: .compatibility,
            kafka: .long, brokerName: "log.flush.interval.messages",
            featureLevel: ClusterState.settingsLevel, earlier: .words([endless]),
            """
            Maximum number of records between syncs of a partition. Any non-default value sets the \
            topic's durability to fsync.
            """),
        Row(
            "flush.ms", .duration(0...Int64.max), .number(\.flushMilliseconds),
            role: .compatibility, kafka: .long, brokerName: "log.flush.interval.ms",
            featureLevel: ClusterState.settingsLevel, earlier: .words([endless]),
            """
            Maximum time before a record is synced. It overrides a durability setting that would \
            sync later; 0 means fsync.
            """),
        Row(
            "min.insync.replicas", .count(1...4), .number(\.insyncReplicasMin),
            role: .compatibility, kafka: .int,
            """
            Minimum number of replicas that must store a record before it is acknowledged. A \
            majority is always required, and is reported for a topic without this setting. A \
            smaller value is kept and has no effect; a larger one is rejected.
            """),
    ]

    /// Settings that only tune Kafka's internals, with Kafka's defaults and ranges.
    private static let ignored: [Row] = [
        stored("compression.gzip.level", .number(-1...9), "-1", .int, nil, level),
        stored("compression.lz4.level", .number(1...17), "9", .int, nil, level),
        stored("compression.zstd.level", .number(-131_072...22), "3", .int, nil, level),
        stored(
            "file.delete.delay.ms", .duration(0...Int64.max), "60000", .long,
            "log.segment.delete.delay.ms", "Readers keep a deleted segment as long as they need it."
        ),
        stored("follower.replication.throttled.replicas", .replicas, "", .list, nil, throttle),
        stored(
            "index.interval.bytes", .size(0...intMax), "4096", .int, "log.index.interval.bytes",
            indexes),
        stored("leader.replication.throttled.replicas", .replicas, "", .list, nil, throttle),
        stored(
            "message.downconversion.enable", boolean, "true", .boolean,
            "log.message.downconversion.enable", format, isInKafka: false),
        stored(
            "message.format.version", .text, "3.0-IV1", .string, "log.message.format.version",
            format, isInKafka: false),
        stored(
            "preallocate", boolean, "false", .boolean, "log.preallocate",
            "The server decides when to allocate space."),
        stored(
            "segment.index.bytes", .size(4...intMax), "10485760", .int, "log.index.size.max.bytes",
            indexes),
        stored(
            "segment.jitter.ms", .duration(0...Int64.max), "0", .long, "log.roll.jitter.ms",
            "Segments are rolled at segment.ms, without jitter."),
    ]

    /// Settings whose other values would promise something that the server does not do.
    private static let constants: [Row] = [
        fixed(
            "message.timestamp.difference.max.ms", endless, .long,
            "log.message.timestamp.difference.max.ms", replaced, isInKafka: false),
        fixed("unclean.leader.election.enable", "false", .boolean, nil, majority),
    ]

    private static let boolean = TopicSettingValues.words(["true", "false"])
    private static let endless = "\(Int64.max)"
    private static let intMax = Int64(Int32.max)

    private static let format = "Batches are stored and sent in the format of Kafka 0.11 and later."
    private static let indexes = "The server chooses the density and the size of its indexes."
    private static let level = "The server compresses batches at the default level."
    private static let throttle =
        "The server's leader.replication.throttled.rate applies to all topics."

    private static let majority = "a majority of the replicas has every acknowledged record"
    private static let replaced = "message.timestamp.before.max.ms and .after.max.ms replace it"

    /// The settings of Confluent's broker for the schemas of keys or of values.
    private static func validation(
        _ side: String, _ isEnabled: any WritableKeyPath<TopicSettings, Bool> & Sendable,
        _ strategy: any WritableKeyPath<TopicSettings, SchemaValidation.Strategy> & Sendable
    ) -> [Row] {
        [
            Row(
                "confluent.\(side).schema.validation", boolean,
                .init(isEnabled, text: { "\($0)" }, value: { Bool($0) }), role: .compatibility,
                kafka: .boolean, featureLevel: ClusterState.schemasLevel,
                earlier: .words(["false"]),
                isInKafka: false,
                "Whether a batch is rejected if a \(side) is neither null nor names a registered schema."
            ),
            Row(
                "confluent.\(side).subject.name.strategy",
                .words(SchemaValidation.Strategy.allCases.map(\.rawValue)), .word(strategy),
                role: .compatibility, kafka: .string, featureLevel: ClusterState.schemasLevel,
                earlier: .words([SchemaValidation.Strategy.topic.rawValue]), isInKafka: false,
                """
                The subjects that validation accepts for a \(side): TOPIC-\(side), any that begins with \
                TOPIC-, or any at all.
                """),
        ]
    }

    /// A setting that is false by default, which is the only value of earlier releases.
    private static func flag(
        _ name: String, _ path: any WritableKeyPath<TopicSettings, Bool> & Sendable,
        role: Row.Role = .compatibility, level: UInt16, isInKafka: Bool = true,
        _ description: String
    ) -> Row {
        Row(
            name, boolean, .init(path, text: { "\($0)" }, value: { Bool($0) }), role: role,
            kafka: .boolean, featureLevel: level, earlier: .words(["false"]), isInKafka: isInKafka,
            description)
    }

    /// A setting of compaction, of which earlier releases accept only the default.
    private static func compaction(
        _ name: String, _ values: TopicSettingValues, _ field: Row.Field, _ type: Row.KafkaType,
        _ brokerName: String, _ description: String
    ) -> Row {
        Row(
            name, values, field, role: .compatibility, kafka: type, brokerName: brokerName,
            featureLevel: ClusterState.settingsLevel,
            earlier: .words([field.read(TopicSettings())]), description)
    }

    /// A setting of Kafka's that is stored and reported, and has no effect.
    private static func stored(
        _ name: String, _ values: TopicSettingValues, _ original: String, _ type: Row.KafkaType,
        _ brokerName: String?, _ reason: String, isInKafka: Bool = true
    ) -> Row {
        let field = Row.Field(
            read: { $0.ignored[name] ?? original },
            write: { $1.ignored[name] = $0 == original ? nil : $0 })
        return Row(
            name, values, field, role: .compatibility, kafka: type, brokerName: brokerName,
            featureLevel: ClusterState.settingsLevel, earlier: .words([original]), hasEffect: false,
            isInKafka: isInKafka, "No effect. \(reason)")
    }

    /// A setting of Kafka's that has one value for every topic.
    ///
    /// - Parameter reason: The reason why other values are refused.
    private static func fixed(
        _ name: String, _ value: String, _ type: Row.KafkaType, _ brokerName: String?,
        _ reason: String, isInKafka: Bool = true
    ) -> Row {
        Row(
            name, .fixed([value], reason: reason),
            Row.Field(read: { _ in value }, write: { _, _ in }), role: .compatibility, kafka: type,
            brokerName: brokerName, hasEffect: false, isInKafka: isInKafka, "Fixed: \(reason).")
    }
}
