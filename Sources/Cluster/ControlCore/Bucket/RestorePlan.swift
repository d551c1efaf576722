// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
internal import CommitLog
internal import Faults
internal import Records

/// The preview of a restore that an operator sees before confirming it.
package struct RestorePlan: Sendable, Equatable {
    /// Up to which time a restore brings back the records of a topic.
    package enum Coverage: Sendable, Equatable {
        /// The topic was not tiered, so it may be restored empty.
        case notTiered
        /// The topic was tiered, but a partition had not finished its first upload.
        case awaitingFirstUpload
        /// All records up to this time (in milliseconds since 1970) are restored.
        case complete(upTo: Int64)
    }

    /// The preview of one topic that the restore creates.
    package struct Topic: Sendable, Equatable {
        package var name: String
        package var partitionCount: Int
        package var coverage: Coverage
        /// The number of offsets that will be restored, over all partitions.
        package var offsetCount: Int64 = 0
    }

    /// Records of one log whose objects are missing or damaged.
    package struct Loss: Sendable, Equatable {
        /// The display name of the partition.
        package var log: String
        /// The range from the first to the last lost record.
        package var offsets: Range<Int64>
        /// The number of lost offsets; intact records may lie between them.
        package var offsetCount: Int64
        package var reason: String
    }

    /// The maximum number of logs that one restore request checks for lost objects.
    private static let logsPerRequestMax = 64

    /// The cluster that wrote the restore point.
    package var cluster: StoreID
    /// The name and the times of the restore point.
    package var point: RemoteState.Point
    package var topics: [Topic]
    /// The empty topics of the new cluster, which the restore deletes.
    package var deletedTopics: [String]
    /// Whether the restore point lacks the topic defaults; standalone servers of earlier releases
    /// did not store them.
    package var lacksDefaults: Bool
    /// The lost records of the logs that were checked.
    package var losses: [Loss] = []
    /// The index of the next log to check for lost objects; `nil` once all logs are checked.
    package var nextCheck: Int?

    init(_ source: RestoreSource, replacing state: ClusterState) {
        cluster = source.point.cluster
        point = source.point.summary
        lacksDefaults = source.point.state.topicDefaults.isEmpty
        deletedTopics = state.topics.map(\.name).filter { !TopicName.isInternal($0) }
        topics = source.point.state.topics.filter { !TopicName.isInternal($0.name) }.map { stored in
            let rows = (0..<UInt32(stored.partitionCount)).compactMap {
                source.rows[LogID(topic: stored.id, partition: $0)]
            }
            var topic = Topic(
                name: stored.name, partitionCount: stored.partitionCount, coverage: Coverage(rows))
            for row in rows { topic.offsetCount &+= row.end.rawValue - row.start.rawValue }
            return topic
        }
    }

    /// Looks for missing or damaged objects in up to `logsPerRequestMax` logs, beginning with the
    /// log at index `start`; blocks on the bucket.
    mutating func findLostRecords(
        _ source: RestoreSource, from start: Int, in bucket: any Bucket, now: Timestamp
    )
        throws(BucketError)
    {
        let rows = source.archivedRows.dropFirst(max(0, start))
        nextCheck =
            rows.count > Self.logsPerRequestMax ? rows.startIndex + Self.logsPerRequestMax : nil
        for row in rows.prefix(Self.logsPerRequestMax) {
            guard let inventory = try source.inspection(of: row, now: now)?.run(bucket),
                let loss = source.loss(in: inventory), !losses.contains(loss)
            else { continue }
            losses.append(loss)
        }
    }

    /// Throws if any checked log has lost records.
    func requireNoLoss() throws(Fault) {
        guard let loss = losses.first else { return }
        throw Fault(
            .dataLoss, "the restore point is incomplete: \(loss.text)",
            hint: "Put the object back, restore another point, or leave the records out with "
                + "--skip-missing.")
    }
}

extension RestorePlan.Coverage {
    /// The coverage of the tiered partition that is furthest behind.
    fileprivate init(_ partitions: [RestorePointRow]) {
        var times: [Timestamp] = []
        for partition in partitions {
            switch partition.coverage {
            case .notTiered: break
            case .awaitingFirstUpload:
                self = .awaitingFirstUpload
                return
            case .complete(let time): times.append(time)
            }
        }
        self = times.min().map { .complete(upTo: $0.rawValue) } ?? .notTiered
    }
}

extension RestorePlan.Loss {
    var text: String {
        "\(log) lacks offsets from \(offsets.lowerBound) and before \(offsets.upperBound): \(reason)"
    }
}
