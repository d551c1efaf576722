// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Finds the highest Raft term of topics that are about to be deleted.
///
/// A topic that is recreated under the same name can then begin with a higher leader epoch.
struct DeletionTermSurvey {
    /// The terms that the replicas of each partition have reported, by server.
    typealias TermsByGroup = [RaftGroupID: [UInt32: Term]]

    /// Milliseconds for which a deletion waits for the terms of replicas.
    private static let timeout: Int64 = 1000

    private let context: ControlContext
    private let gate: FeatureGate

    init(_ context: ControlContext, _ gate: FeatureGate) {
        self.context = context
        self.gate = gate
    }

    /// Asks for the terms of the replicas of each partition that has no connected leader.
    ///
    /// This server knows no term for such a partition if it has restarted since the partition's
    /// last election.
    func collectTerms(
        of topics: [ClusterState.Topic], then resume: @escaping (TermsByGroup) -> Void
    ) {
        let view = context.view
        guard view.state.featureLevel >= ClusterState.epochLevel, !topics.isEmpty else {
            return resume([:])
        }
        let ids = Set(topics.map(\.id))
        let servers = topics.flatMap { topic in
            topic.placements.enumerated()
                .filter { !hasConnectedLeader(RaftGroupID(topic: topic.id, partition: $0.0)) }
                .flatMap { $0.1.replicas.map(\.server) }
        }
        context.gather(
            ListReplicasCall(lost: [], fencesLostServers: false),
            from: Set(servers).filter(view.isConnected).sorted(), atMost: Self.timeout
        ) { responses in
            var reportedTerms: TermsByGroup = [:]
            for (server, response) in responses {
                for replica in response.replicas where ids.contains(replica.group.topic) {
                    reportedTerms[replica.group, default: [:]][server] = replica.survivor.term
                }
            }
            resume(reportedTerms)
        }
    }

    /// Returns the Raft term to record in the event that deletes the topics.
    ///
    /// Returns `nil` if the feature level is too low for the event to have a term. In that case, a
    /// standalone server records the terms in a file of its data directory.
    ///
    /// - Parameter reportedTerms: The terms that replicas have reported to
    ///   ``collectTerms(of:then:)``.
    func prepareDeletion(of topics: [ClusterState.Topic], _ reportedTerms: TermsByGroup)
        throws(Fault)
        -> UInt64?
    {
        let terms = topics.flatMap { topic in
            topic.placements.indices.compactMap { number in
                context.view.leader(of: RaftGroupID(topic: topic.id, partition: number))?.term
            }
        }
        guard context.state.featureLevel >= ClusterState.epochLevel else {
            if !context.settings.layout.hasPeers { recordDeletionLocally(terms: terms) }
            return nil
        }
        try gate.recordLevel(ClusterState.epochLevel)
        let bounds = topics.map {
            max($0.initialTerm, termBound(of: $0, reportedTerms).rawValue)
        }
        // Add a margin, because `cluster recover` may raise a term before the event is committed.
        return (bounds + terms.map(\.rawValue)).reduce(0, max) + Survivors.termGap
    }

    /// An upper bound on the Raft terms of a topic's partitions.
    ///
    /// The bound need not cover the terms of known leaders, which the caller adds.
    ///
    /// Reports from a majority of the voters always include the last leader's term. With fewer
    /// reports, the last term is unknown, and a recovery from a lost majority may have raised it
    /// without this server's knowledge. The bound is then set high enough to cover one such
    /// recovery.
    private func termBound(of topic: ClusterState.Topic, _ reportedTerms: TermsByGroup) -> Term {
        topic.placements.enumerated().flatMap { number, placement -> [Term] in
            let group = RaftGroupID(topic: topic.id, partition: number)
            let reported = reportedTerms[group] ?? [:]
            let voters = placement.wanted.voters
            let isKnown =
                hasConnectedLeader(group)
                || placement.replicas.allSatisfy { reported[$0.server] != nil }
                || placement.isSettled && voters.count { reported[$0] != nil } > voters.count / 2
            return reported.values
                + (isKnown ? [] : [TermBound.aboveNextRecovery(of: placement, in: topic)])
        }.max() ?? .zero
    }

    /// Whether a Raft group has a known leader whose server is connected.
    ///
    /// The connection is checked because a server that has no replica of the group still remembers
    /// the last leader after that leader is lost.
    private func hasConnectedLeader(_ group: RaftGroupID) -> Bool {
        context.view.leader(of: group)?.server.map(context.view.isConnected) == true
    }

    /// Records a topic deletion and its terms in a standalone server's data directory.
    ///
    /// A failure does not stop the deletion, which may be needed to free disk space.
    private func recordDeletionLocally(terms: [Term]) {
        // After a storage failure the deletion is refused anyway, and the data directory's path may
        // now lead to a different directory.
        guard context.failure == nil else { return }
        for term in terms { context.deletedTerms.recordDeletion(inTerm: term) }
        do throws(Fault) {
            let term = context.metadataTerm
            try context.deletedTerms.countDeletion(metadataTerm: term)
        } catch {
            context.log(
                .warning,
                "cannot record a topic deletion; restart its Kafka clients if the topic is recreated",
                ["error": "\(error)"], event: .unrecordedDeletion)
        }
    }
}
