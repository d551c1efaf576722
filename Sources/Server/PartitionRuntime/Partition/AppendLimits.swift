// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Records
internal import Replication

/// The settings of a topic by which a partition accepts batches.
struct AppendLimits {
    var batchSizeMax: Int
    /// The codec that all batches are compressed with; `nil` keeps the producer's.
    var codec: CompressionCodec?
    var policy = TopicSettings.CleanupPolicy.delete
    /// How far a timestamp may be from the cluster's time, in milliseconds.
    var timestampDistanceMax = (before: Int64.max, after: Int64.max)
    var schemas: (key: SchemaRule?, value: SchemaRule?)
    /// `nil` unless the topic belongs to a mirror.
    var mirrorPhase: MirroredTopic.Phase?

    /// Whether batches that the server builds still need compression.
    var packsRecords: Bool { codec != nil && codec != CompressionCodec.none }

    /// The rules at a time; if either of two clocks may be right, a timestamp is valid by either.
    func rules(at now: @autoclosure () -> NodeTime) -> RecordRules {
        var rules = RecordRules(requiresKeys: policy.compacts)
        let (before, after) = timestampDistanceMax
        if before < .max || after < .max {
            let now = now()
            let (widened, overflow) = before.addingReportingOverflow(now.verdict.spread)
            rules.timestamps = RecordRules.timestamps(
                around: now.wall, before: overflow ? .max : widened, after: after)
        }
        (rules.keySchema, rules.valueSchema) = schemas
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
