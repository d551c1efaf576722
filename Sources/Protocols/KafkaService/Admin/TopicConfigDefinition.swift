// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The static description of a topic setting.
struct TopicConfigDefinition: Sendable {
    /// The name of the broker configuration that holds its default.
    var brokerName: String
    var kind: ConfigEntry.Kind
    var documentation: String

    private init(_ brokerName: String, _ kind: ConfigEntry.Kind, _ documentation: String) {
        self.brokerName = brokerName
        self.kind = kind
        self.documentation = documentation
    }

    /// Finds a definition; every name in ``TopicSettings/names`` and ``TopicSettings/facts`` has
    /// one.
    init?(_ name: String) {
        guard let known = Self.settings[name] ?? Self.facts[name] else { return nil }
        self = known
    }

    private static let settings: [String: Self] = [
        "compression.type": Self(
            "compression.type", .string,
            "Compression codec of stored batches. 'producer' keeps the producer's codec."),
        "durability": Self(
            "durability", .string,
            "What an acknowledgement promises: fsync, interval(milliseconds) or os."),
        "max.message.bytes": Self(
            "message.max.bytes", .int, "The largest batch of records, in bytes."),
        "message.timestamp.type": Self(
            "log.message.timestamp.type", .string,
            "Whose times records carry: their producers' or the server's."),
        "retention.bytes": Self(
            "log.retention.bytes", .long,
            "Bytes of a partition beyond which its oldest segments are deleted; -1 for none."),
        "retention.ms": Self(
            "log.retention.ms", .long,
            "Milliseconds after which records are deleted, by whole segments; -1 for never."),
        "segment.bytes": Self(
            "log.segment.bytes", .int, "Bytes at which a new segment is begun."),
        "segment.ms": Self(
            "log.roll.ms", .long,
            "Milliseconds after which a new segment is begun, however small the old one is."),
    ]

    private static let compaction = "Belongs to compaction, which is not supported yet."
    private static let tiers = "Belongs to tiered storage, which is not supported."
    private static let replicas =
        "Not used: leader.replication.throttled.rate applies to all topics."
    private static let level = "How hard the codec tries where the server packs batches."
    private static let times = "How far records may be dated from now: as far as they are."
    private static let syncs = "Not used: durability says when records are synced to the disk."

    private static let facts: [String: Self] = [
        "cleanup.policy": Self(
            "log.cleanup.policy", .list,
            "What becomes of old segments: they are deleted when retention says so."),
        "compression.gzip.level": Self("compression.gzip.level", .int, level),
        "compression.lz4.level": Self("compression.lz4.level", .int, level),
        "compression.zstd.level": Self("compression.zstd.level", .int, level),
        "delete.retention.ms": Self("log.cleaner.delete.retention.ms", .long, compaction),
        "file.delete.delay.ms": Self(
            "log.segment.delete.delay.ms", .long, "Milliseconds until a deleted file is removed."),
        "flush.messages": Self("log.flush.interval.messages", .long, syncs),
        "flush.ms": Self("log.flush.interval.ms", .long, syncs),
        "follower.replication.throttled.replicas": Self(
            "follower.replication.throttled.replicas", .list, replicas),
        "index.interval.bytes": Self(
            "log.index.interval.bytes", .int, "Bytes between the entries of an index."),
        "leader.replication.throttled.replicas": Self(
            "leader.replication.throttled.replicas", .list, replicas),
        "local.retention.bytes": Self("log.local.retention.bytes", .long, tiers),
        "local.retention.ms": Self("log.local.retention.ms", .long, tiers),
        "max.compaction.lag.ms": Self("log.cleaner.max.compaction.lag.ms", .long, compaction),
        "message.downconversion.enable": Self(
            "log.message.downconversion.enable", .boolean,
            "Not used: no client is served that needs older formats."),
        "message.format.version": Self(
            "log.message.format.version", .string, "Not used: there is one format."),
        "message.timestamp.after.max.ms": Self(
            "log.message.timestamp.after.max.ms", .long, times),
        "message.timestamp.before.max.ms": Self(
            "log.message.timestamp.before.max.ms", .long, times),
        "message.timestamp.difference.max.ms": Self(
            "log.message.timestamp.difference.max.ms", .long, times),
        "min.cleanable.dirty.ratio": Self("log.cleaner.min.cleanable.ratio", .double, compaction),
        "min.compaction.lag.ms": Self("log.cleaner.min.compaction.lag.ms", .long, compaction),
        "min.insync.replicas": Self(
            "min.insync.replicas", .int,
            "How many replicas must have a record that is acknowledged."),
        "preallocate": Self(
            "log.preallocate", .boolean, "Whether files take their whole size from the start."),
        "remote.log.copy.disable": Self("remote.log.copy.disable", .boolean, tiers),
        "remote.log.delete.on.disable": Self("remote.log.delete.on.disable", .boolean, tiers),
        "remote.storage.enable": Self("remote.storage.enable", .boolean, tiers),
        "segment.index.bytes": Self(
            "log.index.size.max.bytes", .int, "Not used: an index takes what it needs."),
        "segment.jitter.ms": Self(
            "log.roll.jitter.ms", .long, "Milliseconds by which segment.ms varies."),
        "unclean.leader.election.enable": Self(
            "unclean.leader.election.enable", .boolean,
            "Whether a replica that lacks records may lead."),
    ]
}
