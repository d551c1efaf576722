// SPDX-License-Identifier: Apache-2.0

/// A server of the cluster in a survey.
public struct ServerSummary: Sendable, Equatable {
    /// Whether a server can be reached.
    public enum State: String, Sendable, Equatable, CaseIterable {
        /// The server answers.
        case connected
        /// The server is connected or known to run, but does not answer in time.
        case silent
        /// The asker reaches the server neither directly nor through a third server.
        case down
    }

    public var number: UInt32
    public var name: String
    public var mode: ServerMode
    public var state: State
    /// Its last start; `nil` for a server without a cluster.
    public var start: ServerStart?
    /// The number of partitions with a replica on the server, also if it is about to leave.
    public var replicaCount: Int
    /// The number of partitions that the server leads.
    public var leaderCount: Int
    /// Its report, if it has answered.
    public var report: ServerReport?
}

extension ClusterSurvey {
    /// All servers, ascending by number.
    public var servers: [ServerSummary] {
        let placements = cluster.topics.flatMap(\.placements)
        let topics = Set(cluster.topics.map(\.id))
        return numbers.map { number in
            let server = cluster.server(number)
            let report = report(of: number)
            let isRunning = connected.contains(number) || isBehindFaultyLink(number)
            return ServerSummary(
                number: number, name: server?.name ?? "", mode: server?.mode ?? .open,
                state: report != nil ? .connected : isRunning ? .silent : .down,
                start: server?.start,
                replicaCount: placements.count { $0.replicas.contains { $0.server == number } },
                leaderCount: report?.leaderships.count { topics.contains($0.topic) } ?? 0,
                report: report)
        }
    }
}
