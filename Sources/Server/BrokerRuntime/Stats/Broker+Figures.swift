// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import CommitLog
public import Faults
public import Records
internal import Synchronization

/// The traffic of a topic at this server since its start.
public struct TopicFigures: Sendable, Equatable {
    public var topic: String
    public var recordsIn: Int
    public var bytesIn: Int
    public var batchesIn: Int
    /// The sum of the times until each batch was as durable as the topic requires, in seconds.
    public var produceSeconds: Double
    public var recordsOut: Int
    public var bytesOut: Int
}

/// The storage of a partition, as the server sees it that leads it.
public struct PartitionStorage: Sendable {
    public var number: Int
    public var term: Term
    public var logStartOffset: Offset
    public var highWatermark: Offset
    public var segments: [SegmentStorage]
    /// The replicas on other servers.
    public var followers: [ServerReport.Follower]
}

/// A segment, and when it will go.
public struct SegmentStorage: Sendable, Equatable {
    public var baseOffset: Offset
    public var endOffset: Offset
    public var size: UInt64
    /// The latest timestamp of the records; `.none` without one.
    public var maxTimestamp: Timestamp
    /// When the retention time deletes the segment; `nil` if it does not.
    public var removalTime: Timestamp?
    /// The bytes that can be appended before the retention size deletes the segment; `nil` if it does
    /// not.
    public var bytesUntilRemoval: UInt64?
    /// Whether compaction has rewritten the segment.
    public var isCleaned = false
}

extension Broker {
    /// The topics with a partition that this server leads, sorted by name.
    public var topicFigures: [TopicFigures] {
        catalog.all.compactMap { entry in
            guard entry.partitions.contains(where: \.isLeading) else { return nil }
            return TopicFigures(entry.topic.name, Self.traffic(of: entry))
        }
    }

    /// The traffic of a topic's partitions at this server.
    static func traffic(of entry: Catalog.Entry) -> PartitionTraffic.Counts {
        entry.partitions.reduce(into: PartitionTraffic.Counts()) { $0 += $1.traffic.counts }
    }
}

extension PartitionQueries {
    /// Describes the partitions of a topic that this server leads.
    public func storage(ofTopic name: String) async throws(Fault) -> [PartitionStorage] {
        let entry = try catalog.entry(name)
        let leaderships = try await replicas.request(.listLeaderships).leaderships
            .filter { $0.topic == entry.topic.id }
        let settings = entry.settings.values.logSettings
        return try leaderships.map { leadership throws(Fault) in
            let partition = try entry.partition(Int(leadership.partition))
            let snapshot = try partition.snapshot()
            return PartitionStorage(
                number: partition.number, term: Term(leadership.term),
                logStartOffset: snapshot.logStartOffset, highWatermark: snapshot.highWatermark,
                segments: Self.segments(of: snapshot, settings), followers: leadership.followers)
        }.sorted { $0.number < $1.number }
    }

    private static func segments(
        of snapshot: LogSnapshot, _ settings: LogSettings
    ) -> [SegmentStorage] {
        let segments = snapshot.segments
        /// The size of the later segments.
        var later: UInt64 = 0
        var found: [SegmentStorage] = []
        for (number, facts) in segments.enumerated().reversed() {
            var segment = SegmentStorage(
                baseOffset: facts.baseOffset, endOffset: facts.endOffset, size: facts.size,
                maxTimestamp: facts.maxTimestamp, isCleaned: facts.isCleaned)
            if let age = settings.retentionAge, facts.maxTimestamp > .none {
                segment.removalTime = facts.maxTimestamp.advanced(by: age)
            }
            // The retention size never removes the active segment.
            if number + 1 < segments.count {
                segment.bytesUntilRemoval = settings.retentionSize.map { $0 - min($0, later) }
            }
            later += facts.size
            found.append(segment)
        }
        return found.reversed()
    }
}

extension TopicFigures {
    fileprivate init(_ topic: String, _ counts: PartitionTraffic.Counts) {
        self.topic = topic
        recordsIn = counts.recordsIn
        bytesIn = counts.bytesIn
        batchesIn = counts.batchesIn
        produceSeconds = Double(counts.nanosecondsIn) / 1e9
        recordsOut = counts.recordsOut
        bytesOut = counts.bytesOut
    }
}
