// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

extension CordwoodClient {
    /// Prepares the next call or stream for partitions after their server was lost, or has refused
    /// to lead them.
    ///
    /// A single server comes back at its address after a while. In a cluster other servers take
    /// over: returns as soon as one is known to lead one of the partitions, or after the retry
    /// timeout.
    func recover(
        _ partitions: [Int], of topic: String, from loss: CordwoodError,
        at server: ServerConnection, _ outage: inout Outage
    ) async {
        if loss.isLoss { servers.noteLoss(of: server) }
        servers.noteRefusal(loss, of: server)
        guard !servers.isSingle, loss.isLoss || loss.code == .notLeader else {
            return await outage.wait()
        }
        let deadline = ContinuousClock.now + configuration.retryTimeout
        var lost: ServerConnection? = server
        while !Task.isCancelled, .now < deadline {
            do throws(CordwoodError) {
                let description = try await describeTopic(topic)
                if servers.knowsLeader(of: partitions, in: topic, otherThan: lost) { return }
                // Several addresses can belong to a server that is alone.
                if description.partitions.allSatisfy(\.replicas.isEmpty) {
                    return await outage.wait()
                }
                var backoff = JitteredBackoff()
                await backoff.wait()
                // The server may still lead, if only the connection was lost.
                lost = nil
            } catch {
                // The next call fails for the same reason, such as a deleted topic.
                guard error.isRetryable else { return }
                await outage.wait()
            }
        }
    }

    /// Watches a stream to a leader, and fails once another server has taken over.
    ///
    /// The connection to a server that froze, or lost its network, stays open for a while.
    ///
    /// - Parameters:
    ///   - silenceTimeout: How long the server may be silent before another one is asked.
    ///   - lastSign: Returns when the server was last heard of, or nothing was expected of it.
    func watchLeader(
        of partitions: [Int], in topic: String, at server: ServerConnection,
        silenceTimeout: Duration,
        lastSign: @Sendable () -> ContinuousClock.Instant
    ) async throws {
        while true {
            // A server that freezes closes nothing: only the time tells.
            try await Task.sleep(for: silenceTimeout)
            guard !servers.isSingle, .now - lastSign() > silenceTimeout else { continue }
            var request = Cordwood_V1_DescribeTopicRequest()
            request.name = topic
            let other = servers.other(than: server)
            do throws(CordwoodError) {
                let answer = try await other.call(request)
                servers.noteLeaders(answer.partitions, of: topic)
            } catch {
                // The next time another server may answer.
                continue
            }
            if servers.knowsLeader(of: partitions, in: topic, otherThan: server) {
                throw CordwoodError(
                    .unreachable, "\(server.address) is not responding and is no longer the leader")
            }
        }
    }
}
