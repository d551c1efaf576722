// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import KafkaProtocol

/// AlterReplicaLogDirs: confirms the data directory, the only place that a replica can have here.
///
/// The plans that `kafka-reassign-partitions` prints for a rollback name that directory.
extension RequestHandlers {
    func alterReplicaLogDirs(
        _ request: AlterReplicaLogDirsRequest, _ context: RequestContext
    ) async -> AlterReplicaLogDirsResponse {
        var response = AlterReplicaLogDirsResponse()
        let change = AuditChange("confirm the directory of replicas")
        let broker = context.recording(change).broker(for: .alter)
        for directory in request.dirs {
            let isOwn =
                directory.path.split(separator: "/") == broker?.dataDirectory.split(separator: "/")
            for topic in directory.topics {
                var rows = AlterReplicaLogDirsResponse.AlterReplicaLogDirTopicResult()
                rows.topicName = topic.name
                rows.partitions = topic.partitions.map { number in
                    var row = AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult()
                    row.partitionIndex = number
                    row.errorCode =
                        switch broker?.hasPartition(topic.name, Int(number)) {
                        case nil: .clusterAuthorizationFailed
                        case false?: .replicaNotAvailable
                        case true?: isOwn ? .none : .logDirNotFound
                        }
                    return row
                }
                response.results.append(rows)
            }
        }
        return response
    }
}
