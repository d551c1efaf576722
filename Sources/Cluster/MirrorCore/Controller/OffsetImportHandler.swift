// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import Records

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

    func checkInvariants() {
        for (topic, count) in inFlightCounts {
            precondition(count > 0, "\(count) imports of topic \(topic) are in flight")
        }
    }

    // MARK: Importing

    private func handle(
        _ call: ImportOffsetsCall, then completion: @escaping Completion<ImportOffsetsCall.Response>
    ) throws(Fault) {
        let coordinator = try context.localCoordinator(ofGroupsPartition: call.groupsPartition)
        Steps(context.catchUpWithMetadata)
            .then { [self] _, next in commitOffsets(of: call, at: coordinator, then: next) }
            .then { [self] response, next in settle(response, of: call, at: coordinator, then: next)
            }
            .run(then: completion)
    }

    private func commitOffsets(
        of call: ImportOffsetsCall, at coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<ImportOffsetsCall.Response>
    ) {
        let copying = context.state.topics.filter(context.state.takesImports)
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
            var commit = Self.offsetCommit(for: groups[index], in: topics)
            commit.importRound = call.round
            commit.recordsOrigins = call.options != nil
            commit.isShare = call.options?.isShare == true
            commit.overwrites = call.options?.policy == .overwrite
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

    /// Builds the OffsetCommit request with one group's offsets.
    private static func offsetCommit(
        for group: GroupOffsets, in topics: [TopicID: ClusterState.Topic]
    ) -> OffsetCommit {
        // Drop the source's leader epochs: in this cluster they would make consumers stall or
        // rewind.
        OffsetCommit(
            groupID: group.group,
            entries: group.entries.map {
                .init(
                    topic: topics[$0.topic]?.name ?? "", topicID: $0.topic.number,
                    partition: $0.partition, offset: $0.offset, leaderEpoch: -1,
                    metadata: $0.metadata)
            })
    }

    /// Adds `change` to `inFlightCounts` for the topic of each of the group's offsets.
    private func updateInFlightCounts(_ group: GroupOffsets, change: Int) {
        for entry in group.entries {
            let count = inFlightCounts[entry.topic, default: 0] + change
            precondition(count >= 0, "an import of topic \(entry.topic) has completed twice")
            inFlightCounts[entry.topic] = count == 0 ? nil : count
        }
    }

    // MARK: Conflicts

    /// Applies the call's ``ConflictPolicy`` to the positions that the import has left alone.
    private func settle(
        _ response: ImportOffsetsCall.Response, of call: ImportOffsetsCall,
        at coordinator: @escaping MirrorHost.Coordinator,
        then completion: @escaping Completion<ImportOffsetsCall.Response>
    ) {
        guard let options = call.options, options.policy != .report else {
            return completion(.success(response))
        }
        let copying = context.state.topics.filter(context.state.takesImports)
        let topics = Dictionary(copying.map { ($0.id, $0) }) { first, _ in first }
        let ids = Set(options.topics).intersection(topics.keys)
        let keeps = options.policy == .keep
        gather(response.groups) { (group, done: @escaping Completion<Void>) in
            Steps { next in
                // Only a confirmation applies to the start offsets of a share group.
                PositionHandler.readPositions(
                    of: group.group, isShare: keeps && options.isShare, in: ids, at: coordinator,
                    then: next)
            }
            .map { stored in Self.positions(among: stored, missingFrom: group, in: topics) }
            .then { (surplus, next: @escaping Completion<Void>) in
                if keeps {
                    Self.confirm(group, and: surplus, in: topics, at: coordinator, then: next)
                } else {
                    Self.delete(surplus, of: group.group, in: topics, at: coordinator, then: next)
                }
            }
            .run(then: done)
        } then: { results in
            completion(values(of: results).map { _ in response })
        }
    }

    /// The positions here in partitions in which the source's group has no offset.
    private static func positions(
        among stored: [StoredPosition], missingFrom group: GroupOffsets,
        in topics: [TopicID: ClusterState.Topic]
    ) -> [StoredPosition] {
        let imported = Set(
            group.entries.map { GroupPartition(topicID: $0.topic.number, partition: $0.partition) })
        return stored.filter {
            !imported.contains(GroupPartition(topicID: $0.topic.number, partition: $0.partition))
                && topics[$0.topic]?.importsOffsets(of: Int($0.partition)) == true
        }
    }

    /// Confirms a group's positions; those that the source lacks descend from offset 0.
    private static func confirm(
        _ group: GroupOffsets, and surplus: [StoredPosition],
        in topics: [TopicID: ClusterState.Topic], at coordinator: MirrorHost.Coordinator,
        then completion: @escaping Completion<Void>
    ) {
        var group = group
        group.entries += surplus.map {
            GroupOffsets.Entry(
                topic: $0.topic, partition: $0.partition, offset: .zero, metadata: "")
        }
        guard !group.entries.isEmpty else { return completion(.success(())) }
        var commit = offsetCommit(for: group, in: topics)
        commit.amendment = .confirm
        coordinator(.offsetCommit(commit)) { response in
            guard case .offsetCommit(let answer) = response, answer.errors.allSatisfy({ $0 == nil })
            else { return completion(.failure(MirrorContext.noCoordinator)) }
            completion(.success(()))
        }
    }

    /// Deletes the offsets that a trial run has committed where the source's group has none.
    ///
    /// The offsets of a topic that members read stay, as in the import.
    private static func delete(
        _ surplus: [StoredPosition], of group: String,
        in topics: [TopicID: ClusterState.Topic], at coordinator: MirrorHost.Coordinator,
        then completion: @escaping Completion<Void>
    ) {
        let entries = surplus.map {
            OffsetDelete.Entry(topic: topics[$0.topic]?.name ?? "", partition: $0.partition)
        }
        guard !entries.isEmpty else { return completion(.success(())) }
        coordinator(.offsetDelete(OffsetDelete(groupID: group, entries: entries))) {
            response in
            guard case .offsetDelete(let answer) = response,
                ([answer.error] + answer.errors).allSatisfy({
                    $0 == nil || $0 == .groupSubscribedToTopic
                })
            else { return completion(.failure(MirrorContext.noCoordinator)) }
            completion(.success(()))
        }
    }

    // MARK: Ending imports

    private func handle(
        _ call: EndImportsCall, then completion: @escaping Completion<EndImportsCall.Response>
    ) throws(Fault) {
        let coordinator = try context.localCoordinator(ofGroupsPartition: call.groupsPartition)
        Steps(context.catchUpWithMetadata)
            .then { [self] _, next in
                context.confirmLeadership(ofGroupsPartition: call.groupsPartition, then: next)
            }
            .then { [self] _, next in awaitImports(of: call.topic, then: next) }
            .then { topic, next in Self.findHighestOffsets(in: topic, at: coordinator, then: next) }
            .map { offsets in EndImportsCall.Response(offsets: offsets) }
            .run(then: completion)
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
                return completion(.failure(MirrorContext.noCoordinator))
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
                return completion(.failure(MirrorContext.noCoordinator))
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

extension ClusterState {
    /// Whether a topic is being copied, and has inherited the positions in any deleted copy.
    func takesImports(_ topic: Topic) -> Bool {
        topic.mirror?.phase == .copying && predecessor(of: topic) == nil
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
