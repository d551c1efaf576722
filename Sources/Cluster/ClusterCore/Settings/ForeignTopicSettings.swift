// SPDX-License-Identifier: Apache-2.0

/// The names under which Kafka's brokers and Redpanda keep the settings and defaults of topics.
package enum ForeignTopicSettings {
    /// The name of each topic setting or default in Cordwood, with its other names.
    static let otherNames: [String: [String]] = [
        "partitions": ["num.partitions", "default_topic_partitions"],
        "replicas": [
            "default.replication.factor", "replication.factor", "default_topic_replications",
        ],
        "retention.ms": [
            "log.retention.hours", "log.retention.minutes", "log.retention.ms", "retention.hours",
            "log_retention_ms",
        ],
        "retention.bytes": ["log.retention.bytes", "retention_bytes"],
        "local.retention.ms": ["log.local.retention.ms", "retention.local.target.ms"],
        "local.retention.bytes": ["log.local.retention.bytes", "retention.local.target.bytes"],
        "segment.bytes": ["log.segment.bytes", "log_segment_size"],
        "segment.ms": ["log.roll.hours", "log.roll.ms", "log_segment_ms"],
        "cleanup.policy": ["log.cleanup.policy", "log_cleanup_policy"],
        "compression.type": ["log_compression_type"],
        "max.message.bytes": ["message.max.bytes", "kafka_batch_max_bytes"],
        "message.timestamp.type": ["log.message.timestamp.type", "log_message_timestamp_type"],
        "message.timestamp.after.max.ms": ["log.message.timestamp.after.max.ms"],
        "message.timestamp.before.max.ms": ["log.message.timestamp.before.max.ms"],
        "delete.retention.ms": ["log.cleaner.delete.retention.ms"],
        "min.cleanable.dirty.ratio": ["log.cleaner.min.cleanable.ratio"],
        "min.compaction.lag.ms": ["log.cleaner.min.compaction.lag.ms"],
        "max.compaction.lag.ms": ["log.cleaner.max.compaction.lag.ms"],
        "durability": ["log.flush.interval.messages", "log.flush.interval.ms", "write.caching"],
        "remote.storage.enable": ["redpanda.remote.write", "redpanda.remote.read"],
    ]

    /// The name in Cordwood of a setting of Kafka or Redpanda; `nil` for any other name.
    package static func equivalent(of name: String) -> String? {
        // No name is listed twice, so the order of the dictionary does not matter.
        otherNames.first { $0.value.contains(name) }?.key
    }

    /// The sentence that points from a foreign name to a key, with the unit where it differs.
    package static func hint(from name: String, to key: String) -> String {
        if name.hasSuffix(".hours") { return "Use \(key), with a unit: 168h for 168 hours." }
        if name.hasSuffix(".minutes") { return "Use \(key), with a unit: 30m for 30 minutes." }
        return "Use \(key)."
    }

    /// The hint for a name that is not among the valid ones.
    static func hint(forUnknown name: String, among valid: [String]) -> String {
        let equivalent = equivalent(of: name) ?? name
        if valid.contains(equivalent) { return hint(from: name, to: equivalent) }
        guard equivalent == TopicDefaults.partitionsName else {
            return "use one of: " + valid.joined(separator: ", ")
        }
        return "The partition count is not a setting: use --partitions of cordwood topic create, "
            + "or cordwood topic add-partitions."
    }
}
