// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import HostCore
internal import Replication

/// The progress of a mirror in the whole cluster.
package struct MirrorStatus: Sendable {
    package struct Partition: Sendable {
        package enum State: String, Sendable {
            case copying, paused
            /// Copying has failed, and the leader keeps trying; ``Partition/reason`` has the error.
            case retrying
            /// Copying has stopped, for a reason that ``ClusterCore/MirrorStop/Kind`` explains.
            case diverged, stale, overtaken
            case promoting
            /// No leader has responded.
            case unknown
        }

        /// The partition's index in its topic.
        package var number: Int
        package var leader: UInt32?
        package var state: State
        /// The reason why copying fails or has stopped; empty otherwise.
        package var reason = ""
        /// The log start offset of the local log.
        package var start: Int64 = 0
        /// The high watermark of the local log.
        package var end: Int64 = 0
        /// The source's high watermark in the last fetch response; `nil` before the first fetch.
        package var sourceEnd: Int64?
        package var lagMilliseconds: Int64 = 0
        /// The latest range of offsets that the source deleted before they were copied.
        package var missed: Range<Int64> = 0..<0

        package var lagOffsets: Int64? { sourceEnd.map { max(0, $0 - end) } }
    }

    package struct Topic: Sendable {
        package var name: String
        package var phase: MirroredTopic.Phase
        /// The status of each partition; empty once the topic is promoted.
        package var partitions: [Partition] = []
        /// The source's topic settings that are not copied, each with the reason.
        package var refusedSettings: [String]
        /// The number of offsets that the topic has gained at the source since its promotion.
        package var sourceSurplus: Int64
        /// The ways in which the copy can differ from the source without stopping.
        package var warnings: [String] = []
        /// Whether a promotion without force requires a comparison of the records.
        package var needsComparison = false
    }

    package var mirror: Mirror
    package var topics: [Topic]
    /// The topics of the source that match a pattern but are not copied.
    package var skipped: [(topic: String, reason: String)]
    /// The reasons why the controller cannot read the source's topics or committed offsets.
    package var failures: [String]
    /// The age of the last successful import of committed offsets, in milliseconds since it began.
    ///
    /// It is `nil` if the mirror imports no consumer groups.
    package var importAge: Int64?
    /// The number of consumer groups in the last successful import of committed offsets.
    package var groupCount: Int
    /// The inventory of the source; `nil` unless it was requested.
    package var inventory: MirrorInventory?

    init(of mirror: Mirror, topics: [ClusterState.Topic], _ report: CombinedMirrorReport) {
        self.mirror = mirror
        self.topics = topics.map { Topic($0, isPaused: mirror.isPaused, report) }
        skipped = []
        groupCount = 0
        var reasons: Set<String> = []
        for entry in report.findings where entry.mirror == mirror.name {
            switch entry.finding {
            case .failure(let reason): reasons.insert(reason)
            case .notCopied(let topic, let reason): skipped.append((topic, reason))
            case .importAge(let milliseconds): importAge = milliseconds
            case .groupCount(let count): groupCount = count
            case .refusedSetting, .grownAfterPromotion, .expectedCommit, .unobservedCommits: break
            }
        }
        failures = reasons.sorted()
    }
}

extension MirrorStatus.Topic {
    init(_ topic: ClusterState.Topic, isPaused: Bool, _ report: CombinedMirrorReport) {
        name = topic.name
        phase = topic.mirror?.phase ?? .promoted
        refusedSettings = []
        sourceSurplus = 0
        for entry in report.findings {
            switch entry.finding {
            case .refusedSetting(topic.name, let reason): refusedSettings.append(reason)
            case .grownAfterPromotion(topic.name, let offsetCount): sourceSurplus = offsetCount
            default: break
            }
        }
        guard topic.isMirror else { return }
        needsComparison = topic.mirror?.needsComparison == true
        if let copy = topic.mirror, let warning = TombstoneWindow.warning(about: name, copy) {
            warnings.append(warning)
        }
        partitions = (0..<topic.partitionCount).map {
            MirrorStatus.Partition($0, of: topic, isPaused: isPaused, report)
        }
    }
}

extension MirrorStatus.Partition {
    fileprivate init(
        _ number: Int, of topic: ClusterState.Topic, isPaused: Bool, _ report: CombinedMirrorReport
    ) {
        self.init(number: number, state: .unknown)
        let isCopying = topic.mirror?.phase == .copying
        if let (server, progress) = report.partitions[
            RaftGroupID(topic: topic.id, partition: number)]
        {
            leader = server
            start = progress.logStartOffset
            end = progress.highWatermark
            sourceEnd = progress.sourceEnd
            lagMilliseconds = progress.lag
            missed = progress.missedOffsets
            reason = progress.failure
            if !isCopying {
                state = .promoting
            } else if isPaused {
                state = .paused
            } else {
                state = progress.failure.isEmpty ? .copying : .retrying
            }
        }
        guard isCopying, let stop = topic.mirror?.stop(of: number), stop.holds else { return }
        reason = stop.reason
        state =
            switch stop.kind {
            case .diverged: .diverged
            case .stale: .stale
            case .overtaken: .overtaken
            }
    }
}
