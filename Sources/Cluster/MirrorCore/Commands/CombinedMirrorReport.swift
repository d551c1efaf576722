// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import HostCore
internal import Records
internal import Replication

/// The combined ``MirrorReport`` of all servers that respond.
struct ClusterReport {
    /// Each partition's progress, and the server that reported it as the leader.
    ///
    /// If several servers report as the leader of a partition, the highest term wins.
    private(set) var rows: [RaftGroupID: (server: UInt32, row: MirrorReport.Row)] = [:]
    /// The problems and statistics that the controller has reported.
    private(set) var notes: [MirrorReport.Note] = []

    /// Asks all servers for their reports, and leaves out the servers that fail.
    ///
    /// - Parameter topics: The topics to report on; all topics if empty.
    static func read(
        of topics: [TopicID], in context: MirrorContext,
        then completion: @escaping Completion<ClusterReport>
    ) {
        let servers = context.servers
        gather(servers) { server, done in
            context.call(server, MirrorReportCall(topics: topics), then: done)
        } then: { results in
            let controller = context.host.leader(of: .metadata)?.server
            var combined = ClusterReport()
            for case (let server, .success(let report)) in zip(servers, results) {
                for row in report.rows where row.term >= combined.rows[row.group]?.row.term ?? .zero
                {
                    combined.rows[row.group] = (server, row)
                }
                if server == controller { combined.notes = report.notes }
            }
            completion(.success(combined))
        }
    }

    /// Returns the progress of each partition of a topic.
    ///
    /// An element is `nil` if no leader of that partition has responded.
    func rows(of topic: ClusterState.Topic) -> [MirrorReport.Row?] {
        (0..<topic.partitionCount).map { rows[RaftGroupID(topic: topic.id, partition: $0)]?.row }
    }
}
