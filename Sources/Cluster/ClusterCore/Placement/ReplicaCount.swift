// SPDX-License-Identifier: Apache-2.0

/// The number of replicas that a topic's partitions should have.
public enum ReplicaCount: Sendable, Equatable {
    /// As many as the cluster allows: one voter on one or two servers, and three from three on.
    ///
    /// Two voters would let the loss of either stop all writes, so a second server has a learner.
    case auto
    /// This many voters, 1 to 7.
    case fixed(Int)

    /// The number as text: that of the topic setting `replicas`.
    public var text: String {
        switch self {
        case .auto: "auto"
        case .fixed(let count): "\(count)"
        }
    }

    /// Returns the numbers of voters and learners of a new partition.
    ///
    /// - Parameters:
    ///   - servers: The number of servers in the cluster.
    ///   - usable: The number of those that take new replicas. Where they are fewer than three of
    ///     many, all of them vote: so an acknowledgement promises what it does for other topics
    ///     while their third replica is away.
    func roles(servers: Int, usable: Int) -> (voters: Int, learners: Int) {
        switch self {
        case .auto where servers < 3: (1, usable == 2 ? 1 : 0)
        case .auto: (max(1, min(3, usable)), 0)
        case .fixed(let count): (count, 0)
        }
    }
    /// Returns the numbers of voters and learners that an existing partition should have.
    ///
    /// The number of voters does not fall, so that acknowledged records stay on as many disks: only
    /// if too few servers are left, or if a smaller number is asked for.
    ///
    /// - Parameter present: The number of its voters now.
    func roles(servers: Int, usable: Int, voters present: Int) -> (voters: Int, learners: Int) {
        switch self {
        case .auto:
            let (voters, learners) = roles(servers: servers, usable: usable)
            return min(present, usable) > voters ? (min(present, usable), 0) : (voters, learners)
        case .fixed(let count): return (max(1, min(count, usable)), 0)
        }
    }
}

extension ClusterState.Topic {
    /// The name of the setting that fixes the number of replicas.
    public static let replicasSetting = "replicas"

    /// The number of replicas that a partition should have: its own, or else the topic's.
    public func replicaCount(of placement: Placement) -> ReplicaCount {
        placement.voterCount.map { .fixed($0) } ?? replicaCount
    }

    /// Records the present number of voters as the one that a partition should have.
    ///
    /// Once all partitions have the same number, it becomes the topic's setting.
    mutating func fixVoterCount(ofPartition number: Int) {
        let count = placements[number].wanted.voters.count
        placements[number].voterCount = replicaCount == .fixed(count) ? nil : count
        guard placements.allSatisfy({ replicaCount(of: $0) == .fixed(count) }) else { return }
        overrides = overrides.merged(
            set: [TopicOverride(name: Self.replicasSetting, value: "\(count)")])
        forgetVoterCounts()
    }

    /// Lets all partitions follow the topic's setting again.
    package mutating func forgetVoterCounts() {
        for number in placements.indices { placements[number].voterCount = nil }
    }

    /// The number of replicas that the topic's partitions should have, unless they have their own.
    public var replicaCount: ReplicaCount {
        let value = overrides.first { $0.name == Self.replicasSetting }?.value
        return value.flatMap { Int($0) }.map { .fixed($0) } ?? .auto
    }
}
