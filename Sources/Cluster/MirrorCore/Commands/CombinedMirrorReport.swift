// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import HostCore
internal import Records
internal import Replication

/// The combined ``MirrorReport`` of all servers that respond.
struct CombinedMirrorReport {
    /// Each partition's progress, and the server that reported it as the leader.
    ///
    /// If several servers report as the leader of a partition, the highest term wins.
    private(set) var partitions:
        [RaftGroupID: (server: UInt32, progress: MirrorReport.PartitionProgress)] = [:]
    /// The problems and statistics that the controller has reported.
    private(set) var findings: [MirrorReport.MirrorFinding] = []
    /// Whether the controller has responded; otherwise `findings` is empty.
    private(set) var hasController = false

    /// Asks all servers for their reports, and leaves out the servers that fail.
    ///
    /// - Parameter topics: The topics to report on; all topics if empty.
    static func read(
        of topics: [TopicID], in context: MirrorContext,
        then completion: @escaping Completion<CombinedMirrorReport>
    ) {
        let servers = context.servers
        gather(servers) { server, done in
            context.call(server, MirrorReportCall(topics: topics), then: done)
        } then: { results in
            let controller = context.host.leader(of: .metadata)?.server
            var combined = CombinedMirrorReport()
            for case (let server, .success(let report)) in zip(servers, results) {
                for progress in report.partitions
                where progress.term >= combined.partitions[progress.group]?.progress.term ?? .zero {
                    combined.partitions[progress.group] = (server, progress)
                }
                guard server == controller else { continue }
                combined.findings = report.findings
                combined.hasController = true
            }
            completion(.success(combined))
        }
    }

    /// Returns the progress of each partition of a topic.
    ///
    /// An element is `nil` if no leader of that partition has responded.
    func progress(of topic: ClusterState.Topic) -> [MirrorReport.PartitionProgress?] {
        (0..<topic.partitionCount).map {
            partitions[RaftGroupID(topic: topic.id, partition: $0)]?.progress
        }
    }
}
