// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication

/// Passes a source's committed offsets to this server's group coordinators.
///
/// A topic's offsets are imported only until the promotion of that topic begins.
///
/// Invariant: once a coordinator has answered an ``EndImportsCall``, no import of the topic's
/// offsets takes effect in that coordinator's log. Each import first chooses its coordinator, and
/// only then catches up with the cluster's state. Compared with the coordinator that answered the
/// call, there are three cases:
/// - The import chose a later coordinator. The import sees the promotion, and omits the topic.
/// - The import chose an earlier coordinator. That coordinator can no longer commit.
/// - The import chose the same coordinator. The ``EndImportsCall`` waits for the import.
final class OffsetImportHandler {
    private static let noCoordinator = Fault(
        .notLeader, "some groups currently have no coordinator")
    /// The milliseconds between two checks of whether a topic's offset imports have completed.
    private static let pollInterval: Int64 = 10

    private let context: MirrorContext
    /// For each topic, the number of committed offsets that are being imported right now.
    ///
    /// A topic without such offsets has no entry.
    private var inFlightCounts: [TopicID: Int] = [:]

    init(_ context: MirrorContext) { self.context = context }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(ImportOffsetsCall.self) { [unowned self] call, _, completion throws(Fault) in
            try handle(call, then: completion)
        }
        handlers.add(EndImportsCall.self) { [unowned self] call, _, completion throws(Fault) in
            try handle(call, then: completion)
        }
    }

    /// Returns this server's coordinator for a partition of the internal topic for consumer groups.
    private func coordinator(ofGroupsPartition groupsPartition: Int) throws(Fault)
        -> MirrorHost.Coordinator
    {
        guard let coordinator = context.host.coordinator(ofGroupsPartition: groupsPartition) else {
            throw Self.noCoordinator
        }
        return coordinator
    }

    func checkInvariants() {
        for (topic, count) in inFlightCounts {
            precondition(count > 0, "\(count) imports of topic \(topic) are in flight")
        }
    }

    // MARK: Importing

    private func handle(
        _ call: ImportOffsetsCall, then completion: @escaping Completion<ImportOffsetsCall.Response>
    ) throws(Fault) {
        let coordinator = try coordinator(ofGroupsPartition: call.groupsPartition)
        Steps(context.catchUpWithMetadata)
            .then { [self] _, next in commitOffsets(of: call, at: coordinator, then: next) }
            .run(then: completion)
    }

    private func commitOffsets(
        of call: ImportOffsetsCall, at coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<ImportOffsetsCall.Response>
    ) {
        let copying = context.state.topics.filter { $0.mirror?.phase == .copying }
        let topics = Dictionary(copying.map { ($0.id, $0) }) { first, _ in first }
        var groups = call.groups.filter {
            context.groupsPartition(of: $0.group) == call.groupsPartition
        }
        var pendingCount = groups.count
        guard pendingCount > 0 else { return completion(.success(.init(groups: []))) }
        // Send all offset commits now: a promotion may have begun by the next iteration of the
        // event loop.
        for index in groups.indices {
            groups[index].entries.removeAll {
                topics[$0.topic]?.importsOffsets(of: Int($0.partition)) != true
            }
            let commit = Self.offsetCommit(for: groups[index], in: topics, round: call.round)
            updateInFlightCounts(groups[index], change: 1)
            coordinator(.offsetCommit(commit)) { [self] response in
                updateInFlightCounts(groups[index], change: -1)
                guard case .offsetCommit(let answer) = response else {
                    preconditionFailure("the coordinator has answered another request")
                }
                for (entry, error) in answer.errors.enumerated() {
                    groups[index].entries[entry].error = error
                }
                pendingCount -= 1
                if pendingCount == 0 { completion(.success(.init(groups: groups))) }
            }
        }
    }

    /// Builds the OffsetCommit request that imports one consumer group's offsets.
    private static func offsetCommit(
        for group: GroupOffsets, in topics: [TopicID: ClusterState.Topic], round: UInt64
    ) -> OffsetCommit {
        // Drop the source's leader epochs: in this cluster they would make consumers stall or
        // rewind.
        var commit = OffsetCommit(
            groupID: group.group,
            entries: group.entries.map {
                .init(
                    topic: topics[$0.topic]?.name ?? "", topicID: $0.topic.number,
                    partition: $0.partition, offset: $0.offset, leaderEpoch: -1,
                    metadata: $0.metadata)
            })
        commit.importRound = round
        return commit
    }

    /// Adds `change` to `inFlightCounts` for the topic of each of the group's offsets.
    private func updateInFlightCounts(_ group: GroupOffsets, change: Int) {
        for entry in group.entries {
            let count = inFlightCounts[entry.topic, default: 0] + change
            precondition(count >= 0, "an import of topic \(entry.topic) has completed twice")
            inFlightCounts[entry.topic] = count == 0 ? nil : count
        }
    }

    // MARK: Ending imports

    private func handle(
        _ call: EndImportsCall, then completion: @escaping Completion<EndImportsCall.Response>
    ) throws(Fault) {
        let coordinator = try coordinator(ofGroupsPartition: call.groupsPartition)
        Steps(context.catchUpWithMetadata)
            .then { [self] _, next in
                confirmLeadership(ofGroupsPartition: call.groupsPartition, then: next)
            }
            .then { [self] _, next in awaitImports(of: call.topic, then: next) }
            .then { topic, next in Self.findHighestOffsets(in: topic, at: coordinator, then: next) }
            .map { offsets in EndImportsCall.Response(offsets: offsets) }
            .run(then: completion)
    }

    /// Confirms that this server still leads a partition of the internal topic for consumer groups.
    private func confirmLeadership(
        ofGroupsPartition groupsPartition: Int, then completion: @escaping Completion<Void>
    ) {
        guard context.hasPeers else { return completion(.success(())) }
        let log = RaftGroupID(topic: GroupsTopic.id, partition: groupsPartition)
        context.host.confirmLeadership(of: log, then: completion)
    }

    /// Waits until no offset import of a topic is in flight, and passes the topic to `completion`.
    ///
    /// Fails if the topic is not being promoted.
    private func awaitImports(
        of id: TopicID, then completion: @escaping Completion<ClusterState.Topic>
    ) {
        guard let topic = context.state.topic(id: id), topic.mirror?.promotion != nil else {
            return completion(.failure(Fault(.invalidArgument, "the topic is not being promoted")))
        }
        if inFlightCounts[id] == nil { return completion(.success(topic)) }
        context.schedule(after: Self.pollInterval) { [self] in
            awaitImports(of: id, then: completion)
        }
    }

    /// Finds the highest imported offset in each partition of a topic, across all of a
    /// coordinator's groups.
    private static func findHighestOffsets(
        in topic: ClusterState.Topic, at coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<[Int64]>
    ) {
        coordinator(.listGroups(ListGroups())) { response in
            guard case .listGroups(let listed) = response, listed.error == nil else {
                return completion(.failure(noCoordinator))
            }
            var highest = [Int64](repeating: 0, count: topic.partitionCount)
            gather(listed.groups) { (group, done: @escaping Completion<Void>) in
                readImportedOffsets(of: group, in: topic, at: coordinator) { result in
                    for (partition, offset) in result.value ?? [] {
                        highest[partition] = max(highest[partition], offset)
                    }
                    done(result.map { _ in })
                }
            } then: { results in
                completion(values(of: results).map { _ in highest })
            }
        }
    }

    private static func readImportedOffsets(
        of group: ListGroups.Group, in topic: ClusterState.Topic,
        at coordinator: MirrorHost.Coordinator,
        then completion: @escaping Completion<[(partition: Int, offset: Int64)]>
    ) {
        let partitions = Array(0..<Int32(topic.partitionCount))
        let asked = OffsetFetch.Topic(name: topic.name, partitions: partitions)
        var request = OffsetFetch(groupID: group.groupID, topics: [asked])
        request.isShare = group.isShare
        coordinator(.offsetFetch(request)) { response in
            guard case .offsetFetch(let answer) = response, answer.error == nil else {
                return completion(.failure(noCoordinator))
            }
            // In a forced promotion, include the offsets that local consumers have committed. A
            // consumer that moved here while the mirror was behind may have committed an offset
            // that it got from an import.
            let isForced = topic.mirror?.promotion?.isForced == true
            var offsets: [(partition: Int, offset: Int64)] = []
            for row in answer.topics.flatMap(\.rows) {
                guard let committed = row.committed, committed.topicID == topic.id.number,
                    committed.importRound != nil || isForced
                else { continue }
                let offset = min(committed.offset.rawValue, MirroredTopic.offsetMax)
                offsets.append((Int(row.partition), offset))
            }
            completion(.success(offsets))
        }
    }
}

extension ClusterState.Topic {
    /// Whether the source's committed offsets are imported for a partition.
    ///
    /// They are imported if the partition exists locally and has not diverged from the source.
    func importsOffsets(of partition: Int) -> Bool {
        (0..<partitionCount).contains(partition) && mirror?.stop(of: partition)?.kind != .diverged
    }
}
