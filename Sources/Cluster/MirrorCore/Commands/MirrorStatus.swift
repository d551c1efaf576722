// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import HostCore
internal import Replication

/// The progress of a mirror in the whole cluster.
package struct MirrorStatus: Sendable {
    package struct Partition: Sendable {
        package enum State: String, Sendable {
            case copying, paused
            /// The leader keeps trying; ``Partition/reason`` says what fails.
            case retrying
            /// See ``ClusterCore/MirrorStop/Kind``.
            case diverged, stale, overtaken
            case promoting
            /// No leader has responded.
            case unknown
        }

        package var number: Int
        package var leader: UInt32?
        package var state: State
        package var reason = ""
        /// The log start offset and the high watermark here.
        package var start: Int64 = 0
        package var end: Int64 = 0
        /// The source's high watermark at the leader's last contact; `nil` before the first.
        package var sourceEnd: Int64?
        package var lagMilliseconds: Int64 = 0
        /// The last offsets that the source deleted before they were copied.
        package var missed: Range<Int64> = 0..<0

        package var lagOffsets: Int64? { sourceEnd.map { max(0, $0 - end) } }
    }

    package struct Topic: Sendable {
        package var name: String
        package var phase: MirroredTopic.Phase
        /// Empty once the topic is promoted.
        package var partitions: [Partition] = []
        /// The source's settings that do not carry over, each with its reason.
        package var refusedSettings: [String]
        /// The offsets that the topic has gained at the source since its promotion.
        package var sourceSurplus: Int64
    }

    package var mirror: Mirror
    package var topics: [Topic]
    /// The topics of the source that match a pattern and are not followed.
    package var skipped: [(topic: String, reason: String)]
    /// The reasons why the controller cannot read topics or offsets.
    package var failures: [String]
    /// The milliseconds since the last complete import of offsets began; `nil` without groups.
    package var importAge: Int64?
    /// The groups with offsets in that import.
    package var groupCount: Int

    init(of mirror: Mirror, topics: [ClusterState.Topic], _ report: ClusterReport) {
        self.mirror = mirror
        self.topics = topics.map { Topic($0, isPaused: mirror.isPaused, report) }
        skipped = []
        groupCount = 0
        var reasons: Set<String> = []
        for note in report.notes where note.mirror == mirror.name {
            switch note.finding {
            case .failure(let reason): reasons.insert(reason)
            case .skipped(let topic, let reason): skipped.append((topic, reason))
            case .importAge(let milliseconds): importAge = milliseconds
            case .groupCount(let count): groupCount = count
            case .refusedSetting, .surplus: break
            }
        }
        failures = reasons.sorted()
    }
}

extension MirrorStatus.Topic {
    init(_ topic: ClusterState.Topic, isPaused: Bool, _ report: ClusterReport) {
        name = topic.name
        phase = topic.mirror?.phase ?? .promoted
        refusedSettings = []
        sourceSurplus = 0
        for note in report.notes {
            switch note.finding {
            case .refusedSetting(topic.name, let reason): refusedSettings.append(reason)
            case .surplus(topic.name, let offsetCount): sourceSurplus = offsetCount
            default: break
            }
        }
        guard topic.isMirror else { return }
        partitions = (0..<topic.partitionCount).map { [phase] number in
            let found = report.rows[GroupID(topic: topic.id, partition: number)]
            var partition = MirrorStatus.Partition(
                number: number, leader: found?.server, state: .unknown)
            if let row = found?.row {
                (partition.start, partition.end, partition.sourceEnd) = (
                    row.start, row.end, row.sourceEnd
                )
                (partition.lagMilliseconds, partition.missed, partition.reason) = (
                    row.lag, row.missed, row.failure
                )
                partition.state =
                    phase != .copying
                    ? .promoting : isPaused ? .paused : row.failure.isEmpty ? .copying : .retrying
            }
            guard phase == .copying, let stop = topic.mirror?.stop(of: number), stop.holds else {
                return partition
            }
            partition.reason = stop.reason
            partition.state =
                switch stop.kind {
                case .diverged: .diverged
                case .stale: .stale
                case .overtaken: .overtaken
                }
            return partition
        }
    }
}
