// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Records
internal import Replication

/// The settings of a topic by which a partition accepts batches.
struct AppendLimits {
    let batchSizeMax: Int
    /// The codec that all batches are compressed with; `nil` keeps the producer's.
    let codec: CompressionCodec?
    let policy: TopicSettings.CleanupPolicy
    /// `nil` unless the topic belongs to a mirror.
    let mirrorPhase: MirroredTopic.Phase?
    /// Whether every record of a valid size is stored as it is, which holds for most topics.
    private(set) var limitsOnlySize = false
    /// The rules that do not depend on the time.
    private let fixedRules: RecordRules
    /// How far a timestamp may be from the cluster's time, in milliseconds; `nil` for any distance.
    private let timestampDistanceMax: (before: Int64, after: Int64)?

    init(_ settings: TopicSettings, schemas: (key: SchemaRule?, value: SchemaRule?) = (nil, nil)) {
        batchSizeMax = settings.messageBytesMax
        codec = settings.codec
        policy = settings.cleanupPolicy
        mirrorPhase = settings.mirror?.phase
        var rules = RecordRules(requiresKeys: policy.compacts)
        (rules.keySchema, rules.valueSchema) = schemas
        fixedRules = rules
        let (before, after) = (settings.timestampBeforeMax, settings.timestampAfterMax)
        let limitsTime = settings.timestampType == .createTime && min(before, after) < .max
        timestampDistanceMax = limitsTime ? (before, after) : nil
        limitsOnlySize =
            rules.isEmpty && !limitsTime && !packsRecords && mirrorPhase?.refusal == nil
    }

    /// Whether batches that the server builds still need compression.
    var packsRecords: Bool { codec != nil && codec != CompressionCodec.none }

    /// The rules at a time; if either of two clocks may be right, a timestamp is valid by either.
    func rules(at now: @autoclosure () -> NodeTime) -> RecordRules {
        guard let (before, after) = timestampDistanceMax else { return fixedRules }
        let now = now()
        let (widened, overflow) = before.addingReportingOverflow(now.verdict.spread)
        var rules = fixedRules
        rules.timestamps = RecordRules.timestamps(
            around: now.wall, before: overflow ? .max : widened, after: after)
        return rules
    }
}

extension TopicSettings {
    /// The codec that batches are compressed with; `nil` keeps the producer's.
    var codec: CompressionCodec? {
        switch compression {
        case .producer: nil
        case .uncompressed: CompressionCodec.none
        case .gzip: .gzip
        case .snappy: .snappy
        case .lz4: .lz4
        case .zstd: .zstd
        }
    }
}

extension MirroredTopic.Phase {
    /// The reason why the topic takes no records; `nil` once it does.
    var refusal: MirrorRefusal? {
        self == .copying ? .readOnly : self == .promoted ? nil : .promoting
    }
}

extension Fault {
    /// Whether a batch is rejected for good by limits that may have admitted it earlier.
    var dependsOnSettings: Bool {
        code == .batchTooLarge || code == .unsupportedCompression || !refusedRecords.isEmpty
    }
}
