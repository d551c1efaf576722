// SPDX-License-Identifier: Apache-2.0

extension TopicSettings {
    /// A setting of Kafka's that has one fixed value here.
    private struct Fact {
        var name: String
        var value: String
        /// The reason why other values are refused.
        var reason: String
        /// Kafka 4's default, which is accepted too where the difference has no effect here.
        var newerDefault: String?

        init(_ name: String, _ value: String, _ reason: String, newerDefault: String? = nil) {
            self.name = name
            self.value = value
            self.reason = reason
            self.newerDefault = newerDefault
        }
    }

    /// Settings of Kafka's that have one fixed value for every topic, sorted by name.
    ///
    /// Requests may state them with that value, so that topic definitions for Kafka need no
    /// changes, and tools may write out all settings. Any other value is refused, except for
    /// ``TopicSettings/insyncReplicasMin``.
    public static let facts = table.map { TopicOverride(name: $0.name, value: $0.value) }

    /// The fixed value of a setting; `nil` if the setting is not fixed.
    static func fact(_ name: String) -> String? { table.first { $0.name == name }?.value }

    /// The reason why a fixed setting cannot have a value; `nil` if it can.
    static func refusal(of value: String, for name: String) -> String? {
        guard let fact = table.first(where: { $0.name == name }), value != fact.value,
            value != fact.newerDefault
        else { return nil }
        return fact.reason
    }

    private static let endless = "\(Int64.max)"
    private static let compaction = "compaction is not supported yet"
    private static let fixed = "the server does this in one way"
    private static let level = "batches are packed at this level"
    private static let majority = "a majority of the replicas has every acknowledged record"
    private static let throttle =
        "the server's leader.replication.throttled.rate applies to all topics"
    private static let tiers = "all records are on the server's own disk"

    private static let table = [
        Fact("cleanup.policy", "delete", compaction),
        Fact("compression.gzip.level", "-1", level),
        Fact("compression.lz4.level", "9", level),
        Fact("compression.zstd.level", "3", level),
        Fact("delete.retention.ms", "86400000", compaction),
        Fact("file.delete.delay.ms", "60000", fixed),
        Fact("flush.messages", endless, "durability says when records are synced"),
        Fact("flush.ms", endless, "durability says when records are synced"),
        Fact("follower.replication.throttled.replicas", "", throttle),
        Fact("index.interval.bytes", "4096", fixed),
        Fact("leader.replication.throttled.replicas", "", throttle),
        Fact("local.retention.bytes", "-2", tiers),
        Fact("local.retention.ms", "-2", tiers),
        Fact("max.compaction.lag.ms", endless, compaction),
        Fact("message.downconversion.enable", "true", fixed),
        Fact("message.format.version", "3.0-IV1", fixed),
        Fact(
            "message.timestamp.after.max.ms", endless, "records of any time are taken",
            newerDefault: "3600000"),
        Fact("message.timestamp.before.max.ms", endless, "records of any time are taken"),
        Fact("message.timestamp.difference.max.ms", endless, "records of any time are taken"),
        Fact("min.cleanable.dirty.ratio", "0.5", compaction),
        Fact("min.compaction.lag.ms", "0", compaction),
        Fact("min.insync.replicas", "1", majority),
        Fact("preallocate", "false", fixed),
        Fact("remote.log.copy.disable", "false", tiers),
        Fact("remote.log.delete.on.disable", "false", tiers),
        Fact("remote.storage.enable", "false", tiers),
        Fact("segment.index.bytes", "10485760", fixed),
        Fact("segment.jitter.ms", "0", fixed),
        Fact("unclean.leader.election.enable", "false", majority),
    ]
}
