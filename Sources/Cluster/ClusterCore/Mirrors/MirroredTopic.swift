// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The relation of a topic to the one that it copies.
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
            (self.isForced, self.gap, self.sourceEnds) = (isForced, gap, sourceEnds)
        }
    }

    /// The most consecutive offsets that a mirror leaves out.
    package static let gapMax: Int64 = 1 << 42
    /// The highest offset that is taken from a source, so that no sum overflows.
    package static let offsetMax: Int64 = 1 << 62

    /// The name of the ``Mirror``.
    package let source: String
    /// The topic's id at the source; 0 before Kafka 2.8.
    package let sourceID: UInt128
    /// The settings that were copied, sorted by name; they become overrides with the promotion.
    package internal(set) var settings: [TopicOverride]
    package internal(set) var phase = Phase.copying
    /// At most one for each partition, ascending.
    package internal(set) var stops: [MirrorStop] = []
    package internal(set) var promotion: Promotion?
    /// From ``Phase/sealing`` on, the offset below which each partition takes no new record.
    package internal(set) var floors: [Int64] = []

    package init(source: String, sourceID: UInt128, settings: [TopicOverride]) {
        (self.source, self.sourceID, self.settings) = (source, sourceID, settings)
    }

    /// The last stop of a partition, which may have been accepted.
    package func stop(of partition: Int) -> MirrorStop? {
        if let all = stops.first, all.partition == nil { return all }
        return stops.first { $0.partition == UInt32(partition) }
    }

    /// The milliseconds for which the source keeps tombstones and markers; `nil` unless it compacts.
    package var tombstoneRetention: Int64? {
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

extension MirroredTopic {
    /// Reads a text source, a u128 id, settings, a u8 phase, a list of stops; unless it is copying, the
    /// promotion and a list of i64 floors.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            source: try reader.text(), sourceID: try reader.integer(),
            settings: try reader.settings())
        (phase, stops) = (try reader.code(), try reader.list(of: MirrorStop.init))
        guard phase != .copying else { return }
        (promotion, floors) = (try Promotion(&reader), try reader.offsets())
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendText(source)
        bytes.appendBigEndian(sourceID)
        bytes.appendSettings(settings)
        bytes.append(phase.rawValue)
        bytes.appendList(stops) { $0.append(to: &$1) }
        guard let promotion else { return }
        promotion.append(to: &bytes)
        bytes.appendList(floors) { $1.appendBigEndian($0) }
    }
}

extension MirroredTopic.Promotion {
    /// Reads u8 1 if it is forced, the i64 gap, and a list of i64 ends.
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            isForced: try reader.flag(), gap: try reader.integer(), sourceEnds: try reader.offsets()
        )
        guard (0...MirroredTopic.gapMax).contains(gap) else { throw ByteReader.Malformed() }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(isForced ? 1 : 0)
        bytes.appendBigEndian(gap)
        bytes.appendList(sourceEnds) { $1.appendBigEndian($0) }
    }
}
