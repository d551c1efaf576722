// SPDX-License-Identifier: Apache-2.0

/// Finds the problems with a cluster's mirrors; none forbids a restart.
struct MirrorReview {
    private let survey: ClusterSurvey

    init(of survey: ClusterSurvey) { self.survey = survey }

    var problems: [ClusterProblem] { survey.cluster.topics.flatMap(Self.stops) + failures }

    /// One problem for each kind of stop in a topic.
    private static func stops(of topic: ClusterState.Topic) -> [ClusterProblem] {
        let stops = topic.mirror?.stops.filter(\.holds) ?? []
        return [MirrorStop.Kind.diverged, .stale, .overtaken].compactMap { kind in
            let alike = stops.filter { $0.kind == kind }
            guard let first = alike.first, let source = topic.mirror?.source else { return nil }
            let name = first.partition.map { "\(topic.name)-\($0)" } ?? topic.name
            let others = alike.count > 1 ? " (and \(alike.count - 1) more)" : ""
            return ClusterProblem(
                "mirror-\(kind)", like: .behind,
                "mirror \(source) has stopped copying \(name)\(others): \(first.reason)",
                remedy: alike.allSatisfy(\.isAcceptable)
                    ? "Accept the loss with `cordwood mirror resume \(source) --accept`, or delete "
                        + "the topic to copy it again."
                    : "Delete the topic to copy it again, or keep it with `cordwood mirror promote "
                        + "\(topic.name) --force`.")
        }
    }

    /// A source that fails is a warning, since this cluster serves all that it has.
    private var failures: [ClusterProblem] {
        let found = survey.numbers.flatMap { server in
            (survey.report(of: server)?.mirrorFailures ?? []).map { (server, $0) }
        }
        return ClusterProblem.grouped(found).map { text, servers in
            ClusterProblem(
                "mirror-failure", like: .behind, isWarning: true,
                "\(text), on \(ClusterSurvey.list(servers))",
                remedy:
                    "See `cordwood mirror status`, and the settings mirror.sources.*. The mirror "
                    + "keeps trying.", servers: servers)
        }
    }
}
