// SPDX-License-Identifier: Apache-2.0

/// Decides from successive surveys when a server's replicas have caught up after its start.
///
/// A replica has caught up once it leads, or its leader reports it in sync and with its planned vote.
/// Later lag does not count. Neither do failed and leaderless replicas, which would hold up the
/// restarts that repair them. A replica whose link to its leader is cut counts as leaderless.
package struct CatchUp: Sendable {
    private enum Progress {
        case behind
        case leaderless(since: Int64)
        /// In sync, with the fewest missing entries so far, and when that was first seen.
        case close(missingCount: UInt64, since: Int64)
        case caughtUp
    }

    /// Milliseconds for which a replica without a known leader still counts: an election may be under
    /// way, or the leader may not be connected yet.
    package static let leaderWait: Int64 = 10_000
    /// Milliseconds for which the lag of a replica in sync must not have shrunk.
    ///
    /// "In sync" tolerates the entries in flight, which can be all of a small partition. Under load,
    /// however, the lag may never reach zero.
    package static let steadyTime: Int64 = 5000

    private var replicas: [ClusterSurvey.Key: Progress] = [:]
    /// Whether all replicas have caught up; it then stays true.
    package private(set) var isComplete = false

    package init() {}

    /// Applies a survey that this server has made after the cluster recorded its start.
    ///
    /// - Parameter now: Milliseconds of a monotonic clock.
    package mutating func apply(_ survey: ClusterSurvey, at now: Int64) {
        guard !isComplete else { return }
        let own = survey.asker
        let leaderships = survey.leaderships.filter { !survey.isLinkCut(own, $0.value.server) }
        let failed = Set(
            (survey.report(of: own)?.failures ?? []).map {
                ClusterSurvey.Key(topic: $0.topic, partition: $0.partition)
            })
        let earlier = replicas
        replicas = [:]
        isComplete = true
        for (key, isVoter) in Self.plannedReplicas(in: survey) where !failed.contains(key) {
            let progress = Self.progress(
                after: earlier[key] ?? .behind, of: own, isVoter: isVoter,
                under: leaderships[key], at: now)
            replicas[key] = progress
            switch progress {
            case .caughtUp: break
            case .leaderless(let since): if now - since < Self.leaderWait { isComplete = false }
            case .behind, .close: isComplete = false
            }
        }
    }

    /// The replicas that belong on the asking server, that of the metadata log included.
    private static func plannedReplicas(
        in survey: ClusterSurvey
    ) -> [(key: ClusterSurvey.Key, isVoter: Bool)] {
        let metadata = ClusterSurvey.Key(topic: ServerReport.controller, partition: 0)
        var planned = [
            (key: metadata, isVoter: plannedControllers(in: survey).contains(survey.asker))
        ]
        for topic in survey.cluster.topics {
            for (number, placement) in topic.placements.enumerated() {
                guard let replica = placement.replicas.first(where: { $0.server == survey.asker }),
                    replica.role != .leaving
                else { continue }
                let key = ClusterSurvey.Key(topic: topic.id, partition: UInt32(number))
                planned.append((key: key, isVoter: replica.role == .voter))
            }
        }
        return planned
    }

    /// The voters that the controller chooses for the metadata log.
    private static func plannedControllers(in survey: ClusterSurvey) -> [UInt32] {
        guard let controller = survey.controller else { return [] }
        let silent = Set(survey.numbers).subtracting(survey.connected)
        let followers = controller.report.followers.filter(\.isVoter).map(\.server)
        return ControllerMembers.choose(
            from: survey.cluster.loads(silent: silent, capacities: [:]),
            voters: [controller.server] + followers
        ).voters
    }

    private static func progress(
        after last: Progress, of own: UInt32, isVoter: Bool,
        under leadership: (server: UInt32, report: ServerReport.Leadership)?, at now: Int64
    ) -> Progress {
        if case .caughtUp = last { return last }
        guard let leadership else {
            if case .leaderless = last { return last }
            return .leaderless(since: now)
        }
        if leadership.server == own { return .caughtUp }
        let follower = leadership.report.followers.first {
            $0.server == own && $0.isInSync && ($0.isVoter || !isVoter)
        }
        guard let follower else { return .behind }
        if follower.missingCount == 0 { return .caughtUp }
        guard case .close(let fewest, let since) = last, follower.missingCount >= fewest else {
            return .close(missingCount: follower.missingCount, since: now)
        }
        return now - since >= steadyTime ? .caughtUp : last
    }
}
