// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Logging
internal import RaftCore
internal import Replication
internal import Synchronization

// Keeps replicas where they belong, once a second and after each change of servers.
//
//     every server       reports the groups that have their new members, which ends a move
//     the controller     chooses the next moves, and the voters of its own group
//
// The metadata log is compacted then as well, also without a cluster.
extension Broker {
    /// Milliseconds for which a removed server stays connected, to learn of its removal: the operator
    /// may have asked it.
    static let partingPause: Int64 = 3000

    /// Looks after the cluster, unless the last time is not over yet.
    ///
    /// - Parameter settled: The groups led here that have the members of an assignment.
    func tendCluster(_ settled: [SettledGroup] = []) {
        control.submit { [weak self] in
            self?.tendConnections()
            self?.saveArrivalsWhenDue()
        }
        guard
            isTending.compareExchange(
                expected: false, desired: true, ordering: .acquiringAndReleasing
            ).exchanged
        else { return }
        let isTaken = changes.submit { [weak self] in
            guard let self else { return }
            defer { isTending.store(false, ordering: .releasing) }
            // Without a controller a change would hold up all others.
            guard metadata.log.partition.isSettled else { return }
            do throws(Fault) {
                if threads.link != nil {
                    try settle(settled)
                    try confirmDeletions()
                    try placeReplicas()
                }
                try compactChanges()
            } catch {
                // The next second tries again, and a leader that is lost is named elsewhere.
                logger.debug("the upkeep of the cluster waits", metadata: ["reason": "\(error)"])
            }
        }
        if !isTaken { isTending.store(false, ordering: .releasing) }
    }

    /// Follows the cluster's changes again after an error, and parts from removed servers.
    private func tendConnections() {
        if metadata.isUnwatched { followAndWatch() }
        guard let time = metadata.partingTime, threads.clock.monotonic() >= time else { return }
        metadata.partingTime = nil
        followServers(metadata.log.state)
    }

    /// Records that groups have the members of their assignments.
    private func settle(_ groups: [SettledGroup]) throws(Fault) {
        let state = threads.cluster.current
        let events = groups.compactMap { settled -> ClusterEvent? in
            let id = settled.group.topic
            let number = Int(settled.group.partition)
            guard let topic = state.topics.first(where: { $0.id == id }),
                topic.placements.indices.contains(number),
                topic.placements[number].assignment == settled.assignment,
                !topic.placements[number].isSettled
            else { return nil }
            return .topic(
                .settle(
                    id: id, partition: settled.group.partition, assignment: settled.assignment))
        }
        try commit(Array(events.prefix(PlacementPlan.movesMax)))
    }

    /// As the controller, has the next replicas placed.
    private func placeReplicas() throws(Fault) {
        let state = threads.cluster.current
        guard metadata.log.partition.isLeading, state.clusterID != nil else {
            // The next controller cannot know for how long servers were silent.
            caretaking.withLock { $0 = Caretaking() }
            return
        }
        let silent = Set(threads.cluster.servers.filter { !$0.isConnected }.map(\.number))
        let lost = caretaking.withLock { caretaking in
            caretaking.silence.advance(
                to: threads.clock.monotonic(), silent: silent, of: state.servers.count)
            return caretaking.silence.silent(for: settings.replaceAfterMilliseconds)
        }
        // Until they part, a removed server still receives the entry of its removal.
        let isParting = try control.wait { () throws(Fault) in self.metadata.partingTime != nil }
        if !isParting { chooseControllers(state, silent: silent, lost: lost) }
        try raiseFeatureLevel()
        if state.topicDefaults.isEmpty, silent.isEmpty { adoptDefaultsWhenDue() }
        // Older releases cannot open a replica that joins its group later.
        guard state.featureLevel >= ClusterState.movingLevel else { return }
        let capacities = threads.cluster.capacities
        let changes = caretaking.withLock {
            $0.planner.changes(of: state, silent: silent, lost: lost, capacities: capacities)
        }
        guard !changes.isEmpty else { return }
        logger.notice(
            "placing replicas", metadata: ["partitions": "\(changes.count)"])
        try commit(changes.map { .topic($0) })
    }

    /// Milliseconds between two comparisons of the servers' topic defaults.
    private static let defaultsPause: Int64 = 5000

    /// Compares the servers' topic defaults from time to time, until the cluster has recorded them.
    private func adoptDefaultsWhenDue() {
        let now = threads.clock.monotonic()
        guard caretaking.withLock({ now >= $0.defaultsDue }) else { return }
        caretaking.withLock { $0.defaultsDue = now + Self.defaultsPause }
        // Unstructured: the change thread must not wait for the servers' reports.
        Task { await TopicDefaultsAdmin(self).adoptIfAgreed() }
    }

    /// Has the cluster use what all its servers know.
    func raiseFeatureLevel() throws(Fault) {
        let state = threads.cluster.current
        let known = state.servers.map { $0.start?.featureLevel ?? 0 }.min() ?? 0
        let level = min(known, ClusterState.knownLevel)
        guard level > state.featureLevel else { return }
        try commit([.server(.raiseFeatureLevel(to: level))])
    }

    /// Sets which servers vote on changes of the cluster.
    private func chooseControllers(_ state: ClusterState, silent: Set<UInt32>, lost: Set<UInt32>) {
        let members = ControllerMembers.choose(
            from: state.loads(silent: silent, capacities: [:]), voters: threads.cluster.controllers,
            lost: lost)
        func ids(_ servers: [UInt32]) -> [ReplicaID] {
            servers.compactMap { number in
                state.server(number).map { ReplicaID(number, of: $0.store, assignment: 1) }
            }
        }
        threads.cluster.setGoal(
            GroupGoal(
                members: Configuration(
                    voters: ids(members.voters), learners: ids(members.learners))),
            of: .metadata)
    }
}
