// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import CommitLog
internal import Coordinators
package import Faults
package import GroupCore
internal import PartitionRuntime
package import ShareCore
internal import Threading

// Share groups (KIP-932).
extension RequestScope {
    /// Fetches and acknowledges records; requires READ on the group, and on each topic when it is used.
    ///
    /// - Parameter respond: Called once, on any thread.
    package func share(
        _ request: ShareRequest, then respond: @escaping @Sendable (ShareResponse) -> Void
    ) throws(Fault) {
        let group = Resource(.group, request.group)
        try require(.read, on: group)
        let level = ClusterState.shareGroupsLevel
        // Earlier releases do not know the calls that a session makes.
        if request.epoch == ShareRequest.openingEpoch, broker.layout.hasPeers,
            broker.featureLevel < level
        {
            throw Fault(.invalidArgument, "a share group needs feature level \(level)")
        }
        var request = request
        request.principal = caller.principal.name
        request.authorize = { key throws(Fault) in
            guard accessMode != .off else { return }
            // The rules may change while a fetch waits.
            try require(.read, on: group)
            _ = try partition(
                id: TopicID(number: key.topicID), number: Int(key.partition), for: .read)
        }
        broker.shares.perform(request) { [router = broker.shares.router] response in
            for (key, row) in response.partitions {
                guard let batches = row.batches else { continue }
                // A deleted topic has no counters.
                try? router.partition(key).countRead(
                    records: row.acquired.reduce(0) { $0 + $1.offsets.count },
                    bytes: batches.byteCount)
            }
            respond(response)
        }
    }

    /// Ends the waiting fetches in the share sessions of the caller's connection.
    package func interruptShares(of connection: UInt64) {
        broker.shares.thread.submit { $0.node.endFetches(of: connection) }
    }

    /// Closes the share sessions of the caller's connection, and releases their records.
    ///
    /// - Parameter isDismissal: Whether the server has ended it, so that the deliveries do not count.
    package func closeShares(of connection: UInt64, isDismissal: Bool) {
        broker.shares.thread.submit {
            isDismissal
                ? $0.node.closeSessionsKeepingDeliveryCounts(of: connection)
                : $0.node.closeSessions(of: connection)
        }
    }

    /// Sets start offsets of a share group without members, and creates a missing one; requires READ on it.
    ///
    /// - Parameter starts: Partitions that the caller may read, with offsets that are not negative.
    package func resetShares(of id: String, to starts: [GroupPartition: Int64])
        async throws(HeartbeatRefusal) -> GroupError?
    {
        try authorize(group: id)
        guard try await broker.shareProtocol.open() else { return .coordinatorNotAvailable }
        return await broker.groups.changeShares(ShareStateRequest(groupID: id, .reset(starts)))
            .error
    }
}
