// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Records

/// The local offsets and archive states of the replicas on all responding servers.
struct ReplicaOffsets {
    /// Milliseconds to wait for the servers' responses.
    static let responseTimeout: Int64 = 5000

    /// For each log, what each responding replica has on its disk and in the bucket.
    private let logs: [LogID: [ReplicaArchiveStatus]]

    init(_ statuses: [ReplicaArchiveStatus]) { logs = Dictionary(grouping: statuses, by: \.log) }

    /// Asks all reachable servers for the offsets and archive states of their replicas of all
    /// topics.
    static func gather(
        _ context: ControlContext, then completion: @escaping Completion<ReplicaOffsets>
    ) {
        let logs = context.state.topics.flatMap { topic in
            (0..<UInt32(topic.partitionCount)).map { LogID(topic: topic.id, partition: $0) }
        }
        let servers = context.view.reachableServers + [context.localServer]
        context.gather(ArchiveStatesCall(logs: logs), from: servers, atMost: responseTimeout) {
            completion(.success(ReplicaOffsets($0.values.flatMap(\.statuses))))
        }
    }

    /// The offset up to which this cluster has uploaded each log.
    ///
    /// This cluster and a clone of it have the same records before these offsets, because this
    /// cluster stops uploading when it finds the clone's restore point. At later offsets, the
    /// records of the two clusters can differ.
    var uploadedEnds: [LogID: Offset] {
        logs.compactMapValues { $0.compactMap(\.state?.tailEnd.offset).max() }
    }

    /// Whether any partition of a topic has an archive.
    func hasArchive(_ topic: ClusterState.Topic) -> Bool {
        (0..<topic.partitionCount).contains { number in
            replicas(of: topic, number).contains { $0.state != nil }
        }
    }

    /// The offsets of user topics that exist only in the bucket; throws if no replica of a
    /// partition has responded.
    func offsetsOnlyInBucket(of state: ClusterState) throws(Fault) -> [BucketPlan.Loss] {
        var losses: [BucketPlan.Loss] = []
        for topic in state.topics where !TopicName.isInternal(topic.name) {
            for number in 0..<topic.partitionCount {
                let replicas = replicas(of: topic, number)
                guard let end = replicas.map(\.offsets.lowerBound).min() else {
                    throw Fault(
                        .unreachable,
                        "no replica of \(topic.name)-\(number) answers, so its losses are unknown",
                        hint: "cordwood cluster status")
                }
                guard let start = replicas.compactMap(\.state?.start).max(), start < end else {
                    continue
                }
                losses.append(
                    .init(
                        topic: topic.name, partition: number,
                        offsets: start.rawValue..<end.rawValue))
            }
        }
        return losses
    }

    private func replicas(of topic: ClusterState.Topic, _ number: Int) -> [ReplicaArchiveStatus] {
        logs[LogID(topic: topic.id, partition: UInt32(number))] ?? []
    }
}
