// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI

/// A partition whose replicas are moving, have to leave a draining server, or lack records.
public struct PendingPartition: Sendable, Hashable {
    /// The topic.
    public let topic: String
    /// The partition's number.
    public let partition: Int
    /// The number of the leader; `nil` if there is none.
    public let leader: Int?
    /// Whether a move has begun and is not finished.
    public let isMoving: Bool
    /// The numbers of the servers that shall have a replica.
    public let servers: [Int]
    /// The numbers of the servers that lose their replica when the move is finished.
    public let leavingServers: [Int]
    /// The size of the leader's replica in bytes; 0 without a leader.
    public let sizeBytes: Int64
    /// The bytes that the replicas on ``servers`` lack, without servers that do not answer.
    public let missingBytes: Int64
}

extension CordwoodClient {
    /// Lists the partitions whose replicas are not complete, or not where they belong, by topic and
    /// number.
    ///
    /// - Parameter topics: The topics to include; all when empty.
    /// - Returns: `nil` if the server is of an earlier release, which cannot tell.
    public func listPendingPartitions(
        topics: [String] = []
    ) async throws(CordwoodError) -> [PendingPartition]? {
        var request = Cordwood_V1_ListPendingPartitionsRequest()
        request.topics = topics
        let answer: Cordwood_V1_ListPendingPartitionsResponse? = try await servers.read {
            server, options in
            do {
                return try await server.send(request, options: options)
            } catch let error as RPCError where error.code == .unimplemented {
                return nil
            }
        }
        return answer?.partitions.map { message in
            PendingPartition(
                topic: message.topic, partition: Int(message.partition),
                leader: message.leader == 0 ? nil : Int(message.leader), isMoving: message.moving,
                servers: message.servers.map(Int.init),
                leavingServers: message.leavingServers.map(Int.init),
                sizeBytes: Int64(clamping: message.sizeBytes),
                missingBytes: Int64(clamping: message.missingBytes))
        }
    }
}
