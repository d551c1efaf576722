// SPDX-License-Identifier: Apache-2.0

/// Judges the compaction of a server's replicas.
struct CompactionReview {
    private let survey: ClusterSurvey

    init(of survey: ClusterSurvey) { self.survey = survey }

    /// The problems in a server's report; all are warnings, since the partitions keep working.
    func problems(of server: UInt32, _ report: ServerReport) -> [ClusterProblem] {
        var problems: [ClusterProblem] = []
        if let first = report.cleaningFailures.first {
            let names = report.cleaningFailures.map { name($0.topic, $0.partition) }
            problems.append(
                ClusterProblem(
                    .compactionFailed, isWarning: true,
                    "\(survey.name(server)) cannot compact \(ClusterSurvey.list(names)): "
                        + first.reason,
                    remedy: "Fix the cause; the server retries automatically.", servers: [server]
                ))
        }
        for late in Set(report.delayedPurges.flatMap(\.servers)).sorted() {
            let names = report.delayedPurges.filter { $0.servers.contains(late) }
                .map { name($0.topic, $0.partition) }
            problems.append(
                ClusterProblem(
                    .purgeDelayed, isWarning: true,
                    "the tombstones of \(ClusterSurvey.list(names)) are kept until "
                        + "\(survey.name(late)) has compacted its replicas",
                    remedy: "Start the server if it is down. Otherwise raise its compaction.rate.",
                    servers: [late]))
        }
        return problems
    }

    private func name(_ topic: TopicID, _ partition: UInt32) -> String {
        "\(survey.cluster.topic(id: topic)?.name ?? topic.text)-\(partition)"
    }
}
