// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import ClusterCore
internal import Records

/// The content of a restore point, as an operator sees it before the restore.
package struct RestorePlan: Sendable, Equatable {
    package struct Topic: Sendable, Equatable {
        package var name: String
        package var partitionCount: Int
        /// Whether its records were being uploaded; otherwise it may return empty.
        package var isUploaded: Bool
        /// The offsets that return, over all partitions.
        package var offsetCount: Int64 = 0
        /// The time up to which all its records return, in milliseconds since 1970; `nil` unless uploaded,
        /// and 0 if the first upload of a partition was unfinished.
        package var time: Int64?
    }

    package var cluster: StoreID
    package var point: RemoteState.Point
    package var topics: [Topic]
    /// The empty topics of the new cluster, which the restore deletes.
    package var deletedTopics: [String]

    init(_ source: RestoreSource, replacing state: ClusterState) {
        (cluster, point) = (source.point.cluster, source.point.summary)
        deletedTopics = state.topics.map(\.name).filter { !TopicName.isInternal($0) }
        topics = source.point.state.topics.filter { !TopicName.isInternal($0.name) }.map { stored in
            let rows = (0..<UInt32(stored.partitionCount)).compactMap {
                source.rows[LogID(topic: stored.id, partition: $0)]
            }
            let time = rows.map(\.time).filter { $0 != .none }.min()
            var topic = Topic(
                name: stored.name, partitionCount: stored.partitionCount, isUploaded: time != nil)
            topic.time = time?.rawValue
            for row in rows { topic.offsetCount &+= row.end.rawValue - row.start.rawValue }
            return topic
        }
    }
}

/// The restore points and the heirs of one cluster in a bucket.
package struct PointListing: Sendable, Equatable {
    package var cluster: StoreID
    /// The number of stored points.
    package var count: Int
    /// The newest of them that can be read, the newest first.
    package var points: [RemoteState.Point]
    package var heirs: [StoreID]
}
