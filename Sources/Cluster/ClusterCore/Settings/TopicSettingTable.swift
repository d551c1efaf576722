// SPDX-License-Identifier: Apache-2.0

/// The table of all topic settings.
///
/// A new setting is a row here, and the property of ``TopicSettings`` that its use reads. The
/// property's initial value is the default. A setting that older releases do not know needs a new
/// feature level.
enum TopicSettingTable {
    private typealias Row = TopicSettingDefinition

    static var rows: [TopicSettingDefinition] { effective + compatible }

    private static let effective: [Row] = [
        Row(
            "compression.type", .words(TopicSettings.Compression.allCases.map(\.rawValue)),
            .word(\.compression), kafka: .string,
            """
            Compression codec of stored batches. The value producer keeps the producer's codec; any \
            other makes the server recompress batches, which costs CPU time.
            """),
        Row(
            "durability", .durability(1...3_600_000),
            .init(\.durability, text: { $0.text }, value: { .init(plain: $0) }), kafka: .string,
            """
            When a record is acknowledged. fsync: once it is on disk, so it survives a power loss. \
            interval: at once, and it is synced within that time. os: at once, and the operating \
            system decides when to write it.
            """),
        Row(
            "max.message.bytes", .size((1 << 10)...(64 << 20)), .number(\.messageBytesMax),
            kafka: .int, brokerName: "message.max.bytes",
            "The largest record, or batch of records, that the topic accepts."),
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
            The number of replicas of each partition. With auto it is three from three servers on, \
            otherwise one.
            """),
        Row(
            "retention.bytes", .size(-1...Int64.max), .number(\.retentionBytes), kafka: .long,
            brokerName: "log.retention.bytes",
            "Size of a partition beyond which its oldest segments are deleted; -1 for no limit."),
        Row(
            "retention.ms", .duration(-1...Int64.max), .number(\.retentionMilliseconds),
            kafka: .long, brokerName: "log.retention.ms",
            "Age beyond which records are deleted, in whole segments; -1 for no limit."),
        Row(
            "segment.bytes", .size((1 << 20)...(2 << 30)), .number(\.segmentBytes), kafka: .int,
            brokerName: "log.segment.bytes",
            "Size at which a new segment begins. Retention deletes whole segments."),
        Row(
            "segment.ms", .duration(1000...Int64.max), .number(\.segmentMilliseconds), kafka: .long,
            brokerName: "log.roll.ms",
            "Age at which a new segment begins, however small the current one is."),
    ]

    private static let compatible: [Row] = [
        Row(
            "min.insync.replicas", .count(1...4), .number(\.insyncReplicasMin),
            role: .compatibility, kafka: .int,
            "Acknowledged records are on a majority of the replicas; a larger value is refused."),
        fixed("cleanup.policy", "delete", .list, "log.cleanup.policy", compaction),
        fixed("compression.gzip.level", "-1", .int, nil, level),
        fixed("compression.lz4.level", "9", .int, nil, level),
        fixed("compression.zstd.level", "3", .int, nil, level),
        fixed(
            "delete.retention.ms", "86400000", .long, "log.cleaner.delete.retention.ms", compaction),
        fixed("file.delete.delay.ms", "60000", .long, "log.segment.delete.delay.ms", oneWay),
        fixed("flush.messages", endless, .long, "log.flush.interval.messages", syncs),
        fixed("flush.ms", endless, .long, "log.flush.interval.ms", syncs),
        fixed("follower.replication.throttled.replicas", "", .list, nil, throttle),
        fixed("index.interval.bytes", "4096", .int, "log.index.interval.bytes", oneWay),
        fixed("leader.replication.throttled.replicas", "", .list, nil, throttle),
        fixed("local.retention.bytes", "-2", .long, "log.local.retention.bytes", tiers),
        fixed("local.retention.ms", "-2", .long, "log.local.retention.ms", tiers),
        fixed(
            "max.compaction.lag.ms", endless, .long, "log.cleaner.max.compaction.lag.ms", compaction
        ),
        fixed(
            "message.downconversion.enable", "true", .boolean, "log.message.downconversion.enable",
            oneWay),
        fixed("message.format.version", "3.0-IV1", .string, "log.message.format.version", oneWay),
        fixed(
            "message.timestamp.after.max.ms", endless, .long, "log.message.timestamp.after.max.ms",
            times, newerDefault: "3600000"),
        fixed(
            "message.timestamp.before.max.ms", endless, .long,
            "log.message.timestamp.before.max.ms", times),
        fixed(
            "message.timestamp.difference.max.ms", endless, .long,
            "log.message.timestamp.difference.max.ms", times),
        fixed(
            "min.cleanable.dirty.ratio", "0.5", .double, "log.cleaner.min.cleanable.ratio",
            compaction),
        fixed("min.compaction.lag.ms", "0", .long, "log.cleaner.min.compaction.lag.ms", compaction),
        fixed("preallocate", "false", .boolean, "log.preallocate", oneWay),
        fixed("remote.log.copy.disable", "false", .boolean, nil, tiers),
        fixed("remote.log.delete.on.disable", "false", .boolean, nil, tiers),
        fixed("remote.storage.enable", "false", .boolean, nil, tiers),
        fixed("segment.index.bytes", "10485760", .int, "log.index.size.max.bytes", oneWay),
        fixed("segment.jitter.ms", "0", .long, "log.roll.jitter.ms", oneWay),
        fixed("unclean.leader.election.enable", "false", .boolean, nil, majority),
    ]

    private static let endless = "\(Int64.max)"
    private static let compaction = "compaction is not supported yet"
    private static let level = "the server compresses batches at this level"
    private static let majority = "a majority of the replicas has every acknowledged record"
    private static let oneWay = "the server does this in one way"
    private static let syncs = "durability says when records are synced"
    private static let throttle =
        "the server's leader.replication.throttled.rate applies to all topics"
    private static let tiers = "all records are on the server's own disk"
    private static let times = "records with any timestamp are accepted"

    /// A setting of Kafka's that has one value for every topic.
    ///
    /// - Parameters:
    ///   - reason: The reason why other values are refused.
    ///   - newerDefault: Kafka 4's default, which is accepted too: the difference has no effect here.
    private static func fixed(
        _ name: String, _ value: String, _ type: Row.KafkaType, _ brokerName: String?,
        _ reason: String, newerDefault: String? = nil
    ) -> Row {
        Row(
            name, .fixed([value, newerDefault].compactMap { $0 }, reason: reason),
            Row.Field(read: { _ in value }, write: { _, _ in }), role: .compatibility, kafka: type,
            brokerName: brokerName, "Fixed: \(reason).")
    }
}
