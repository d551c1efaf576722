// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient

/// The work that a waiting command still waits for, at one moment.
struct RemainingWork: Equatable {
    /// A reason why the work does not finish, and the remedy.
    struct Obstacle: Equatable {
        var reason: String
        var remedy: String
    }

    /// The work as text, such as `server 2 has 3 replicas to move`.
    var summary: String
    /// The number of replicas, partitions or servers that are left.
    var count: Int
    /// The bytes that are left to copy; 0 if the servers do not tell.
    var bytes = 0.0
    /// The likely reason if the work makes no progress.
    var obstacle: Obstacle
    /// Whether nothing that is left can proceed until an operator removes the obstacle.
    var isBlocked = false
    /// The servers' reports on replicas that catch up; without bytes, a change is progress.
    var reports: [String] = []
}

extension RemainingWork {
    /// The work on some partitions.
    ///
    /// - Parameters:
    ///   - partitions: The partitions that are waited for; `nil` if the server cannot tell.
    ///   - source: The server whose replicas all have to move, also those that have not begun to.
    init(
        _ summary: String, count: Int, partitions: [PendingPartition]?, from source: Int? = nil,
        in status: ClusterStatus
    ) {
        // These problems name servers only if a majority is down, and not during an election.
        func lostMajority(_ kind: String) -> ClusterStatus.Problem? {
            status.problems.first { $0.kind == kind && !$0.servers.isEmpty }
        }
        let leaderless = lostMajority("no-leader").flatMap { problem in
            let isAboutAll =
                partitions.map { !$0.isEmpty && $0.allSatisfy { $0.leader == nil } }
                ?? problem.servers.contains { $0 == source }
            return isAboutAll ? problem : nil
        }
        let blocker = lostMajority("no-controller") ?? leaderless
        let waiting = (partitions ?? []).filter { $0.servers.contains { $0 == source } }
        let bytes =
            (partitions ?? []).reduce(0) { $0 + Double($1.missingBytes) }
            + waiting.reduce(0) { $0 + Double($1.sizeBytes) }
        let hasBegun = waiting.isEmpty || partitions?.contains(where: \.isMoving) == true
        self.init(
            summary: summary, count: count, bytes: bytes,
            obstacle: blocker.map(Obstacle.init)
                ?? (hasBegun ? Self.obstacle(in: status, source) : Self.noTarget),
            isBlocked: blocker != nil,
            reports: status.problems.filter { $0.kind == "behind" }.map(\.message))
    }

    private static let noTarget = Obstacle(
        reason: "no move can start: no other server can accept the replicas, or too many "
            + "partitions are already moving",
        remedy: "Start or add a server, or take one out of maintenance: cordwood cluster servers")

    private static func obstacle(in status: ClusterStatus, _ source: Int?) -> Obstacle {
        // A draining server may be down, and replicas that are behind are a symptom.
        let errors = status.problems.filter {
            !$0.isWarning && ($0.kind != "server-down" || $0.servers.first != source)
        }
        let symptoms = ["behind", "under-replicated"]
        let cause =
            errors.first { !symptoms.contains($0.kind) }
            ?? status.problems.first { $0.kind == "server-down" && $0.servers.first != source }
        if let cause { return Obstacle(cause) }
        return Obstacle(
            reason: status.problems.first { symptoms.contains($0.kind) }?.message
                ?? "the cluster reports no problem",
            remedy: "If producers write faster than replicas copy, raise "
                + "leader.replication.throttled.rate. Otherwise see the servers' logs.")
    }
}

extension RemainingWork.Obstacle {
    init(_ problem: ClusterStatus.Problem) {
        self.init(reason: problem.message, remedy: problem.remedy)
    }
}
