// SPDX-License-Identifier: Apache-2.0

package import Faults

// Decisions on the bucket, and on restores from it.
extension ClusterState {
    /// Whether the cluster waits for the topics of a restore point, and takes none of its own.
    package var isImporting: Bool { remote.restoration?.importsState == true }

    static let importing = Fault(
        .overloaded, "the cluster is being restored",
        hint: "cordwood remote status shows the progress.")

    mutating func decide(_ change: RemoteChange) throws(Fault) {
        switch change.action {
        case .found(let token): remote.token = remote.token ?? token
        case .announce(let number):
            guard number > remote.lastNumber, !remote.isDisputed else { throw Self.outdated }
            remote.lastNumber = number
        case .keep(let point, let countMax):
            guard point.name.number == remote.lastNumber, remote.points.last?.name != point.name,
                // A restore that has begun since the announcement deletes this point.
                point.name.number > remote.ownership.origin?.lastEmptyNumber ?? 0
            else { throw Self.outdated }
            let count = min(max(1, Int(countMax)), RemoteState.pointsMax)
            remote.points = Array((remote.points + [point]).suffix(count))
        case .dispute: remote.isDisputed = true
        case .adopt(let number):
            // The other cluster may have deleted the objects of the points so far.
            if remote.isDisputed { remote.points = [] }
            remote.lastNumber = max(remote.lastNumber, number)
            (remote.isDisputed, remote.ownsAncestors) = (false, true)
        case .begin(let attempt, let restoration): try begin(restoration, attempt: attempt)
        case .built(let attempt, let built):
            let count = try restoration(of: attempt).seeds.count
            for index in built where index < count {
                remote.restoration?.seeds[Int(index)].isBuilt = true
            }
        case .finish(let attempt, let imported):
            var state = self
            try state.finish(try restoration(of: attempt), importing: imported)
            if let flaw = state.flaw { throw Fault(.invalidArgument, "cannot restore: \(flaw)") }
            self = state
        case .halt(let attempt, let reason):
            let earlier = try restoration(of: attempt).obstacle
            remote.restoration?.obstacle = earlier ?? reason
        case .abort(let attempt): abort(try restoration(of: attempt))
        case .findings(let losses, let intact): remote.note(losses, intact: intact)
        case .ownership(let change): try remote.decide(change)
        }
    }

    private static let outdated = Fault(.invalidArgument, "another change of the bucket came first")

    private func restoration(of attempt: UInt32) throws(Fault) -> Restoration {
        guard attempt == remote.attemptCount, let restoration = remote.restoration else {
            throw Self.outdated
        }
        return restoration
    }

    /// Throws unless the cluster can take the topics of a restore point.
    ///
    /// A producer id that it has issued may be one of the restored logs too.
    package func checkIsRestorable() throws(Fault) {
        guard producerIDsEnd == 0, remote.ancestors.isEmpty else {
            throw Fault(
                .invalidArgument,
                "only a new cluster can be restored, and this one has been in use",
                hint:
                    "Start servers with empty data directories, and keep producers away from them.")
        }
    }

    private mutating func begin(_ restoration: Restoration, attempt: UInt32) throws(Fault) {
        guard attempt > remote.attemptCount else { throw Self.outdated }
        if restoration.importsState {
            try checkIsRestorable()
            for topic in topics where !TopicName.isInternal(topic.name) {
                try deleteTopic(topic.id)
            }
            if featureLevel >= Self.lastCopyLevel { remote.noteOrigin(restoration.point) }
        }
        (remote.attemptCount, remote.restoration) = (attempt, restoration)
    }

    private mutating func finish(_ restoration: Restoration, importing source: ClusterState?)
        throws(Fault)
    {
        guard restoration.builtCount == restoration.seeds.count,
            restoration.importsState == (source != nil)
        else { throw Self.outdated }
        if let source { take(source, of: restoration.source) }
        let positions = Dictionary(topics.enumerated().map { ($1.id, $0) }) { first, _ in first }
        for seed in restoration.seeds {
            // The topic of a lost partition may have been deleted meanwhile.
            guard let index = positions[seed.log.topic],
                seed.log.partition < topics[index].placements.count
            else { continue }
            try topics[index].placements[Int(seed.log.partition)].replace(by: seed)
        }
        remote.restoration = nil
    }

    /// Ends a restore, and makes the folders that it has built obsolete.
    private mutating func abort(_ restoration: Restoration) {
        let positions = Dictionary(topics.enumerated().map { ($1.id, $0) }) { first, _ in first }
        for seed in restoration.seeds {
            guard let index = positions[seed.log.topic],
                seed.log.partition < topics[index].placements.count
            else { continue }
            topics[index].placements[Int(seed.log.partition)].pass(seed)
        }
        remote.aborted.add(restoration.seeds.filter { positions[$0.log.topic] == nil })
        remote.restoration = nil
    }

    /// Imports a state without its servers and its internal topics.
    private mutating func take(_ source: ClusterState, of cluster: StoreID) {
        for var topic in source.topics where !TopicName.isInternal(topic.name) {
            for number in topic.placements.indices { topic.placements[number].assignment = 0 }
            topics.insert(topic, at: position(of: topic.name))
        }
        if !source.topicDefaults.isEmpty { topicDefaults = source.topicDefaults }
        termFloor = max(termFloor, source.termFloor)
        let version = max(access.version, source.access.version) &+ 1
        (access, groupConfigs, registry) = (source.access, source.groupConfigs, source.registry)
        access.version = version
        (mirrors, producerIDsStart) = (source.mirrors, source.producerIDsStart)
        // The source may have given ids after the point.
        producerIDsEnd = source.producerIDsEnd
        skipIDs()
        (remote.ancestors, remote.ownsAncestors) = (source.remote.ancestors + [cluster], false)
    }
}

extension Placement {
    /// Keeps the replicas, under an assignment that is at least as new as a seed's.
    fileprivate mutating func pass(_ seed: Restoration.Seed) {
        guard seed.assignment > assignment else { return }
        if isSettled { settled = seed.assignment }
        (origin, assignment) = (first, seed.assignment)
    }

    /// Gives up all replicas for one that was built from the bucket.
    fileprivate mutating func replace(by seed: Restoration.Seed) throws(Fault) {
        guard seed.assignment > assignment else {
            throw Fault(.invalidArgument, "a partition has moved during its restore")
        }
        (assignment, settled) = (seed.assignment, seed.assignment)
        replicas = [Replica(server: seed.server, assignment: seed.assignment, role: .voter)]
        origin = ReplicaSet(voters: [seed.server])
    }
}
