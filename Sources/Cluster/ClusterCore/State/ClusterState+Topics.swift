// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults

// Decisions on changes of topics. Each change is complete, or throws and leaves the state as it was.
extension ClusterState {
    /// The highest term floor: Kafka's leader epochs are i32, and a topic needs room for elections.
    package static let termFloorMax: UInt64 = 1 << 30
    /// The allowance for elections that the asker of a deletion had not heard of.
    private static let termMargin: UInt64 = 16

    mutating func decide(_ change: TopicChange) throws(Fault) -> ClusterOutcome {
        switch change {
        case .create(let id, let name, let partitions, let settings):
            try create(id, name, partitions, settings)
        case .addPartitions(let id, let first, let partitions):
            try addPartitions(to: id, from: Int(first), partitions)
        case .place(let id, let partition, let assignment, let wanted):
            try check([wanted])
            try changePlacement(id, partition, assignment) { placement throws(Fault) in
                placement = try placement.changed(to: wanted)
            }
        case .reassign(let id, let partition, let assignment, let wanted):
            var state = self
            _ = try state.decide(
                .place(id: id, partition: partition, assignment: assignment, wanted))
            let position = try requiredIndex(of: id)
            state.topics[position].fixVoterCount(ofPartition: Int(partition))
            try Topic.check(state.topics[position].overrides)
            self = state
        case .settle(let id, let partition, let assignment):
            try changePlacement(id, partition, assignment) { $0.settle() }
        case .configure(let id, let changes, let names):
            let position = try requiredIndex(of: id)
            let overrides = topics[position].overrides.merged(set: changes, reset: names)
            try Topic.check(overrides)
            topics[position].overrides = overrides
            if (changes.map(\.name) + names).contains(Topic.replicasSetting) {
                topics[position].forgetVoterCounts()
            }
        case .setDefaults(let settings):
            try Topic.check(settings)
            topicDefaults = [TopicOverride]().merged(set: settings)
        case .delete(let id, let lastTerm): try deleteTopic(id, lastTerm: lastTerm)
        }
        return .done
    }

    mutating func replaceSettings(of id: TopicID, with settings: [TopicOverride]) throws(Fault) {
        let position = try requiredIndex(of: id)
        try Topic.check(settings)
        topics[position].overrides = [TopicOverride]().merged(set: settings)
    }

    mutating func deleteTopic(_ id: TopicID) throws(Fault) {
        topics.remove(at: try requiredIndex(of: id))
        let deletion = Deletion(id: id, unconfirmed: members)
        deletions.insert(deletion, at: deletions.partitionPoint { $0.id < id })
    }

    private mutating func deleteTopic(_ id: TopicID, lastTerm: UInt64) throws(Fault) {
        guard featureLevel >= Self.epochLevel else {
            throw Fault(
                .invalidArgument,
                "this deletion needs feature level \(Self.epochLevel), and the cluster uses "
                    + "\(featureLevel)")
        }
        // The asker may have heard of no election at all.
        let term = max(lastTerm, topics[try requiredIndex(of: id)].initialTerm)
        try deleteTopic(id)
        let wraps = term > Self.termFloorMax - Self.termMargin
        termFloor = wraps ? 0 : max(termFloor, term + Self.termMargin)
    }

    private mutating func create(
        _ id: TopicID, _ name: String, _ partitions: [ReplicaSet], _ settings: [TopicOverride]
    ) throws(Fault) {
        try TopicName.check(name)
        // Tools that create a missing topic expect this error before any other.
        guard self.topic(name) == nil else {
            throw Fault(.topicExists, "topic \(name) already exists")
        }
        guard !isImporting || TopicName.isInternal(name) else { throw Self.importing }
        guard !topics.contains(where: { $0.id == id }), !deletions.contains(where: { $0.id == id })
        else { throw Fault(.invalidArgument, "topic id \(id.text) is already in use") }
        try check(partitionCount: partitions.count)
        try Topic.check(settings)
        try check(partitions)
        var topic = Topic(
            id: id, name: name, placements: partitions.map(Placement.init),
            overrides: [TopicOverride]().merged(set: settings))
        topic.initialTerm = termFloor
        topics.insert(topic, at: position(of: name))
    }

    private mutating func addPartitions(
        to id: TopicID, from first: Int, _ partitions: [ReplicaSet]
    ) throws(Fault) {
        let position = try requiredIndex(of: id)
        let before = topics[position].placements.count
        let count = first + partitions.count
        guard first <= before, count > before else {
            throw Fault(
                .invalidPartitionCount,
                "\(topics[position].name) has \(before) partitions; "
                    + (count > before
                        ? "new partitions cannot start at \(first)"
                        : "the new count must be higher, not \(count)"))
        }
        guard !topics[position].isMirror || topics[position].mirror?.phase == .copying else {
            throw Fault(.overloaded, "\(topics[position].name) is being promoted")
        }
        try check(partitionCount: count)
        try check(partitions)
        for wanted in partitions.dropFirst(before - first) {
            // As in Kafka, new partitions have as many replicas as the first one.
            var placement = Placement(wanted)
            placement.voterCount = topics[position].placements[0].voterCount
            topics[position].placements.append(placement)
        }
    }

    /// Changes a placement whose assignment number is still the one that the asker knew.
    private mutating func changePlacement(
        _ id: TopicID, _ partition: UInt32, _ assignment: UInt32,
        _ change: (inout Placement) throws(Fault) -> Void
    ) throws(Fault) {
        let position = try requiredIndex(of: id)
        let topic = topics[position]
        guard partition < topic.placements.count else {
            throw Fault(
                .partitionNotFound,
                "\(topic.name) has partitions 0 to \(topic.placements.count - 1), not \(partition)")
        }
        var placement = topic.placements[Int(partition)]
        guard placement.assignment == assignment else {
            throw Fault(
                .invalidArgument,
                "\(topic.name)-\(partition) was reassigned concurrently: its assignment is "
                    + "\(placement.assignment), not \(assignment)")
        }
        try change(&placement)
        topics[position].placements[Int(partition)] = placement
    }

    private func requiredIndex(of id: TopicID) throws(Fault) -> Int {
        guard let position = topics.firstIndex(where: { $0.id == id }) else {
            throw Fault(.topicNotFound, "topic id \(id.text) does not exist")
        }
        return position
    }

    /// Throws for a number of partitions that any server of the cluster would refuse.
    ///
    /// A standalone server has no feature level in its state; its proposer checks the level.
    private func check(partitionCount count: Int) throws(Fault) {
        try Topic.check(
            partitionCount: count, featureLevel: clusterID == nil ? Self.knownLevel : featureLevel)
    }

    private func check(_ partitions: [ReplicaSet]) throws(Fault) {
        for wanted in partitions {
            try wanted.check()
            for server in wanted.servers where !isMember(server) { throw Self.noServer(server) }
        }
    }
}
