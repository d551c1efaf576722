// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The relation of a topic to the source topic that it copies.
///
/// ```
/// copying ──operator──▶ promoting ──imports have ended──▶ sealing ──all logs are sealed──▶ promoted
/// ```
package struct MirroredTopic: Sendable, Equatable {
    package enum Phase: UInt8, Sendable, Comparable {
        case copying, promoting, sealing, promoted

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    /// The values with which a topic is promoted.
    package struct Promotion: Sendable, Equatable {
        /// Whether the source was not compared with the topic.
        package var isForced: Bool
        /// The offsets that each partition leaves out after its floor.
        package var gap: Int64
        /// The highest known end of each partition at the source.
        package var sourceEnds: [Int64]

        package init(isForced: Bool, gap: Int64, sourceEnds: [Int64]) {
            self.isForced = isForced
            self.gap = gap
            self.sourceEnds = sourceEnds
        }
    }

    /// The end of a partition at the source, as the partition's leader here has seen it.
    package struct SourceEnd: Sendable, Equatable {
        package var partition: UInt32
        package var offset: Int64

        package init(partition: UInt32, offset: Int64) {
            self.partition = partition
            self.offset = offset
        }
    }

    /// The longest `delete.retention.ms` that is too short for any reader to be sure of a tombstone.
    private static let briefRetentionMax: Int64 = 1000
    /// The most consecutive offsets that a mirror leaves out.
    package static let gapMax: Int64 = 1 << 42
    /// The highest offset that is taken from a source, so that no sum overflows.
    package static let offsetMax: Int64 = 1 << 62

    /// The name of the ``Mirror``.
    package let source: String
    /// The topic's id at the source; `nil` before Kafka 2.8.
    package let sourceID: UInt128?
    /// The settings that were copied, sorted by name; they become overrides with the promotion.
    package internal(set) var settings: [TopicOverride]
    package internal(set) var phase = Phase.copying
    /// At most one stop for each partition, ascending.
    package internal(set) var stops: [MirrorStop] = []
    /// For each partition, an offset that the source has reached; it may lack the last partitions.
    ///
    /// Leaders record it only while they lag, since their own logs otherwise tell as much.
    var knownEnds: [Int64] = []
    package internal(set) var promotion: Promotion?
    /// From ``Phase/sealing`` on, the offset below which each partition takes no new record.
    package internal(set) var floors: [Int64] = []

    package init(source: String, sourceID: UInt128?, settings: [TopicOverride]) {
        self.source = source
        self.sourceID = sourceID
        self.settings = settings
    }

    /// The last stop of a partition, which may have been accepted.
    package func stop(of partition: Int) -> MirrorStop? {
        if let all = stops.first, all.partition == nil { return all }
        let index = stops.partitionPoint { $0.partition ?? 0 < partition }
        return stops[index...].first.flatMap { $0.partition == UInt32(partition) ? $0 : nil }
    }

    /// The highest recorded end of a partition at the source; 0 is known without a record.
    package func knownEnd(of partition: Int) -> Int64 { knownEnds.dropFirst(partition).first ?? 0 }

    /// The milliseconds for which the source keeps tombstones and markers; `nil` unless it compacts.
    package var tombstoneRetention: Int64? { Self.tombstoneRetention(in: settings) }

    /// Whether the copy may lack tombstones, so that only a comparison of the keys can clear it.
    package var needsComparison: Bool {
        phase == .copying
            && (Self.isBrief(tombstoneRetention) || stops.contains(where: \.awaitsComparison))
    }

    /// Whether a ``tombstoneRetention`` is too short for any reader.
    package static func isBrief(_ retention: Int64?) -> Bool {
        retention.map { $0 <= briefRetentionMax } ?? false
    }

    /// The ``tombstoneRetention`` of a topic with these copied settings.
    package static func tombstoneRetention(in settings: [TopicOverride]) -> Int64? {
        var copied = EffectiveSettings(TopicSettings())
        copied.apply(settings)
        return copied.values.cleanupPolicy.compacts ? copied.values.tombstoneRetention : nil
    }
}

/// The settings of a topic's replicas while it is a mirror, or was one.
package struct TopicMirrorSettings: Sendable, Equatable {
    package var source: String
    package var phase: MirroredTopic.Phase
    /// Whether the log start follows the source's, in place of retention.
    package var followsSource: Bool
    package var floors: [Int64]
    package var gap: Int64
}

extension ClusterState.Topic {
    /// Whether the topic takes only the records of its source.
    package var isMirror: Bool { mirror.map { $0.phase != .promoted } ?? false }

    package var mirrorSettings: TopicMirrorSettings? {
        mirror.map { mirror in
            TopicMirrorSettings(
                source: mirror.source, phase: mirror.phase,
                followsSource: isMirror && !hasOwnRetention && ownPolicy?.deletes != false,
                floors: mirror.floors, gap: mirror.promotion?.gap ?? 0)
        }
    }
}

// MARK: - Bytes

/// A text source, a u128 id (0 for none), settings, a u8 phase and a list of stops; unless the topic
/// is copying, also the promotion and a list of i64 floors.
///
/// If 128 is added to the phase, a list of i64 known ends follows the stops.
extension MirroredTopic: ByteCodable {
    private static let knownEndsFlag: UInt8 = 128

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        source = try reader.read()
        let storedID: UInt128 = try reader.read()
        sourceID = storedID == 0 ? nil : storedID
        settings = try reader.readSettings()
        let flaggedPhase: UInt8 = try reader.read()
        phase = try Phase(rawValue: flaggedPhase & ~Self.knownEndsFlag).orMalformed()
        stops = try reader.read()
        if flaggedPhase & Self.knownEndsFlag != 0 { knownEnds = try reader.readMirrorOffsets() }
        guard phase != .copying else { return }
        promotion = try reader.read(Promotion.self)
        floors = try reader.readMirrorOffsets()
    }

    package func append(to bytes: inout [UInt8]) {
        let storedID: UInt128 = sourceID ?? 0
        bytes.write(source)
        bytes.write(storedID)
        bytes.write(settings: settings)
        bytes.write(phase.rawValue | (knownEnds.isEmpty ? 0 : Self.knownEndsFlag))
        bytes.write(stops)
        if !knownEnds.isEmpty { bytes.write(knownEnds) }
        guard let promotion else { return }
        bytes.write(promotion)
        bytes.write(floors)
    }
}

/// A u32 partition and an i64 offset.
extension MirroredTopic.SourceEnd: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        partition = try reader.read()
        offset = try reader.read()
        guard (0...MirroredTopic.offsetMax).contains(offset) else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(partition)
        bytes.write(offset)
    }
}

/// A u8 1 if the promotion is forced, the i64 gap, and a list of i64 ends.
extension MirroredTopic.Promotion: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        isForced = try reader.read()
        gap = try reader.read()
        sourceEnds = try reader.readMirrorOffsets()
        guard (0...MirroredTopic.gapMax).contains(gap) else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(isForced)
        bytes.write(gap)
        bytes.write(sourceEnds)
    }
}

extension ByteReader {
    /// Reads a list of i64 offsets, and refuses any outside of 0 to ``MirroredTopic/offsetMax``.
    package mutating func readMirrorOffsets() throws(Malformed) -> [Int64] {
        let offsets = try read([Int64].self)
        guard offsets.allSatisfy((0...MirroredTopic.offsetMax).contains) else { throw Malformed() }
        return offsets
    }
}
