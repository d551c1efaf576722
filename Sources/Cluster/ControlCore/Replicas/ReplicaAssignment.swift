// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// The replicas that the cluster state assigns to this server, and the target members of their Raft
/// groups.
struct ReplicaAssignment {
    private let state: ClusterState
    private let identity: NodeIdentity
    private let hasPeers: Bool
    /// The Raft term of a new partition's first leader.
    ///
    /// This term is above the terms of all deleted topics that this server knows.
    private let firstTerm: UInt64

    init(_ context: ControlContext) {
        state = context.state
        identity = context.settings.identity
        hasPeers = context.settings.layout.hasPeers
        firstTerm = context.deletedTerms.firstTerm(metadataTerm: context.metadataTerm)
    }

    /// This server's replica of a partition, even if the replica is being moved to another server.
    private func replica(in placement: Placement) -> Placement.Replica? {
        placement.replicas.first { $0.server == identity.server }
    }

    /// The directory of a partition's local replica; `nil` if this server has no replica.
    func folder(_ topic: ClusterState.Topic, _ number: Int) -> ReplicaFolder? {
        replica(in: topic.placements[number]).map {
            ReplicaFolder(topic: topic.id, partition: number, assignment: $0.assignment)
        }
    }

    /// The parameters with which to open a local replica.
    func spec(of folder: ReplicaFolder, _ applied: AppliedTopic) -> ReplicaSpec {
        let topic = applied.topic
        var spec = ReplicaSpec(
            group: RaftGroupID(topic: topic.id, partition: folder.partition), topic: topic.name,
            content: .partition(folder, applied.settings.values),
            membership: raftIdentity(of: folder, topic.placements[folder.partition]),
            hasPeers: hasPeers)
        spec.initialTerm = Term(initialTerm(of: folder, topic))
        let placement = topic.placements[folder.partition]
        spec.hasCopies = hasPeers && placement.replicas.count > 1
        spec.hasOtherVoters =
            hasPeers && placement.isSettled && placement.wanted.voters != [identity.server]
        return spec
    }

    /// The Raft term that a partition has before its first election.
    ///
    /// The value ensures that the first leader's term is above the terms of deleted topics.
    ///
    /// On a standalone server, ``DeletedTopicTerms`` gives a lower bound for this term. If the
    /// server later founds a cluster, the bound still applies to new partitions of the topics that
    /// were created while the server was standalone.
    private func initialTerm(of folder: ReplicaFolder, _ topic: ClusterState.Topic) -> UInt64 {
        let mayPredateCluster =
            folder.assignment == 1 && topic.placements[0].first.servers == [ClusterState.founder]
        return max(topic.initialTerm, !hasPeers || mayPredateCluster ? firstTerm - 1 : 0)
    }

    /// The Raft id of a local replica, and the initial members of its Raft group.
    private func raftIdentity(of folder: ReplicaFolder, _ placement: Placement) -> InitialMembership
    {
        guard hasPeers else { return InitialMembership(only: identity.replica) }
        // Only a partition's initial replicas start with a list of members; later replicas learn
        // the members from the log.
        let first = folder.assignment == 1 ? placement.first : nil
        return InitialMembership(
            id: ReplicaID(identity.server, of: identity.store, assignment: folder.assignment),
            voters: first?.voters.map(initialReplicaID) ?? [],
            learners: first?.learners.map(initialReplicaID) ?? [])
    }

    /// The Raft id of a partition's initial replica on a server.
    private func initialReplicaID(_ server: UInt32) -> ReplicaID {
        // Do not look this server up in the cluster state. If this server founds the cluster, it
        // opens its partitions before the state lists any server.
        if server == identity.server { return identity.replica }
        // A removed server still counts toward the initial quorum size, although it never responds.
        guard let store = state.server(server)?.store else {
            return ReplicaID(node: UInt64(server))
        }
        return ReplicaID(server, of: store, assignment: 1)
    }

    /// The members and the leader that a partition's Raft group should have; `nil` if this server
    /// is standalone or has no replica.
    func target(of placement: Placement) -> RaftGroupTarget? {
        guard hasPeers, replica(in: placement) != nil else { return nil }
        var target = RaftGroupTarget(leader: placement.wanted.voters.first)
        guard !placement.isSettled else { return target }
        func members(_ role: Placement.Role) -> [ReplicaID] {
            placement.replicas.filter { $0.role == role }.compactMap { replica in
                state.server(replica.server).map {
                    ReplicaID(replica.server, of: $0.store, assignment: replica.assignment)
                }
            }
        }
        target.members = Configuration(voters: members(.voter), learners: members(.learner))
        target.assignment = placement.assignment
        return target
    }
}
