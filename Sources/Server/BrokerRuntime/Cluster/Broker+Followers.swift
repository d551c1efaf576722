// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import Records
internal import Replication

// A client may create a topic at one server and use it at another at once.
extension Broker {
    /// How long a change waits for servers that do not follow.
    private static let followingMax = Duration.seconds(1)

    /// Returns once the other servers follow all changes until now; waits for a second at most.
    func waitForFollowers() async {
        guard let link = threads.link else { return }
        var offset: [UInt8] = []
        offset.appendBigEndian(metadata.log.partition.highWatermark.rawValue)
        let payload = offset
        await withTaskGroup { group in
            for server in servers where server.isConnected && server.number != serverNumber {
                group.addTask {
                    do throws(Fault) {
                        _ = try await link.call(
                            server.number, kind: ClusterCall.follow.rawValue, payload: payload,
                            timeout: Self.followingMax)
                    } catch {
                        // The server learns of the change later; clients repeat their requests.
                    }
                }
            }
        }
    }

    /// Returns once the changes until now act on the replicas here, and on those of servers that follow.
    func waitForEffect() async throws(Fault) {
        try await threads.flush()
        await waitForFollowers()
    }

    /// Calls the controller, which may be this server.
    func callController(
        _ call: ClusterCall, _ payload: [UInt8] = [], timeout: Duration
    ) async throws(Fault) -> [UInt8] {
        guard let link = threads.link, let leader = threads.cluster.leader(of: .metadata)?.server,
            leader != serverNumber
        else { return try await answer(kind: call.rawValue, payload: payload).get() }
        return try await link.call(leader, kind: call.rawValue, payload: payload, timeout: timeout)
    }

    /// How long another server's call waits for changes; longer than any caller does.
    private static let catchingUpMax = Duration.seconds(30)

    /// Returns once this server follows all changes before an offset.
    ///
    /// - Throws: ``Faults/ErrorCode/deadlineExceeded`` after the limit.
    func followChanges(
        before offset: Offset, atMost limit: Duration = catchingUpMax
    ) async throws(Fault) {
        do throws(Fault) {
            try await metadata.log.partition.waitForRecords(
                beyond: offset.advanced(by: -1), atMost: limit)
        } catch  where error.code == .deadlineExceeded {
            throw Fault(
                .deadlineExceeded, "server \(serverNumber) is behind the cluster's changes")
        }
        try await control.run { () throws(Fault) in try self.followCommitted() }
    }
}
