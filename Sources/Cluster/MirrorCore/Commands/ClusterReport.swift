// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import HostCore
internal import Records
internal import Replication

/// The reports of all servers that respond.
struct ClusterReport {
    /// The row of each partition's latest leader, and that server.
    private(set) var rows: [GroupID: (server: UInt32, row: MirrorReport.Row)] = [:]
    private(set) var notes: [MirrorReport.Note] = []

    /// Asks all servers about some topics, or all.
    static func read(
        of topics: [TopicID], in context: MirrorContext,
        then resume: @escaping (ClusterReport) -> Void
    ) {
        let servers = context.servers
        gather(servers) {
            context.call($0, MirrorReportCall(topics: topics), then: $1)
        } then: { results in
            var all = ClusterReport()
            for (server, result) in zip(servers, results) {
                for row in result.value?.rows ?? []
                where row.term >= all.rows[row.group]?.row.term ?? .zero {
                    all.rows[row.group] = (server, row)
                }
                if server == context.host.leader(of: .metadata)?.server {
                    all.notes = result.value?.notes ?? []
                }
            }
            resume(all)
        }
    }

    /// The row of each partition of a topic; `nil` for one without a leader that responds.
    func rows(of topic: ClusterState.Topic) -> [MirrorReport.Row?] {
        (0..<topic.partitionCount).map { rows[GroupID(topic: topic.id, partition: $0)]?.row }
    }
}
