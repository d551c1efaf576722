// SPDX-License-Identifier: Apache-2.0

public import Faults

/// A topic's settings, with Kafka's names where Kafka has them.
///
/// ``TopicSettingDefinition`` has the range and the description of each.
public struct TopicSettings: Sendable, Equatable {
    /// The guarantee of an acknowledgement; see docs/durability.md.
    public enum Durability: Sendable, Equatable {
        /// The records were synced to the disk.
        case fsync
        /// The records are in the page cache, and are synced at this interval.
        case interval(milliseconds: Int)
        /// The records are in the page cache; the operating system decides when to write them.
        case os

        /// The longest interval, in milliseconds.
        static let intervalMax: Int64 = 3_600_000

        /// Converts the plain form, such as `interval(1000)`.
        init?(plain text: String) {
            switch text {
            case "fsync": self = .fsync
            case "os": self = .os
            default:
                guard let interval = Int(text.filter(\.isNumber)) else { return nil }
                self = .interval(milliseconds: interval)
            }
        }

        /// The plain form.
        var text: String {
            switch self {
            case .fsync: "fsync"
            case .interval(let milliseconds): "interval(\(milliseconds))"
            case .os: "os"
            }
        }
    }

    /// The source of the records' timestamps.
    public enum TimestampType: String, Sendable, CaseIterable {
        /// Producers set the timestamps.
        case createTime = "CreateTime"
        /// The server sets the timestamps when it appends the records.
        case logAppendTime = "LogAppendTime"
    }

    /// The compression of stored batches.
    public enum Compression: String, Sendable, CaseIterable {
        /// Batches keep their producer's compression.
        case producer
        case uncompressed, gzip, snappy, lz4, zstd
    }

    /// The ways in which records are removed; the raw values keep the order that a user gave.
    public enum CleanupPolicy: String, Sendable, CaseIterable {
        /// Retention deletes old records.
        case delete
        /// Compaction keeps the last record of each key.
        case compact
        case compactAndDelete = "compact,delete"
        case deleteAndCompact = "delete,compact"
        /// All records stay.
        case neither = ""

        /// Whether the topic is compacted.
        public var compacts: Bool { self != .delete && self != .neither }
        /// Whether retention applies.
        public var deletes: Bool { self != .compact && self != .neither }
    }

    /// `durability`.
    public var durability: Durability = .fsync
    /// `segment.bytes`.
    public var segmentBytes: Int = 128 << 20
    /// `segment.ms`.
    public var segmentMilliseconds: Int64 = 7 * 86_400_000
    /// `retention.ms`; -1 for no limit.
    public var retentionMilliseconds: Int64 = -1
    /// `retention.bytes`; -1 for no limit.
    public var retentionBytes: Int64 = -1
    /// `max.message.bytes`, the limit of an encoded batch.
    public var messageBytesMax: Int = 1 << 20

    /// `message.timestamp.type`.
    public var timestampType: TimestampType = .createTime
    /// `message.timestamp.before.max.ms`.
    package var timestampBeforeMax = Int64.max
    /// `message.timestamp.after.max.ms`.
    package var timestampAfterMax = Int64.max
    /// `confluent.key.schema.validation` and `confluent.key.subject.name.strategy`.
    package var keySchemas = SchemaValidation()
    /// The same for values.
    package var valueSchemas = SchemaValidation()
    /// `errors.deadletterqueue.group.enable`.
    package var takesDeadLetters = false
    /// `remote.*` and `local.retention.*`.
    package var remote = RemoteTopicSettings()
    /// `nil` unless the topic belongs to a mirror.
    package internal(set) var mirror: TopicMirrorSettings?
    /// `compression.type`.
    public var compression: Compression = .producer

    /// `cleanup.policy`.
    public var cleanupPolicy: CleanupPolicy = .delete
    /// `min.cleanable.dirty.ratio`.
    public var dirtyRatioMin = 0.5
    /// `min.compaction.lag.ms`.
    public var compactionLagMin: Int64 = 0
    /// `max.compaction.lag.ms`.
    public var compactionLagMax = Int64.max
    /// `delete.retention.ms`.
    public var tombstoneRetention: Int64 = 86_400_000
    /// Whether compaction waits for a release that supports all stored settings.
    package internal(set) var suspendsCompaction = false

    /// `min.insync.replicas`.
    ///
    /// A statement without effect: an acknowledged record is on a majority of the replicas, and the
    /// server refuses topics whose majority is smaller.
    public var insyncReplicasMin: Int = 1

    /// `flush.messages`.
    var flushRecords = Int64.max
    /// `flush.ms`.
    var flushMilliseconds = Int64.max
    /// The values of settings without an effect that differ from their defaults.
    var ignored: [String: String] = [:]

    /// `replicas`.
    ///
    /// Kafka's clients see it as the replication factor, so it is not among the ``names``.
    public var replicas: ReplicaCount = .auto

    /// The default settings.
    public init() {}

    /// The names of the settings that have an effect and a configurable default, sorted.
    public static let names = TopicSettingDefinition.all.filter { $0.role == .configurable }
        .map(\.name)

    /// The other settings of Kafka's with their defaults, which are fixed, sorted by name.
    ///
    /// Requests may state them, so that topic definitions for Kafka need no changes.
    public static let facts = TopicSettingDefinition.all.filter { $0.role == .compatibility }
        .map { TopicOverride(name: $0.name, value: $0.defaultValue) }

    /// The value of a setting in its plain form: a decimal number or a word.
    public func value(of name: String) -> String? {
        TopicSettingDefinition.named(name)?.field.read(self)
    }

    /// Sets a setting from text, such as `1048576`, `1MiB`, `1Mi` or `1.048576e+06`.
    ///
    /// - Throws: ``Faults/ErrorCode/unknownSetting``, ``Faults/ErrorCode/invalidSetting``.
    public mutating func set(_ name: String, to value: String) throws(Fault) {
        guard let definition = TopicSettingDefinition.named(name) else {
            throw Fault(
                .unknownSetting, "unknown topic setting \(TopicName.quoted(name))",
                hint: ForeignTopicSettings.hint(
                    forUnknown: name,
                    among: TopicSettingDefinition.all.filter(\.hasEffect).map(\.name)))
        }
        definition.field.write(try definition.plain(value), &self)
    }

    /// The weakest durability that keeps the promises of `durability`, `flush.messages` and `flush.ms`.
    var flushingDurability: Durability {
        guard flushRecords == .max, flushMilliseconds > 0 else { return .fsync }
        guard flushMilliseconds < .max else { return durability }
        let longest = Int(min(flushMilliseconds, Durability.intervalMax))
        return switch durability {
        case .fsync: .fsync
        case .interval(let milliseconds): .interval(milliseconds: min(milliseconds, longest))
        case .os: .interval(milliseconds: longest)
        }
    }
}
